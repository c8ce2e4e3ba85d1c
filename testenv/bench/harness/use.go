package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Use is what a process takes of the machine.
type Use struct {
	CPU            time.Duration // since it began
	Peak, Resident int64         // bytes of memory: the most since it began, and now
	Files          int
}

// UseOf reads it for a process of this machine.
func UseOf(pid int) (Use, error) {
	dir := filepath.Join("/proc", strconv.Itoa(pid))
	stat, err := os.ReadFile(filepath.Join(dir, "stat"))
	if err != nil {
		return Use{}, err
	}
	// The name, in brackets, may hold blanks; after it the 12th and 13th fields are the ticks in user and kernel mode
	// (proc_pid_stat(5)).
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fields) < 13 {
		return Use{}, fmt.Errorf("%s/stat has %d fields", dir, len(fields))
	}
	var numbers [2]int64
	for i, at := range []int{11, 12} {
		if numbers[i], err = strconv.ParseInt(fields[at], 10, 64); err != nil {
			return Use{}, fmt.Errorf("%s/stat: %w", dir, err)
		}
	}
	status, err := os.ReadFile(filepath.Join(dir, "status"))
	if err != nil {
		return Use{}, err
	}
	var kilobytes [2]int64
	for i, key := range []string{"VmHWM:", "VmRSS:"} {
		_, value, _ := strings.Cut(string(status), key)
		if _, err := fmt.Sscan(value, &kilobytes[i]); err != nil {
			return Use{}, fmt.Errorf("%s/status: %s %w", dir, key, err)
		}
	}
	const tick = time.Second / 100 // USER_HZ, on every Linux that Go runs on
	files, err := os.ReadDir(filepath.Join(dir, "fd"))
	return Use{CPU: time.Duration(numbers[0]+numbers[1]) * tick, Peak: kilobytes[0] << 10, Resident: kilobytes[1] << 10,
		Files: len(files)}, err
}
