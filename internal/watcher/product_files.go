package watcher

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

// ProductFiles writes the per-product config files to one object store.
type ProductFiles struct {
	// Of names the store, empty for the first one.
	Of string
	*publish.ProductFiles
}

// shelf is the state of the loop that keeps one store's per-product config files up to date.
type shelf struct {
	ProductFiles
	soon chan struct{} // there is another document
	err  error         // of the latest try, with the watcher's lock
}

// shelfEvery is how often all per-product config files are read again from a store. Each costs one request.
const shelfEvery = 10 * time.Minute

// shelve keeps a store's per-product config files up to date while this watcher leads. The global config does not wait for them.
func (w *Watcher) shelve(ctx context.Context, s *shelf) {
	stored, looked := uint64(0), time.Now()
	for ctx.Err() == nil {
		if time.Since(looked) >= shelfEvery {
			s.Forget() // somebody may have altered what is there
			stored, looked = 0, time.Now()
		}
		head, pause := w.feed.Head(), storeEvery
		switch {
		case !w.Leading():
			s.Forget() // others write
			stored = 0
		case head != nil && head.Document.Version > stored:
			try, cancel := context.WithTimeout(ctx, storeAtom)
			err := s.Store(try, head)
			cancel()
			if err == nil {
				stored = head.Document.Version
			} else {
				pause = storeEvery / 2
			}
			w.noteProductFiles(ctx, s, err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		case <-s.soon:
		}
	}
}

func (w *Watcher) noteProductFiles(ctx context.Context, s *shelf, err error) {
	w.mu.Lock()
	was := s.err
	s.err = err
	w.mu.Unlock()
	if ctx.Err() == nil && err != nil && (was == nil || was.Error() != err.Error()) {
		w.log.Warn("configs of single products not stored", "store", s.Of, "error", err)
	}
}

// shelfError returns the latest error in writing per-product config files to the store, or nil. The caller holds w.mu.
func (w *Watcher) shelfError(store string) error {
	for _, s := range w.shelves {
		if s.Of == store && w.leading {
			return s.err
		}
	}
	return nil
}
