package api

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Space is the free and total size of a file system, as df reports them.
type Space struct {
	FreeBytes int64 `json:"freeBytes"`
	SizeBytes int64 `json:"sizeBytes"`
}

// Low reports whether less than a tenth is free. deploy/alerts.yaml has the same limit.
func (s Space) Low() bool { return s.FreeBytes < s.SizeBytes/10 }

// Short reports whether less than 15 % are free. The automatic purge begins there, before anybody is paged.
func (s Space) Short() bool { return s.FreeBytes < s.SizeBytes*15/100 }

// Full reports whether so little is free that writes are likely to fail. Some file systems refuse them before the last block is used.
func (s Space) Full() bool { return s.FreeBytes < 1<<20 && s.Low() }

// encode returns s as "FREE/SIZE", in bytes.
func (s Space) encode() string { return fmt.Sprintf("%d/%d", s.FreeBytes, s.SizeBytes) }

// parseSpace parses "FREE/SIZE", in bytes. It returns nil for anything else.
func parseSpace(text string) *Space {
	var s Space
	if _, err := fmt.Sscanf(text, "%d/%d", &s.FreeBytes, &s.SizeBytes); err != nil || s.FreeBytes < 0 || s.SizeBytes < max(s.FreeBytes, 1) {
		return nil
	}
	return &s
}

// Storage is the state of a watcher's disk. Only the leader knows that of the others.
type Storage struct {
	// Disk is the space on the file system of the watcher's data directory, nil when unknown.
	Disk *Space `json:"disk,omitempty"`
	// CannotStore is the reason why the watcher cannot store journal entries. Such a watcher does not count for a majority.
	CannotStore string `json:"cannotStore,omitempty"`
}

// Encode returns s as the value of an HTTP header.
func (s Storage) Encode() string {
	values := url.Values{"cannotStore": {s.CannotStore}}
	if s.Disk != nil {
		values.Set("disk", s.Disk.encode())
	}
	return values.Encode()
}

// ParseStorage is the inverse of Storage.Encode. Fields that it cannot parse stay empty.
func ParseStorage(header string) Storage {
	values, _ := url.ParseQuery(header)
	return Storage{Disk: parseSpace(values.Get("disk")), CannotStore: values.Get("cannotStore")}
}

// FileKind is a kind of MySQL files: data, binary log or relay log. The values are a wire format and metric labels.
type FileKind string

// The values of FileKind.
const (
	DataFiles FileKind = "data"
	BinaryLog FileKind = "binlog"
	RelayLog  FileKind = "relaylog"
)

// Disk is the file system that holds one kind of a server's files.
type Disk struct {
	Holds FileKind `json:"holds"`
	Space
	// LogBytes is the size of those logs. FillRate is the bytes a second that the file system has lately lost. 0 is unknown.
	LogBytes int64 `json:"logBytes,omitempty"`
	FillRate int64 `json:"fillRate,omitempty"`
	// RecentFrom is the number in the name of the oldest log that was written within RecentLogs. It is 0 if no log is older than that.
	RecentFrom int `json:"recentFrom,omitempty"`
	// Removed says which of those logs were removed without MySQL.
	Removed Removal `json:"removed,omitempty"`
}

// Removal says which files of a log are missing, although MySQL's index lists them. The values are a wire format.
type Removal int

// The values of Removal.
const (
	NoLogRemoved Removal = iota
	EarlierLogsRemoved
	// LogsRenumbered: all were removed, and mysqld has begun at number 1 again.
	LogsRenumbered
	// CurrentLogRemoved: the file that mysqld writes has lost its name, and the guard has given that name to an empty file.
	CurrentLogRemoved
)

// RecentLogs is for how long readers that failoverd does not know can count on a binary log.
const RecentLogs = 24 * time.Hour

// LogNumber returns the number in the name of a binary log or relay log, or 0.
func LogNumber(name string) int {
	number, _ := strconv.Atoi(name[strings.LastIndexByte(name, '.')+1:])
	return number
}

// FullIn returns when the disk will be full at its recent rate, or 0 if that is not within a month.
func (d Disk) FullIn() time.Duration {
	if d.FillRate <= 0 || d.FreeBytes/d.FillRate > 30*24*3600 {
		return 0
	}
	return time.Duration(max(1, d.FreeBytes/d.FillRate)) * time.Second
}

// Disks is the disk space of a database server, as measured by its guard.
type Disks []Disk

// Query encodes the disks as URL query parameters.
func (d Disks) Query() url.Values {
	query := url.Values{}
	for _, disk := range d {
		query.Set(string(disk.Holds), fmt.Sprintf("%s/%d/%d/%d/%d", disk.encode(), disk.LogBytes, disk.FillRate, disk.RecentFrom, disk.Removed))
	}
	return query
}

// ParseDisks is the inverse of Disks.Query. It skips malformed values, so that they do not fail the request that carries them.
func ParseDisks(query url.Values) (disks Disks) {
	for _, holds := range []FileKind{DataFiles, BinaryLog, RelayLog} {
		if space := parseSpace(query.Get(string(holds))); space != nil {
			d := Disk{Holds: holds, Space: *space}
			_, _ = fmt.Sscanf(query.Get(string(holds)), space.encode()+"/%d/%d/%d/%d", &d.LogBytes, &d.FillRate, &d.RecentFrom, &d.Removed)
			disks = append(disks, d)
		}
	}
	return disks
}

// Low returns the disks that are low on space.
func (d Disks) Low() Disks {
	return slices.DeleteFunc(slices.Clone(d), func(disk Disk) bool { return !disk.Low() })
}

// OtherBytes returns what data and other files take on the file system of the binary log, if no purge can make it less than short. It
// returns 0 otherwise.
func (d Disks) OtherBytes() int64 {
	i := slices.IndexFunc(d, func(one Disk) bool { return one.Holds == BinaryLog && one.LogBytes > 0 })
	if i < 0 {
		return 0
	}
	without := d[i].Space
	for _, one := range d {
		if one.SizeBytes == without.SizeBytes {
			without.FreeBytes += one.LogBytes
		}
	}
	if !without.Short() {
		return 0
	}
	return without.SizeBytes - without.FreeBytes
}

// CheckDiskSpace is the name of the low-disk-space warning in status and doctor.
const CheckDiskSpace = "disk-space"

// DiskWarning returns a warning if the watcher is low on disk space. It returns "" otherwise, and once the watcher cannot store entries.
// size formats a number of bytes.
func (w Watcher) DiskWarning(size func(bytes int64) string) string {
	if w.Disk == nil || !w.Disk.Low() || w.CannotStore != "" {
		return ""
	}
	return fmt.Sprintf("%s is low on disk space: %s of %s free", w.ID, size(w.Disk.FreeBytes), size(w.Disk.SizeBytes))
}
