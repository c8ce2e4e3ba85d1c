// Package cluster keeps the watchers of one installation in agreement: a Raft node over mutual TLS around a state machine that the caller
// brings. The package must not know what a journal entry means.
//
// It adds to hashicorp/raft what a failover manager must be able to rely on: only a watcher's certificate gets
// in; every outcome that is not certain is called unknown; a leader's work runs under a context that dies with
// its leadership; a node whose disk or machine hangs gives the leadership up; and a node that lost its disk
// does not vote before it has caught up.
package cluster

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/host/stall"
)

// Machine is the replicated state machine. Its methods are never called concurrently.
type Machine interface {
	// Apply applies a committed command. It must be deterministic and quick: no clock, randomness or I/O. Its result goes to the caller of
	// Node.Apply on the leader. A result of type error means that the command was refused and changed nothing.
	Apply(index uint64, command []byte) any

	// Snapshot returns the whole state, well below 1 MB. It is written to disk after the call.
	Snapshot() ([]byte, error)

	// Restore replaces the whole state with an earlier result of Snapshot.
	Restore(snapshot []byte) error
}

// Peer is a member of the cluster.
type Peer struct {
	ID    string
	Addr  string // host:port of its Raft listener, as the others reach it
	Voter bool   // ignored in Config.Peers, where every peer is a voter
}

// Config has the settings of a Node.
type Config struct {
	ID        string // unique for all time: a watcher that lost its disk comes back by Remove and Join
	Bind      string // host:port to listen on
	Advertise string // host:port under which the peers reach it; Bind when empty
	Dir       string // the node's own data directory, mode 0700

	// ServerTLS and ClientTLS are what pki.LoadTLS returns. The node adds that the other end must be a watcher.
	ServerTLS, ClientTLS *tls.Config
	// Check, if set, returns an error to refuse a peer's certificate. It is called again periodically while the connection is open.
	Check func(*tls.ConnectionState) error

	// Bootstrap lets a node without state create the cluster of Peers. It joins instead if a peer that it reaches has seen an election.
	Bootstrap bool
	Peers     []Peer // the founding members, the same list on each of them, this node included

	Timing Timing
	Logger hclog.Logger

	// OnStuck is called in its own goroutine when a write to disk, the machine's Apply or raft's main loop has been
	// hanging for longer than Timing.Hopeless. The process should then end, so that its supervisor starts it again. The
	// node gave up its leadership at Timing.Stuck. A full disk does not count, because a restart frees nothing.
	OnStuck func(what string, age time.Duration)

	// CannotStore, if set, reports whether another member has said that it cannot store entries. Such a member is not chosen
	// to take the leadership.
	CannotStore func(id string) bool

	testing testOverrides
}

// testOverrides lets this package's tests replace the listener, the transport and the storage.
type testOverrides struct {
	listener  net.Listener
	transport raft.Transport
	logs      func(raft.LogStore) raft.LogStore
	inMemory  bool
}

// Node is one watcher's Raft node. It is safe for concurrent use.
type Node struct {
	cfg       Config
	timing    Timing
	log       hclog.Logger
	raft      *raft.Raft
	stream    *tlsStreamLayer // nil when a test brought its own transport
	transport *guardedTransport
	store     *store
	notify    chan bool // Raft reports gained and lost leadership here
	stalls    *stall.Detector

	mu        sync.Mutex
	term      *leaderTerm    // nil unless raft says that this node leads
	termMoved chan struct{}  // closed and replaced whenever term changes or becomes current
	stuck     string         // what hangs; "" when nothing does
	stuckCh   chan struct{}  // closed while stuck is not ""
	diskErr   error          // the error of the last disk probe
	space     capacity.Space // the disk space at the last probe; zero before the first
	gone      string         // the leader whose process has certainly ended; "" when there is none
	stands    string         // the candidate to replace that leader: this node, or one that it yielded to

	refusing  atomic.Bool   // watchRefusal runs
	transfers atomic.Uint64 // how many transfers of the leadership this node has begun
	closing   atomic.Bool
	done      chan struct{} // closed when the node's goroutines shall end
	workers   sync.WaitGroup
	closeOnce sync.Once
	closeErr  error
}

// Open starts the node. The directory is locked against a second process. An error names the file at fault and
// what to do about it.
func Open(cfg Config, m Machine) (node *Node, err error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	n := &Node{
		cfg:       cfg,
		timing:    cfg.Timing.withDefaults(),
		log:       cfg.Logger,
		notify:    make(chan bool),
		stalls:    stall.New(),
		termMoved: make(chan struct{}),
		stuckCh:   make(chan struct{}),
		done:      make(chan struct{}),
	}
	if n.log == nil {
		n.log = hclog.NewNullLogger()
	}
	if err := n.timing.check(); err != nil {
		return nil, err
	}
	n.store, err = openStore(cfg, n.stalls, newQuietLogger(n.log))
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			n.cleanUpFailedOpen()
		}
	}()
	if err := n.openTransport(); err != nil {
		return nil, err
	}
	if err := n.startRaft(m); err != nil {
		return nil, err
	}
	n.workers.Go(n.watchLeadership) // raft waits with each notice until it is taken
	n.workers.Go(n.watchStuck)
	n.workers.Go(n.probeDisk)
	n.workers.Go(n.probeMainLoop)
	if n.stream != nil {
		n.workers.Go(n.watchForDeadLeader)
	}
	n.logClusterChanges()
	n.warnIfAddressChanged()
	return n, nil
}

func (c Config) check() error {
	if c.ID == "" {
		return errors.New("cluster: this node needs an id")
	}
	if c.testing.transport == nil && (c.ServerTLS == nil || c.ClientTLS == nil) {
		return errors.New("cluster: the peers speak mutual TLS only; no certificate was given")
	}
	if !c.Bootstrap {
		return nil
	}
	return c.checkFounders()
}

// checkFounders returns an error unless c.Peers, the initial members, have unique IDs and addresses and include this node.
func (c Config) checkFounders() error {
	ids, addrs := map[string]bool{}, map[string]bool{}
	for _, p := range c.Peers {
		if p.ID == "" || p.Addr == "" {
			return fmt.Errorf("cluster: watcher %+v in the list of watchers needs an id and an address", p)
		}
		if ids[p.ID] || addrs[p.Addr] {
			return fmt.Errorf("cluster: watcher %s at %s is in the list of watchers twice", p.ID, p.Addr)
		}
		ids[p.ID], addrs[p.Addr] = true, true
	}
	if !ids[c.ID] {
		return fmt.Errorf("cluster: %s is not in the list of watchers", c.ID)
	}
	return nil
}

func (n *Node) openTransport() error {
	inner := n.cfg.testing.transport
	if inner == nil {
		s, err := listen(n.cfg, n.log)
		if err != nil {
			return err
		}
		n.stream = s
		network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:  s,
			MaxPool: pooledConnections,
			Timeout: n.timing.RPC,
			Logger:  newQuietLogger(n.log),
		})
		inner = insistentTransport{NetworkTransport: network, timeout: n.timing.RPC}
	}
	n.transport = newGuardedTransport(inner)
	return nil
}

func (n *Node) startRaft(m Machine) error {
	conf := n.timing.raftConfig()
	conf.LocalID = raft.ServerID(n.cfg.ID)
	conf.Logger = newQuietLogger(n.log)
	conf.NotifyCh = n.notify
	if err := n.bootstrap(conf); err != nil {
		return err
	}
	machine := &fsmAdapter{inner: m, stalls: n.stalls}
	return catchCorruption(n.store.path, func() error {
		r, err := raft.NewRaft(conf, machine, n.store.logs, n.store.stable, n.store.snapshots, n.transport)
		if err != nil {
			return fmt.Errorf("%s: %w; %s", n.cfg.Dir, err, damagedStateAdvice)
		}
		n.raft = r
		yields := n.yieldsTo
		if n.stream == nil {
			yields = nil // nothing is proved without connections
		}
		n.transport.attachRaft(r, n.store.isJoining(), n.finishJoining, yields)
		return nil
	})
}

// warnIfAddressChanged warns if this node's configured address differs from the one in the Raft configuration, which the other members
// use.
func (n *Node) warnIfAddressChanged() {
	own := string(n.transport.LocalAddr())
	if p, ok := n.peer(n.cfg.ID); ok && p.Addr != own {
		n.log.Warn("the cluster knows this watcher under another address, join it again under the new one",
			"id", n.cfg.ID, "advertised", own, "known_as", p.Addr)
	}
}

// finishJoining removes the marker file "joining" once the node has caught up, so that the node also votes after a restart.
func (n *Node) finishJoining() {
	if err := n.store.setJoining(false); err != nil {
		n.log.Error("mark of a joining watcher not removed", "dir", n.cfg.Dir, "error", err)
		return
	}
	n.log.Info("watcher caught up and votes", "id", n.cfg.ID)
}

// isRaftLeader reports whether Raft considers this node the leader, even if it has not yet applied earlier leaders' entries.
func (n *Node) isRaftLeader() bool { return n.raft.State() == raft.Leader }

// Close stops the node. A leader first hands over to another voter, waiting for two election timeouts at most,
// so that a planned restart costs the cluster a few round trips instead of an election.
func (n *Node) Close() error {
	n.closeOnce.Do(func() {
		n.closing.Store(true)
		if n.isRaftLeader() {
			n.handOver()
		}
		n.closeErr = n.stop()
	})
	return n.closeErr
}

// stop shuts down Raft, its transport and its store. After closeTimeout it stops waiting and returns an error.
func (n *Node) stop() error {
	n.endTerm(ErrClosed)
	stopped := n.raft.Shutdown()
	close(n.done)
	err := n.transport.Close()
	finished := make(chan error, 1)
	go func() {
		err := stopped.Error()
		n.workers.Wait()
		finished <- errors.Join(err, n.store.close())
	}()
	select {
	case e := <-finished:
		return errors.Join(err, e)
	case <-time.After(closeTimeout):
		// Closing the database would wait for the same write. Its lock ends with the process.
		what, _ := oldestOperation(n.stalls)
		return errors.Join(err, fmt.Errorf("close cluster node: %s hangs, giving up on it", what))
	}
}

// cleanUpFailedOpen releases whatever a failed Open had started.
func (n *Node) cleanUpFailedOpen() {
	if n.raft != nil {
		stopped := n.raft.Shutdown()
		close(n.done)
		_ = stopped.Error()
	} else {
		close(n.done)
	}
	if n.transport != nil {
		_ = n.transport.Close()
	}
	n.workers.Wait()
	_ = n.store.close()
}

// closeTimeout bounds how long Close waits for a write to disk that hangs.
const closeTimeout = 5 * time.Second

const dirMode = 0o700

func makeDir(dir string) error {
	if dir == "" {
		return errors.New("cluster: this node needs a data directory")
	}
	if err := os.MkdirAll(dir, dirMode); err != nil {
		return fmt.Errorf("data directory: %w; create it and give it to the user that failoverd runs as", err)
	}
	return nil
}

func inDir(dir, name string) string { return filepath.Join(dir, name) }

func initialConfiguration(peers []Peer) raft.Configuration {
	// The order must be the same everywhere, for the founding entry to be the same everywhere.
	sorted := slices.SortedFunc(slices.Values(peers), func(a, b Peer) int {
		if a.ID < b.ID {
			return -1
		}
		return 1
	})
	var c raft.Configuration
	for _, p := range sorted {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(p.ID), Address: raft.ServerAddress(p.Addr)})
	}
	return c
}
