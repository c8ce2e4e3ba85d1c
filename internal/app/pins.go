package app

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/renameio/v2"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/owned"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/pki"
)

// PinsTimeout limits a request for the watchers' pins, and a look at the local server.
const PinsTimeout = 2 * time.Second

// Pins verifies MySQL servers for the dump service and the commands, by the watchers' pins. The dump service keeps a copy of them in its
// state directory, a file for each address, which serves while no watcher answers. The watchers are asked only for a pin that is
// missing or does not fit. It implements conn.Verifier.
type Pins struct {
	// Ask returns the watchers' pins. It must limit its own time.
	Ask func() ([]api.ServerPin, error)
	// Own is set by the dump service, which alone writes the files. Its address may differ from that in the inventory.
	Own *api.ServerPin

	askOnce sync.Once
	mu      sync.Mutex
	unsaved map[string]string  // by address, in place of the files
	refused map[string]refusal // by address
}

// refusal is the pin of a certificate that was refused. alone is true if no watcher could say whether it is right.
type refusal struct {
	pin   string
	alone bool
}

// AskWatchers returns a Pins.Ask for the client that connect makes. That may be nil. A failure is repeated for a few seconds, so that
// not each login waits for watchers that are away.
func AskWatchers(connect func() (*api.Client, error), timeout time.Duration) func() ([]api.ServerPin, error) {
	var (
		mu       sync.Mutex
		client   *api.Client
		failure  error
		failedAt time.Time
	)
	return func() (all []api.ServerPin, err error) {
		mu.Lock()
		defer mu.Unlock()
		if failure != nil && time.Since(failedAt) < 2*timeout {
			return nil, failure
		}
		if client == nil {
			client, err = connect()
		}
		if client == nil {
			return nil, errors.Join(errors.New("no watchers are known"), err)
		}
		client.RetryFor, client.SeeksLeader, client.OnLeaderless, client.AnswerTimeout = 0, false, nil, timeout/2
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		all, failure = client.Pins(ctx)
		failedAt = time.Now()
		return all, failure
	}
}

// For returns p, after it has asked the watchers if addr has no pin here. So that wait is no part of a login.
func (p *Pins) For(addr string) conn.Verifier {
	if p.pinOf(addr) == "" {
		p.askOnce.Do(func() { _, _ = p.Refresh() }) // without watchers the first certificate counts
	}
	return p
}

// Refresh takes over the watchers' pins, and returns them.
func (p *Pins) Refresh() ([]api.ServerPin, error) {
	all, err := p.Ask()
	for _, server := range all {
		p.set(server.Addr, server.Pin)
	}
	return all, err
}

// Verify admits the pinned key. Where there is no pin it admits any, and the dump service pins that.
func (p *Pins) Verify(addr string, chain []*x509.Certificate) bool {
	shown := pki.Pin(chain)
	var unasked error
	admitted := p.fits(addr, shown)
	if !admitted {
		admitted, unasked = p.watchersAdmit(addr, shown)
	}
	if admitted && p.Own != nil {
		p.set(addr, shown)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.refused, addr)
	if !admitted {
		if p.refused == nil {
			p.refused = map[string]refusal{}
		}
		p.refused[addr] = refusal{shown, unasked != nil}
	}
	return admitted
}

// watchersAdmit asks whether the watchers have accepted another certificate since, or no longer know the server. It fails
// if they cannot tell.
func (p *Pins) watchersAdmit(addr, shown string) (bool, error) {
	all, err := p.Refresh()
	switch {
	case err != nil:
		return false, err
	case slices.ContainsFunc(all, func(s api.ServerPin) bool { return s.Addr == addr }):
		return p.fits(addr, shown), nil
	case p.Own != nil && p.Own.Addr == addr:
		own := slices.IndexFunc(all, func(s api.ServerPin) bool { return s.Product == p.Own.Product && s.Server == p.Own.Server })
		if own < 0 {
			return false, errors.New("it is not in the inventory")
		}
		return all[own].Pin == shown, nil
	}
	p.set(addr, "")
	return true, nil
}

func (p *Pins) fits(addr, shown string) bool {
	pin := p.pinOf(addr)
	return pin == "" || pin == shown
}

// Requires reports whether the server has a pin.
func (p *Pins) Requires(addr string) bool { return p.pinOf(addr) != "" }

// Refused reports whether its latest certificate did not fit, and still does not.
func (p *Pins) Refused(addr string) bool {
	last, was := p.refusalOf(addr)
	return was && !p.fits(addr, last.pin)
}

// Help implements conn.Adviser.
func (p *Pins) Help(addr string) string {
	last, _ := p.refusalOf(addr)
	_, err := os.Stat(pinFile(addr))
	if !last.alone || err != nil {
		return conn.HelpUnverified
	}
	return fmt.Sprintf("no watcher can confirm the new one. If you have changed the certificate or the server: \"rm %s\"", pinFile(addr))
}

func (p *Pins) refusalOf(addr string) (refusal, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, was := p.refused[addr]
	return last, was
}

func pinFile(addr string) string {
	return filepath.Join(config.DumpStateDir(), "pin-"+url.PathEscape(addr))
}

// pinOf returns "" if addr has no pin. It reads the file each time, so that its removal needs no restart.
func (p *Pins) pinOf(addr string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	pin, isUnsaved := p.unsaved[addr]
	if isUnsaved {
		return pin
	}
	text, _ := os.ReadFile(pinFile(addr))
	return strings.TrimSpace(string(text))
}

// set replaces the pin of addr. One that is not saved lasts as long as the process.
func (p *Pins) set(addr, pin string) {
	if p.pinOf(addr) == pin {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Own != nil && savePin(pinFile(addr), pin) == nil {
		delete(p.unsaved, addr)
		return
	}
	if p.unsaved == nil {
		p.unsaved = map[string]string{}
	}
	p.unsaved[addr] = pin
}

func savePin(path, pin string) error {
	if pin != "" {
		defer owned.Adopt(path)
		return renameio.WriteFile(path, []byte(pin+"\n"), 0o644, renameio.WithTempDir(filepath.Dir(path)))
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// PinAtSocket returns the pin of the certificate that the MySQL server with this Unix socket presents, or "" without TLS.
func PinAtSocket(ctx context.Context, socket string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, PinsTimeout)
	defer cancel()
	at := conn.Login{Addr: socket}.DriverConfig()
	at.Net = "unix"
	chain, err := conn.Certificates(ctx, at)
	return pki.Pin(chain), err
}
