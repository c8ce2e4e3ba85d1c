package dir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/owned"
	"github.com/failoverd/failoverd/internal/object"
)

// dirUpload is an object.Upload: a temporary file in the directory of its target. The name starts with a dot, so no
// listing shows it, and names the target.
type dirUpload struct {
	dir  *dirStore
	key  string
	file *os.File
}

// unfinishedName matches an upload's temporary file name, without its leading dot: the key's last segment, a random ID and ".part".
var unfinishedName = regexp.MustCompile(`^(.+)\.([0-9a-f]{16})\.part$`)

// Upload begins an object that is written in pieces to a temporary file.
func (d *dirStore) Upload(ctx context.Context, key string) (object.Upload, error) {
	u, err := d.upload(ctx, key)
	if err != nil {
		return nil, fmt.Errorf("upload %s: %w", key, err)
	}
	return u, nil
}

func (d *dirStore) upload(ctx context.Context, key string) (*dirUpload, error) {
	if err := errors.Join(object.CheckKey(key), ctx.Err()); err != nil {
		return nil, err
	}
	d.closed.Do(d.closePrivateAreas)
	fileMode, dirMode := modesFor(key)
	path := d.path(key)
	name := filepath.Join(filepath.Dir(path), fmt.Sprintf(".%s.%016x.part", filepath.Base(path), rand.Uint64()))
	for try := 1; ; try++ {
		if err := owned.MkdirAll(filepath.Dir(path), dirMode); err != nil {
			return nil, err
		}
		file, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, fileMode)
		if errors.Is(err, fs.ErrNotExist) && try < 10 {
			continue // a Delete emptied the directory and removed it
		}
		if err != nil {
			return nil, err
		}
		owned.Adopt(name)
		return &dirUpload{dir: d, key: key, file: file}, nil
	}
}

// Write appends p to the temporary file.
func (u *dirUpload) Write(ctx context.Context, p []byte) error {
	err := ctx.Err()
	if err == nil {
		_, err = u.file.Write(p)
	}
	if err != nil {
		return fmt.Errorf("upload %s: %w", u.key, err)
	}
	return nil
}

// Commit renames the temporary file to the object's name, if cond holds.
func (u *dirUpload) Commit(ctx context.Context, cond object.Condition) error {
	if err := u.commit(ctx, cond); err != nil {
		return fmt.Errorf("upload %s (%s): %w", u.key, cond, err)
	}
	return nil
}

// commit checks cond and renames the temporary file. It holds the store's lock only for those two steps, so that other uploads can write
// their files meanwhile.
func (u *dirUpload) commit(ctx context.Context, cond object.Condition) error {
	if err := u.file.Sync(); err != nil {
		return err
	}
	unlock, err := u.dir.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	holds, err := u.dir.meetsCondition(ctx, u.key, cond)
	if err != nil {
		return err
	}
	if !holds {
		return object.ErrConflict
	}
	path := u.dir.path(u.key)
	if err := os.Rename(u.file.Name(), path); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the upload is not there any more: %w", object.ErrConflict)
	} else if err != nil {
		return err
	}
	u.file.Close() // it is synced
	return syncDir(filepath.Dir(path))
}

// meetsCondition reports whether the object at key meets cond. It reads the content only for IfMatch.
func (d *dirStore) meetsCondition(ctx context.Context, key string, cond object.Condition) (bool, error) {
	if _, asked := cond.Match(); asked {
		o, err := d.Get(ctx, key)
		if err != nil && !errors.Is(err, object.ErrNotFound) {
			return false, err
		}
		return cond.Holds(err == nil, o.ETag), nil
	}
	info, err := os.Stat(d.path(key))
	if err != nil && !isNotFound(err) {
		return false, err
	}
	return cond.Holds(err == nil && !info.IsDir(), ""), nil
}

// Abort removes the temporary file.
func (u *dirUpload) Abort(context.Context) error {
	if err := u.remove(); err != nil {
		return fmt.Errorf("abort the upload %s: %w", u.key, err)
	}
	return nil
}

// remove deletes the temporary file. After a commit it does nothing, because the file was renamed.
func (u *dirUpload) remove() error {
	u.file.Close() // what it holds is of no use
	if err := os.Remove(u.file.Name()); err != nil && !isNotFound(err) {
		return err
	}
	return nil
}

// Unfinished lists the uploads below prefix whose temporary files still exist.
func (d *dirStore) Unfinished(ctx context.Context, prefix string) ([]object.Unfinished, error) {
	var all []object.Unfinished
	err := d.walk(ctx, prefix, func(path string, file fs.DirEntry) error {
		parts := unfinishedName.FindStringSubmatch(strings.TrimPrefix(file.Name(), "."))
		if parts == nil || !strings.HasPrefix(file.Name(), ".") {
			return nil
		}
		info, err := file.Info()
		if err == nil {
			key := strings.TrimSuffix(path, strings.TrimPrefix(file.Name(), ".")) + parts[1]
			all = append(all, object.Unfinished{Key: key, Begun: info.ModTime(), ID: parts[2]})
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list unfinished uploads of %s: %w", prefix, err)
	}
	slices.SortFunc(all, func(a, b object.Unfinished) int { return strings.Compare(a.Key, b.Key) })
	return all, nil
}

// unfinishedID matches the random ID of an upload to a directory store.
var unfinishedID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// Discard removes the temporary file of an unfinished upload.
func (d *dirStore) Discard(ctx context.Context, u object.Unfinished) error {
	if err := errors.Join(object.CheckKey(u.Key), ctx.Err()); err != nil {
		return err
	}
	if !unfinishedID.MatchString(u.ID) {
		return fmt.Errorf("discard the upload %s: %q names none", u.Key, u.ID)
	}
	path := d.path(u.Key)
	err := os.Remove(filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+"."+u.ID+".part"))
	if err != nil && !isNotFound(err) {
		return fmt.Errorf("discard the upload %s: %w", u.Key, err)
	}
	return nil
}

var _ object.Upload = (*dirUpload)(nil)
