package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/watcher"
)

// accountChange marks a CREATE USER, GRANT or ALTER USER. While one waits for its acknowledgement, it holds the lock of
// the privilege tables: no client can log in, and existing sessions continue.
const accountChange = -3

func (s *server) loginsWait() bool {
	return len(s.waiting) > 0 && slices.ContainsFunc(s.waiting, func(c commit) bool { return c.t.write == accountChange })
}

// login calls do once the server can look at its privilege tables.
func (s *server) login(do func()) {
	if s.loginsWait() {
		s.logins = append(s.logins, do)
		return
	}
	do()
}

func (s *server) admitLogins() {
	if len(s.logins) == 0 || s.loginsWait() {
		return
	}
	logins := s.logins
	s.logins = nil
	for _, do := range logins {
		do()
	}
}

// loginsHeldBy is Facts.LoginsHeldBy.
func (s *server) loginsHeldBy() string {
	if !s.loginsWait() {
		return ""
	}
	return "session 7 of vault@shop (CREATE USER)"
}

// FreeLogins implements reach.Server.
func (c *control) FreeLogins(ctx context.Context) error {
	return c.change(ctx, "free logins", func(r *request) {
		s := c.s
		s.cutClients()
		s.close()
		s.setSourceSync(0)
		r.reply(nil)
	})
}

// endHeldLogins is a person who follows failoverd's request: a leader that had no session at the master when the lock
// was taken cannot get one.
func (w *World) endHeldLogins() {
	x := w.raft.leader
	if x == nil || x.controller == nil {
		return
	}
	for _, s := range w.servers {
		if s.up() && s.loginsWait() && strings.Contains(x.controller.Status().Waiting, watcher.KillAdvice(s.info.Name)) {
			w.oracle.harmless = false // it may well be failed over
			s.kill(false)
			w.after(time.Second, s.start)
		}
	}
}
