package journal

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	jsonv2 "github.com/go-json-experiment/json"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Command is one entry of the Raft log: one change of State. Exactly one pointer is set. The fields are a wire format: append, never
// rename.
type Command struct {
	// At is the proposing leader's clock; it decides nothing but pauses' ends and the hold-down.
	At    time.Time `json:"at"`
	Actor string    `json:"actor"`
	// Via is the way by which a person asked, empty when failoverd acts by itself.
	Via string `json:"via,omitempty"`
	// IssuedBy is as in Entry.
	IssuedBy string `json:"issuedBy,omitempty"`

	Inventory     *Inventory      `json:"inventory,omitempty"`
	Mode          *SetMode        `json:"mode,omitempty"`
	Pause         *SetPause       `json:"pause,omitempty"`
	Accept        *promote.Plan   `json:"accept,omitempty"`
	Done          *Done           `json:"done,omitempty"`
	Abort         *End            `json:"abort,omitempty"`
	Supersede     *End            `json:"supersede,omitempty"`
	HighWater     *HighWater      `json:"highWater,omitempty"`
	Publish       *Head           `json:"publish,omitempty"`
	UUIDs         *UUIDs          `json:"uuids,omitempty"`
	Events        *Events         `json:"events,omitempty"`
	Brake         *Brake          `json:"brake,omitempty"`
	Skipped       *Skipped        `json:"skipped,omitempty"`
	Copies        *Copies         `json:"copies,omitempty"`
	Stale         *Stale          `json:"stale,omitempty"`
	SessionChange *SessionChange  `json:"visit,omitempty"`
	Revoke        *Revocation     `json:"revoke,omitempty"`
	Refusal       *Refusal        `json:"refusal,omitempty"`
	TokenChange   *TokenChange    `json:"token,omitempty"`
	Hooked        *Hooked         `json:"hooked,omitempty"`
	News          *News           `json:"news,omitempty"`
	Moved         *Moved          `json:"moved,omitempty"`
	Schedule      *Schedule       `json:"schedule,omitempty"`
	Roll          *Roll           `json:"roll,omitempty"`
	Found         *Found          `json:"found,omitempty"`
	Verified      *Verified       `json:"verified,omitempty"`
	Encryption    *SetEncryption  `json:"encryption,omitempty"`
	Host          *HostRecord     `json:"host,omitempty"`
	Passwords     *PasswordChange `json:"passwords,omitempty"`
}

// Inventory is the command that adds or updates the products in Chains, and deletes those in Remove.
type Inventory struct {
	Chains []topology.Chain `json:"chains"`
	Remove []string         `json:"remove,omitempty"`
}

// SetMode changes a product's mode.
type SetMode struct {
	Product string        `json:"product"`
	Mode    topology.Mode `json:"mode"`
}

// SetPause pauses a product, or resumes it when Pause is nil.
type SetPause struct {
	Product string          `json:"product"`
	Pause   *topology.Pause `json:"pause,omitempty"`
}

// Done is the command that records a finished step of an open plan.
type Done struct {
	Product string       `json:"product"`
	Plan    uint64       `json:"plan"`
	Index   int          `json:"index"`
	Undoing bool         `json:"undoing,omitempty"`
	Note    promote.Note `json:"note"`
}

// End is the command that aborts or supersedes an open plan before its last step.
type End struct {
	Product string `json:"product"`
	Plan    uint64 `json:"plan"`
	Why     string `json:"why"`
	// Outright gives a plan up without its undo steps, or in the midst of them:
	// the rules judge what it leaves behind.
	Outright bool `json:"outright,omitempty"`
	// GivesWay says that the plan makes room for something else, and nothing failed. Leaders
	// of the first release say so in Why alone, which begins with promote.GivesWay.
	GivesWay bool `json:"givesWay,omitempty"`
}

// HighWater is the command that raises a chain's high-water mark: the GTIDs that its master is known to have committed.
type HighWater struct {
	Product string           `json:"product"`
	Epoch   uint64           `json:"epoch"`
	Set     topology.GTIDSet `json:"set"`
	// More are the marks of other chains. Watchers of earlier releases pass over them.
	More []HighWater `json:"more,omitempty"`
}

// UUIDs is the command that stores the server_uuid of a product's servers, by server name.
type UUIDs struct {
	Product string            `json:"product"`
	UUIDs   map[string]string `json:"uuids"`
}

// Events is the command that stores which MySQL scheduled events an operator has disabled at the master.
type Events struct {
	Product  string   `json:"product"`
	Epoch    uint64   `json:"epoch"`
	Disabled []string `json:"disabled"`
}

// Stale is the command that stores which replicas lag too much for reads. Watchers of the first release ignore it, and go on
// publishing them.
type Stale struct {
	Product string   `json:"product"`
	Servers []string `json:"servers"`
}

// ErrStale means that a command refers to a plan or epoch that is no longer current, because another command came first. Nothing changed.
var ErrStale = errors.New("out of date")

// Encode writes the command for the raft log.
func (c Command) Encode() []byte {
	data, err := json.Marshal(c)
	if err != nil {
		panic(err) // plain data always encodes
	}
	return data
}

// Apply changes the state by one command from the log at the given index. The
// result depends on nothing else. A returned error means that nothing changed.
func (s *State) Apply(index uint64, data []byte) error {
	c, err := Parse(index, data)
	if err != nil {
		return err
	}
	return s.Do(index, c)
}

// Parse reads a command from the log at the given index.
func Parse(index uint64, data []byte) (Command, error) {
	// No other entry is applied while a config of a megabyte is read. This decoder is faster, and takes nothing else.
	var config struct {
		At      time.Time `json:"at"`
		Actor   string    `json:"actor"`
		Publish *Head     `json:"publish"`
	}
	if jsonv2.Unmarshal(data, &config, jsonv2.RejectUnknownMembers(true)) == nil {
		return Command{At: config.At, Actor: config.Actor, Publish: config.Publish}, nil
	}
	var c Command
	if err := json.Unmarshal(data, &c); err != nil {
		return c, fmt.Errorf("journal entry %d is not a command: %w", index, err)
	}
	return c, nil
}

// About returns the product that the command affects, or "" if it may affect several.
func (c Command) About() string {
	switch {
	case c.Mode != nil:
		return c.Mode.Product
	case c.Pause != nil:
		return c.Pause.Product
	case c.Accept != nil:
		return c.Accept.Product
	case c.Done != nil:
		return c.Done.Product
	case c.Abort != nil:
		return c.Abort.Product
	case c.Supersede != nil:
		return c.Supersede.Product
	case c.HighWater != nil && len(c.HighWater.More) == 0:
		return c.HighWater.Product
	case c.UUIDs != nil:
		return c.UUIDs.Product
	case c.Events != nil:
		return c.Events.Product
	case c.Skipped != nil:
		return c.Skipped.Product
	case c.Copies != nil:
		return c.Copies.Product
	case c.Stale != nil:
		return c.Stale.Product
	case c.Hooked != nil:
		return c.Hooked.Product
	case c.Moved != nil:
		return c.Moved.Product
	case c.Schedule != nil:
		return c.Schedule.Product
	case c.Roll != nil:
		return c.Roll.Product
	case c.Found != nil:
		return c.Found.Product
	case c.Verified != nil:
		return c.Verified.Product
	case c.Encryption != nil:
		return c.Encryption.Product
	}
	return ""
}

// Notes reports whether the command only records information, and implies no change at any MySQL server since the previous
// command.
func (c Command) Notes() bool {
	return c.HighWater != nil || c.Publish != nil || c.UUIDs != nil || c.Events != nil || c.Skipped != nil || c.Copies != nil ||
		c.Revoke != nil || c.Refusal != nil || c.Host != nil || c.Passwords != nil ||
		c.Stale != nil || c.SessionChange != nil || c.Hooked != nil || c.News != nil || c.Moved != nil || c.Schedule != nil ||
		c.Roll != nil || c.TokenChange != nil || c.Found != nil || c.Verified != nil || c.Encryption != nil
}

// Do changes the state by one decoded command from the Raft log. An error means that nothing changed.
func (s *State) Do(index uint64, c Command) error {
	if err := s.do(index, c); err != nil {
		return err
	}
	s.noteIssuer(index, c)
	return nil
}

func (s *State) do(index uint64, c Command) error {
	switch {
	case c.Inventory != nil:
		return s.inventory(index, c)
	case c.Mode != nil:
		return s.atProduct(index, c, s.mode)
	case c.Pause != nil:
		return s.atProduct(index, c, s.pause)
	case c.Accept != nil:
		return s.atProduct(index, c, s.accept)
	case c.Done != nil:
		return s.done(index, c)
	case c.Abort != nil:
		return s.abort(index, c)
	case c.Supersede != nil:
		return s.supersede(index, c)
	case c.HighWater != nil:
		return s.highWater(*c.HighWater)
	case c.Publish != nil:
		return s.publish(*c.Publish)
	case c.UUIDs != nil:
		return s.atProduct(index, c, s.uuids)
	case c.Events != nil:
		return s.atProduct(index, c, s.events)
	case c.Brake != nil:
		return s.brake(index, c)
	case c.Skipped != nil:
		return s.atProduct(index, c, s.skipped)
	case c.Copies != nil:
		return s.atProduct(index, c, s.copies)
	case c.Stale != nil:
		return s.atProduct(index, c, s.stale)
	case c.SessionChange != nil:
		return s.visit(index, c)
	case c.Revoke != nil:
		return s.revoke(index, c)
	case c.Refusal != nil:
		return s.refusal(index, c)
	case c.TokenChange != nil:
		return s.tokens(index, c)
	case c.Host != nil:
		return s.host(index, c)
	case c.Passwords != nil:
		return s.passwords(index, c)
	case c.Hooked != nil:
		return s.atProduct(index, c, s.hooked)
	case c.News != nil:
		return s.news(index, *c.News)
	case c.Moved != nil:
		return s.atProduct(index, c, s.moved)
	case c.Schedule != nil:
		return s.atProduct(index, c, s.schedule)
	case c.Roll != nil:
		return s.atProduct(index, c, s.roll)
	case c.Found != nil:
		return s.atProduct(index, c, s.found)
	case c.Verified != nil:
		return s.atProduct(index, c, s.verified)
	case c.Encryption != nil:
		return s.atProduct(index, c, s.encryption)
	}
	return fmt.Errorf("journal entry %d is of a kind that this version of failoverd does not know: upgrade this watcher", index)
}

// atProduct looks up the command's product and calls apply with it. It fails if there is no such product.
func (s *State) atProduct(index uint64, c Command, apply func(*Product, uint64, Command) error) error {
	p, err := s.product(c.About())
	if err != nil {
		return err
	}
	return apply(p, index, c)
}

func (s *State) product(name string) (*Product, error) {
	p, ok := s.Products[name]
	if !ok {
		return nil, fmt.Errorf("there is no product %q: \"failoverd status\" lists the products", name)
	}
	return p, nil
}

func (s *State) mode(p *Product, index uint64, c Command) error {
	if c.Mode.Mode != topology.Observe && c.Mode.Mode != topology.Auto {
		return fmt.Errorf("mode %q is not observe or auto", c.Mode.Mode)
	}
	if p.Chain.Mode == c.Mode.Mode {
		return nil
	}
	p.Chain.Mode = c.Mode.Mode
	s.record(Entry{ID: index, At: c.At, Product: c.Mode.Product, What: "mode " + string(c.Mode.Mode), Actor: c.Actor, Via: c.Via,
		Epoch: p.Chain.Epoch})
	return nil
}

func (s *State) pause(p *Product, index uint64, c Command) error {
	p.Chain.Pause = c.Pause.Pause
	entry := Entry{ID: index, At: c.At, Product: c.Pause.Product, What: "resume", Actor: c.Actor, Via: c.Via, Epoch: p.Chain.Epoch}
	if c.Pause.Pause != nil {
		entry.What, entry.Why, entry.Until = "pause", c.Pause.Pause.Reason, c.Pause.Pause.Until
	}
	s.record(entry)
	return nil
}

// highWater raises the high-water mark of each chain in h whose epoch is current. It fails only if it raises none.
func (s *State) highWater(h HighWater) error {
	err := s.raise(h)
	for _, more := range h.More {
		if s.raise(more) == nil {
			err = nil
		}
	}
	return err
}

func (s *State) raise(h HighWater) error {
	p, err := s.product(h.Product)
	if err != nil {
		return err
	}
	if p.Chain.Epoch != h.Epoch {
		return fmt.Errorf("high-water mark of epoch %d, the chain is at %d: %w", h.Epoch, p.Chain.Epoch, ErrStale)
	}
	p.Chain.HighWater = p.Chain.HighWater.Union(h.Set)
	return nil
}

func (s *State) publish(h Head) error {
	if h.Version <= s.Head.Version {
		return fmt.Errorf("document version %d is not above %d: %w", h.Version, s.Head.Version, ErrStale)
	}
	s.Head = h
	return nil
}

func (s *State) events(p *Product, _ uint64, c Command) error {
	e := c.Events
	if p.Chain.Epoch != e.Epoch || p.Open != nil {
		return fmt.Errorf("events of epoch %d, the chain is at %d or on its way to the next: %w", e.Epoch, p.Chain.Epoch, ErrStale)
	}
	p.Chain.DisabledEvents = e.Disabled
	return nil
}

func (s *State) stale(p *Product, _ uint64, c Command) error {
	p.Chain.Stale = c.Stale.Servers
	return nil
}

func (s *State) uuids(p *Product, _ uint64, c Command) error {
	servers := append([]topology.Server(nil), p.Chain.Servers...)
	for i, server := range servers {
		if uuid, ok := c.UUIDs.UUIDs[server.Name]; ok {
			servers[i].UUID = uuid
		}
	}
	p.Chain.Servers = servers
	return nil
}
