// Package capacity says how much memory and disk this process can use. The package must not know chains or backups.
package capacity

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// AvailableMemory returns the bytes that this process and its children can use without swapping: the lowest of the kernel's MemAvailable
// and the cgroup limits. It returns 0 if the system reports neither.
func AvailableMemory() int64 { return memoryIn(os.DirFS("/"), "MemAvailable") }

// TotalMemory is like AvailableMemory, and includes what other processes use now.
func TotalMemory() int64 { return memoryIn(os.DirFS("/"), "MemTotal") }

// memoryIn returns the memory in bytes, from the /proc and /sys files under root. kind names the line of /proc/meminfo.
func memoryIn(root fs.FS, kind string) (least int64) {
	bound := func(bytes int64) {
		if bytes > 0 && (least == 0 || bytes < least) {
			least = bytes
		}
	}
	for line := range strings.Lines(readText(root, "proc/meminfo")) {
		var kilobytes int64
		if _, err := fmt.Sscanf(line, kind+": %d kB", &kilobytes); err == nil {
			bound(kilobytes << 10)
		}
	}
	for _, file := range limitFiles(readText(root, "proc/self/cgroup")) {
		if bytes, err := strconv.ParseInt(readText(root, file), 10, 64); err == nil { // a group without a limit says "max"
			bound(bytes)
		}
	}
	return least
}

// limitFiles lists the files with the memory limits of a process's control groups and of their parents (cgroups(7)). groups is the text of
// /proc/PID/cgroup.
func limitFiles(groups string) (files []string) {
	for line := range strings.Lines(groups) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controller, group, _ := strings.Cut(rest, ":")
		names := map[string][]string{"": {"memory.max", "memory.high"}, "memory": {"memory.limit_in_bytes"}}[controller]
		for group = path.Join("/", group); ; group = path.Dir(group) {
			for _, name := range names {
				files = append(files, path.Join("sys/fs/cgroup", controller, group, name))
			}
			if group == "/" {
				break
			}
		}
	}
	return files
}

// readText returns a file's text, or "" if it cannot be read.
func readText(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, name)
	return strings.TrimSpace(string(text))
}

// FreeDisk returns the bytes that are free in dir. If dir does not exist yet, its nearest parent counts.
func FreeDisk(dir string) (int64, error) {
	for {
		space, err := SpaceOf(dir)
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return space.Free, err
		}
		dir = filepath.Dir(dir)
	}
}

// Space is the free and total bytes of a file system, as df counts them: blocks reserved for root are in neither number.
type Space struct{ Free, Size int64 }

// SpaceOf returns the space of the file system that holds a file or directory.
func SpaceOf(path string) (Space, error) {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(path, &stat); err != nil {
		return Space{}, fmt.Errorf("free space in %s: %w", path, err)
	}
	free, used := int64(stat.Bavail)*int64(stat.Bsize), int64(stat.Blocks-stat.Bfree)*int64(stat.Bsize)
	return Space{Free: free, Size: free + used}, nil
}
