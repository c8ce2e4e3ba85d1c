package capacity

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
)

// ReserveOf returns the bytes of a Reserve on a file system of this size.
func ReserveOf(sizeBytes int64) int64 { return min(16<<20, sizeBytes/50) }

// Reserve holds space on a file system, for the day when that is full. Its file has no name, so nothing is left behind, and nothing that
// copies or empties the directory meets it. The zero value holds none.
type Reserve struct {
	file *os.File
	held int64
}

// Fill takes the space in dir, if four times as much is free.
func (r *Reserve) Fill(dir string) (err error) {
	space, err := SpaceOf(dir)
	size := ReserveOf(space.Size)
	if err != nil || r.held >= size || space.Free < 4*size {
		return err
	}
	if r.file == nil {
		if r.file, err = os.CreateTemp(dir, ".failoverd-reserve-"); err != nil {
			return err
		}
		err = os.Remove(r.file.Name())
	}
	written, failed := io.CopyN(io.NewOffsetWriter(r.file, r.held), rand.Reader, size-r.held) // a file system may compress zeros to nothing
	r.held += written
	return errors.Join(err, failed)
}

// Held returns the bytes that it holds.
func (r *Reserve) Held() int64 { return r.held }

// Release gives up to so many bytes back.
func (r *Reserve) Release(bytes int64) {
	if r.held = max(0, r.held-bytes); r.file != nil && (r.held == 0 || r.file.Truncate(r.held) != nil) {
		r.file.Close()
		*r = Reserve{}
	}
}
