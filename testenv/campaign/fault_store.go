package campaign

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/testenv"
)

// storeFaults make S3 misbehave and kill the master: that must be replaced as ever, and the web servers must hear of
// it while S3 misbehaves still.
func storeFaults() []Fault {
	fault := func(name, what string, hold time.Duration, begin func(*Scene)) Fault {
		return Fault{Name: name, What: what + "; the master is killed", Promotions: one, Awaits: true, Hold: hold,
			Begin: func(ctx context.Context, s *Scene) error {
				begin(s)
				if err := testenv.Pause(ctx, time.Second); err != nil {
					return err
				}
				s.kill(s.master())
				return s.awaitFollowers(ctx)
			}}
	}
	unavailable := fault("s3-5xx", "S3 answers 503 to everything", 5*time.Second, func(s *Scene) { s.S3.Fail(503, -1) })
	unavailable.Essential = true
	return []Fault{
		unavailable,
		swept(fault("s3-403", "S3 answers 403 to everything", 5*time.Second, func(s *Scene) { s.S3.Fail(403, -1) })),
		swept(fault("s3-404", "S3 answers 404 to whoever reads an object that is there", 5*time.Second, func(s *Scene) { s.S3.Hide() })),
		swept(fault("s3-overwritten", "somebody overwrote the config and the manifests in S3", 5*time.Second, overwrite)),
		fault("s3-slow", "S3 takes 10 s for each answer", 15*time.Second, func(s *Scene) { s.S3.Delay(10 * time.Second) }),
		fault("s3-409", "S3 answers 409 to everything", 5*time.Second, func(s *Scene) { s.S3.Fail(409, -1) }),
		fault("s3-412", "S3 answers 412 to everything", 5*time.Second, func(s *Scene) { s.S3.Fail(412, -1) }),
		fault("s3-reply-lost", "S3 does as told and cuts the connection instead of answering", 5*time.Second, func(s *Scene) {
			s.S3.LoseReply(1 << 30)
		}),
		fault("s3-down-60s", "S3 refuses connections for a minute", time.Minute, func(s *Scene) { s.S3.Down() }),
	}
}

// awaitFollowers returns when every web server has the config of the promotion.
func (s *Scene) awaitFollowers(ctx context.Context) error {
	if err := s.awaitPromotion(ctx, promoting); err != nil {
		return nil // the run says so
	}
	err := testenv.Poll(ctx, 10*time.Second, func(ctx context.Context) error {
		promotions, err := s.promotions(ctx)
		if err != nil {
			return err
		}
		epoch := promotions[len(promotions)-1].Epoch
		for _, f := range s.Followers {
			if target, err := f.Read(); err != nil || target.Epoch < epoch {
				return fmt.Errorf("%s has epoch %d instead of %d (%v)", f.Host, target.Epoch, epoch, err)
			}
		}
		return nil
	})
	if err != nil {
		s.breakf("while S3 misbehaves: %v", err)
	}
	return nil
}

// copies is where S3 has copies of a product, two snapshots of an earlier time.
const copies = "copies-of-old/"

// swept is the fault with copies in S3 that are swept meanwhile. Whatever S3 answers, no copy may be removed, and no
// other object either.
func swept(f Fault) Fault {
	begin := f.Begin
	f.What += ", and copies are swept"
	f.Begin = func(ctx context.Context, s *Scene) error {
		if err := s.plantCopies(); err != nil {
			return err
		}
		if said, err := s.sweep(ctx); err != nil { // what nothing refers to goes now
			return fmt.Errorf("%w: %s", err, said)
		}
		before, err := s.S3.Keys()
		if err != nil {
			return err
		}
		if err := begin(ctx, s); err != nil {
			return err
		}
		said, err := s.sweep(ctx)
		s.notef("the sweep: %v %s", err, strings.TrimSpace(said))
		after, err := s.S3.Keys()
		if err != nil {
			return err
		}
		for _, key := range before {
			if !slices.Contains(after, key) && !strings.Contains(key, "selftest/") && !strings.Contains(key, "/leases/") {
				s.breakf("%s was deleted", key)
			}
		}
		return nil
	}
	return f
}

func (s *Scene) plantCopies() error {
	dir, err := os.MkdirTemp(s.Dir, "released-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := released.First.Unpack(dir); err != nil {
		return err
	}
	store := os.DirFS(filepath.Join(dir, "copies", "store"))
	return fs.WalkDir(store, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(store, name)
		if err != nil {
			return err
		}
		return s.S3.Put(copies+name, content)
	})
}

// sweep removes all copies that no snapshot refers to. None is old enough to expire.
func (s *Scene) sweep(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	store := strings.Replace(s.StoreURL(), "/demo?", "/"+copies+"?", 1)
	return s.Command(ctx, "backup", "prune", "shop", "--store", store, "--all", "1000000h", "--grace", "1ms")
}

// overwrite puts rubbish over the published config and over all manifests. Afterwards the config comes back as the
// manual says, from the history, and the newest must follow by itself.
func overwrite(s *Scene) {
	keys, err := s.S3.Keys()
	if err != nil {
		s.breakf("%v", err)
	}
	const head = "demo/config.json"
	last, kept := "", map[string][]byte{}
	for _, key := range keys {
		if strings.HasPrefix(key, "demo/history/") {
			last = key
		}
		if key != head && !strings.Contains(key, "/snapshots/") {
			continue
		}
		if kept[key], err = s.S3.Read(key); err == nil {
			err = s.S3.Put(key, []byte("rubbish"))
		}
		if err != nil {
			s.breakf("overwrite %s: %v", key, err)
		}
	}
	s.afterwards(func(ctx context.Context) error {
		if kept[head], err = s.S3.Read(last); err != nil {
			return err
		}
		for key, content := range kept {
			if err := s.S3.Put(key, content); err != nil {
				return err
			}
		}
		return testenv.Poll(ctx, 30*time.Second, func(ctx context.Context) error {
			status, err := s.Client.Status(ctx, false)
			if err == nil && (status.Head.StoreError != "" || status.Head.StoredVersion < status.Head.Version) {
				err = fmt.Errorf("the store has config %d instead of %d: %s", status.Head.StoredVersion, status.Head.Version, status.Head.StoreError)
			}
			return err
		})
	})
}
