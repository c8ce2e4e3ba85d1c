package harness

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// givenCores has the kernel's numbers. They are read at the start, for this program may pin itself.
var givenCores = ownCores()

func ownCores() (cores []int) {
	var set unix.CPUSet
	err := unix.SchedGetaffinity(0, &set)
	if err != nil {
		return nil // Pin says that there are none
	}
	for core := 0; len(cores) < set.Count(); core++ {
		if set.IsSet(core) {
			cores = append(cores, core)
		}
	}
	return cores
}

// confine sets each thread, for an affinity is a thread's (sched_setaffinity(2)). A thread that is not set yet can start another, so it
// goes on until it finds no new one.
func confine(pid int, cores []int) error {
	var set unix.CPUSet
	for _, core := range cores {
		set.Set(core)
	}
	seen := map[int]bool{}
	for before := -1; before < len(seen); {
		before = len(seen)
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		if err != nil {
			return fmt.Errorf("list the threads of process %d: %w", pid, err)
		}
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			if err != nil || seen[id] {
				continue
			}
			seen[id] = true
			err = unix.SchedSetaffinity(id, &set)
			if err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("set the cores of process %d: %w", pid, err)
			}
		}
	}
	return nil
}
