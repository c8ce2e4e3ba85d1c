package journal

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	jsonv2 "encoding/json/v2"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Command is one entry of the Raft log: one change of State. Exactly one pointer is set. The fields are a wire format: append, never
// rename.
type Command struct {
	// At is the time by the proposing leader's clock. Only the end of a pause and the hold-down time between failovers depend on it.
	At    time.Time `json:"at"`
	Actor string    `json:"actor"`
	// Via is the tool that an operator used: panel, cli or api. It is empty when failoverd acts by itself.
	Via string `json:"via,omitempty"`
	// IssuedBy names who issued the actor's panel session, if that is somebody else.
	IssuedBy string `json:"issuedBy,omitempty"`
	// Format is the Format of the proposing leader's program.
	Format int `json:"format,omitempty"`
	// KeepsLonger is true if the command must not end a pause, a maintenance, a brake or an acknowledgement earlier than was asked before.
	// Releases up to 0.8.0 never set it, so their commands replay as they ran.
	KeepsLonger bool `json:"keepsLonger,omitempty"`

	Inventory     *SetInventory      `json:"inventory,omitempty"`
	Mode          *SetMode           `json:"mode,omitempty"`
	Pause         *SetPause          `json:"pause,omitempty"`
	Accept        *promote.Plan      `json:"accept,omitempty"` // starts a plan, such as a failover
	Done          *StepDone          `json:"done,omitempty"`
	Abort         *EndPlan           `json:"abort,omitempty"`
	Supersede     *EndPlan           `json:"supersede,omitempty"` // ends a promotion whose new master may be writable
	HighWater     *RaiseHighWater    `json:"highWater,omitempty"`
	Publish       *Head              `json:"publish,omitempty"` // stores a new config for web servers
	UUIDs         *SetUUIDs          `json:"uuids,omitempty"`
	Events        *SetDisabledEvents `json:"events,omitempty"`
	Brake         *Brake             `json:"brake,omitempty"`
	Skipped       *SkippedRecovery   `json:"skipped,omitempty"`
	BackupEvent   *Copies            `json:"copies,omitempty"`
	Stale         *SetStaleReplicas  `json:"stale,omitempty"`
	SessionChange *SessionChange     `json:"visit,omitempty"`
	Revoke        *Revocation        `json:"revoke,omitempty"`
	Refusal       *Refusal           `json:"refusal,omitempty"` // records a refused use of a revoked certificate
	TokenChange   *TokenChange       `json:"token,omitempty"`
	Hooked        *HooksDone         `json:"hooked,omitempty"`
	News          *IncidentChange    `json:"news,omitempty"`
	Moved         *Moved             `json:"moved,omitempty"` // records how fast web servers switched masters
	Schedule      *Schedule          `json:"schedule,omitempty"`
	Roll          *SetRollingRestart `json:"roll,omitempty"`
	Found         *SetFindings       `json:"found,omitempty"`
	Verified      *SetVerification   `json:"verified,omitempty"`
	Encryption    *SetEncryption     `json:"encryption,omitempty"`
	KeptIdentity  *KeptIdentity      `json:"keptIdentity,omitempty"`
	Identities    *AddIdentities     `json:"identities,omitempty"`
	Host          *HostRecord        `json:"host,omitempty"`
	Certified     *SetCertified      `json:"certified,omitempty"`
	Passwords     *PasswordChange    `json:"passwords,omitempty"`
	Receiver      *ReceiverChange    `json:"receiver,omitempty"`
	Acknowledge   *Acknowledge       `json:"acknowledge,omitempty"`

	EndAcknowledged *EndAcknowledged `json:"endAcknowledged,omitempty"`
	Peer            *SetPeer         `json:"peer,omitempty"`
	PeerFound       *SetPeerFindings `json:"peerFound,omitempty"`

	VerifyCheckpoint *VerifyCheckpoint `json:"verifyCheckpoint,omitempty"`
	Amended          *SetVerification  `json:"amended,omitempty"` // stores the comparison of a part
	Upgrade          *struct{}         `json:"upgrade,omitempty"` // only brings Format
	Relaxed          *SetRelaxed       `json:"relaxed,omitempty"`
	LogReaders       *SetLogReaders    `json:"logReaders,omitempty"`
	Settings         *SetSettings      `json:"settings,omitempty"`
	MasterStop       *SetMasterStop    `json:"masterStop,omitempty"`
	GivenUp          *SetGivenUp       `json:"givenUp,omitempty"`
}

// SetInventory is the command that adds or updates the products in Chains, and deletes those in Remove.
type SetInventory struct {
	Chains []topology.Chain `json:"chains"`
	Remove []string         `json:"remove,omitempty"`
}

// SetMode changes a product's mode: observe or auto.
type SetMode struct {
	Product string        `json:"product"`
	Mode    topology.Mode `json:"mode"`
	// Leaves is true if a host's leave sets the mode.
	Leaves bool `json:"leaves,omitempty"`
}

// StepDone is the command that records a finished step of the plan in progress, such as a failover.
type StepDone struct {
	Product string       `json:"product"`
	Plan    uint64       `json:"plan"`
	Index   int          `json:"index"`             // the position of the step
	Undoing bool         `json:"undoing,omitempty"` // true for a step that rolls the plan back
	Note    promote.Note `json:"note"`              // the step's result
}

// EndPlan is the command that ends the plan in progress before its last step. The plan is aborted or, if its new master may be writable,
// superseded: the promotion counts as done.
type EndPlan struct {
	Product string `json:"product"`
	Plan    uint64 `json:"plan"`
	Why     string `json:"why"`
	// Outright is true if the plan ends at once, skipping any remaining undo steps. The failover rules then repair what it left behind.
	Outright bool `json:"outright,omitempty"`
	// GivesWay is true if the plan did not fail, but is displaced by other work. Leaders of the first release do not set it; they begin Why
	// with promote.GivesWay.
	GivesWay bool `json:"givesWay,omitempty"`
}

// RaiseHighWater is the command that raises a chain's high-water mark: the GTIDs that its master is known to have committed.
type RaiseHighWater struct {
	Product string      `json:"product"`
	Epoch   uint64      `json:"epoch"`
	Set     gtidset.Set `json:"set"`
	// More has the high-water marks of other chains, batched into this command.
	More []RaiseHighWater `json:"more,omitempty"`
}

// SetUUIDs is the command that stores the server_uuid of a product's servers, by server name.
type SetUUIDs struct {
	Product string            `json:"product"`
	UUIDs   map[string]string `json:"uuids"`
}

// SetDisabledEvents is the command that stores which MySQL scheduled events an operator has disabled at the master.
type SetDisabledEvents struct {
	Product  string   `json:"product"`
	Epoch    uint64   `json:"epoch"`
	Disabled []string `json:"disabled"`
}

// SetStaleReplicas is the command that stores which replicas must get no reads.
type SetStaleReplicas struct {
	Product string   `json:"product"`
	Servers []string `json:"servers"`
	Locked  []string `json:"locked,omitempty"` // see topology.Chain
}

// ErrStale means that a command refers to a plan or epoch that is no longer current, because another command came first. Nothing changed.
var ErrStale = errors.New("out of date")

// Encode serializes the command for the Raft log.
func (c Command) Encode() []byte {
	data, err := json.Marshal(c)
	if err != nil {
		panic(err) // plain data always encodes
	}
	return data
}

// Apply changes the state by one command from the log at the given index. The
// result depends on nothing else. A returned error means that nothing changed, but for the format.
func (s *State) Apply(index uint64, data []byte) error {
	c, err := Parse(index, data)
	if err != nil {
		return err
	}
	return s.ApplyCommand(index, c)
}

// Parse decodes the data of the Raft log entry with the given index.
func Parse(index uint64, data []byte) (Command, error) {
	// No other entry is applied while a config of a megabyte is read. This decoder is faster, and takes nothing else.
	var config struct {
		At      time.Time `json:"at"`
		Actor   string    `json:"actor"`
		Format  int       `json:"format"`
		Publish *Head     `json:"publish"`
	}
	if jsonv2.Unmarshal(data, &config, jsonv2.RejectUnknownMembers(true)) == nil {
		return Command{At: config.At, Actor: config.Actor, Format: config.Format, Publish: config.Publish}, checkFormat(config.Format)
	}
	var c Command
	if err := json.Unmarshal(data, &c); err != nil {
		return c, cmp.Or(checkFormat(c.Format), fmt.Errorf("journal entry %d is not a command: %w", index, err))
	}
	return c, checkFormat(c.Format)
}

// ProductName returns the product that the command affects, or "" if it may affect several.
func (c Command) ProductName() string {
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
	case c.BackupEvent != nil:
		return c.BackupEvent.Product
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
	case c.Amended != nil:
		return c.Amended.Product
	case c.VerifyCheckpoint != nil:
		return c.VerifyCheckpoint.Product
	case c.Encryption != nil:
		return c.Encryption.Product
	case c.Peer != nil:
		return c.Peer.Product
	case c.PeerFound != nil:
		return c.PeerFound.Product
	case c.Relaxed != nil:
		return c.Relaxed.Product
	case c.LogReaders != nil:
		return c.LogReaders.Product
	case c.Settings != nil:
		return c.Settings.Product
	case c.MasterStop != nil:
		return c.MasterStop.Product
	case c.GivenUp != nil:
		return c.GivenUp.Product
	}
	return ""
}

// IsBookkeeping reports whether the command only records information, and implies no change at any MySQL server since the previous
// command.
func (c Command) IsBookkeeping() bool {
	return c.HighWater != nil || c.Publish != nil || c.UUIDs != nil || c.Events != nil || c.Skipped != nil || c.BackupEvent != nil ||
		c.KeptIdentity != nil || c.Identities != nil ||
		c.Revoke != nil || c.Refusal != nil || c.Host != nil || c.Passwords != nil || c.Acknowledge != nil || c.EndAcknowledged != nil ||
		c.Stale != nil || c.SessionChange != nil || c.Hooked != nil || c.News != nil || c.Moved != nil || c.Schedule != nil ||
		c.Certified != nil || c.Receiver != nil || c.PeerFound != nil || c.VerifyCheckpoint != nil || c.Upgrade != nil || c.LogReaders != nil ||
		c.Roll != nil || c.TokenChange != nil || c.Found != nil || c.Verified != nil || c.Encryption != nil || c.Relaxed != nil ||
		c.Amended != nil || c.Settings != nil || c.MasterStop != nil || c.GivenUp != nil
}

// ApplyCommand changes the state by one decoded command from the Raft log. An error means that nothing changed, but for the format.
func (s *State) ApplyCommand(index uint64, c Command) error {
	s.upgrade(index, c)
	if err := s.CheckShortening(c); err != nil {
		return err
	}
	if err := s.dispatch(index, c.upgraded()); err != nil {
		return err
	}
	if c.Inventory != nil || c.Peer != nil {
		s.prunePins()
	}
	s.setIssuedBy(index, c)
	s.upgradeInventory(index, c)
	return nil
}

// dispatch applies c, the command at this Raft log index, with the method for its kind.
func (s *State) dispatch(index uint64, c Command) error {
	switch {
	case c.Inventory != nil:
		return s.applyInventory(index, c)
	case c.Mode != nil:
		return s.applyToProduct(index, c, s.applyMode)
	case c.Pause != nil:
		return s.applyToProduct(index, c, s.applyPause)
	case c.Accept != nil:
		return s.applyToProduct(index, c, s.applyAccept)
	case c.Done != nil:
		return s.applyStepDone(index, c)
	case c.Abort != nil:
		return s.applyAbort(index, c)
	case c.Supersede != nil:
		return s.applySupersede(index, c)
	case c.HighWater != nil:
		return s.applyHighWater(*c.HighWater)
	case c.Publish != nil:
		return s.applyPublish(*c.Publish)
	case c.UUIDs != nil:
		return s.applyToProduct(index, c, s.applyUUIDs)
	case c.Events != nil:
		return s.applyToProduct(index, c, s.applyDisabledEvents)
	case c.Brake != nil:
		return s.applyBrake(index, c)
	case c.Skipped != nil:
		return s.applyToProduct(index, c, s.applySkipped)
	case c.BackupEvent != nil:
		return s.applyToProduct(index, c, s.applyBackupEvent)
	case c.Stale != nil:
		return s.applyToProduct(index, c, s.applyStaleReplicas)
	case c.SessionChange != nil:
		return s.applySessionChange(index, c)
	case c.Revoke != nil:
		return s.applyRevoke(index, c)
	case c.Refusal != nil:
		return s.applyRefusal(index, c)
	case c.TokenChange != nil:
		return s.applyTokenChange(index, c)
	case c.Host != nil:
		return s.applyHost(index, c)
	case c.Certified != nil:
		return s.applyCertified(index, c)
	case c.Passwords != nil:
		return s.applyPasswords(index, c)
	case c.Receiver != nil:
		return s.applyReceiver(index, c)
	case c.EndAcknowledged != nil:
		return s.applyEndAcknowledged(*c.EndAcknowledged)
	case c.Acknowledge != nil:
		return s.applyAcknowledge(index, c)
	case c.Hooked != nil:
		return s.applyToProduct(index, c, s.applyHooksDone)
	case c.News != nil:
		return s.applyIncidentChange(index, c)
	case c.MasterStop != nil:
		return s.applyToProduct(index, c, s.applyMasterStop)
	case c.GivenUp != nil:
		return s.applyToProduct(index, c, s.applyGivenUp)
	case c.Moved != nil:
		return s.applyToProduct(index, c, s.applyRollout)
	case c.Schedule != nil:
		return s.applyToProduct(index, c, s.applySchedule)
	case c.Roll != nil:
		return s.applyToProduct(index, c, s.applyRollingRestart)
	case c.Found != nil:
		return s.applyToProduct(index, c, s.applyFindings)
	case c.Verified != nil:
		return s.applyToProduct(index, c, s.applyVerification)
	case c.Amended != nil:
		return s.applyToProduct(index, c, s.applyAmendment)
	case c.VerifyCheckpoint != nil:
		return s.applyToProduct(index, c, s.applyVerifyCheckpoint)
	case c.Encryption != nil:
		return s.applyToProduct(index, c, s.applyEncryption)
	case c.KeptIdentity != nil:
		return s.applyKeptIdentity(*c.KeptIdentity)
	case c.Identities != nil:
		return s.applyIdentities(*c.Identities)
	case c.Peer != nil:
		return s.applyToProduct(index, c, s.applyPeer)
	case c.PeerFound != nil:
		return s.applyToProduct(index, c, s.applyPeerFindings)
	case c.Upgrade != nil:
		return nil
	case c.Relaxed != nil:
		return s.applyToProduct(index, c, s.applyRelaxed)
	case c.LogReaders != nil:
		return s.applyToProduct(index, c, s.applyLogReaders)
	case c.Settings != nil:
		return s.applyToProduct(index, c, s.applySettings)
	}
	return fmt.Errorf("journal entry %d is of a kind that this version of failoverd does not know: upgrade this watcher", index)
}

// applyToProduct looks up the command's product and calls apply with it. It fails if there is no such product.
func (s *State) applyToProduct(index uint64, c Command, apply func(*Product, uint64, Command) error) error {
	p, err := s.product(c.ProductName())
	if err != nil {
		return err
	}
	return apply(p, index, c)
}

// product returns the named product, or an error if there is none.
func (s *State) product(name string) (*Product, error) {
	p, ok := s.Products[name]
	if !ok {
		return nil, fmt.Errorf("there is no product %q: \"failoverd status\" lists the products", name)
	}
	return p, nil
}

// applyMode sets whether failoverd only observes the product or acts on it, and records a change in the history. index is c's log index.
func (s *State) applyMode(p *Product, index uint64, c Command) error {
	if c.Mode.Mode != topology.Observe && c.Mode.Mode != topology.Auto {
		return fmt.Errorf("mode %q is not observe or auto", c.Mode.Mode)
	}
	if p.Chain.Mode == c.Mode.Mode {
		return nil
	}
	p.WasAuto = p.WasAuto || p.Chain.Mode == topology.Auto
	p.Chain.Mode, p.Left = c.Mode.Mode, c.Mode.Leaves
	s.appendHistory(Entry{ID: index, At: c.At, Product: c.Mode.Product, What: modeSet + string(c.Mode.Mode), Actor: c.Actor, Via: c.Via,
		Epoch: p.Chain.Epoch})
	return nil
}

// applyHighWater raises the high-water mark of each chain in h whose epoch is current. It fails only if no mark is raised.
func (s *State) applyHighWater(h RaiseHighWater) error {
	err := s.raiseHighWater(h)
	for _, more := range h.More {
		if s.raiseHighWater(more) == nil {
			err = nil
		}
	}
	return err
}

// raiseHighWater adds h.Set to the GTIDs that one chain's master is known to have committed.
func (s *State) raiseHighWater(h RaiseHighWater) error {
	p, err := s.product(h.Product)
	if err != nil {
		return err
	}
	if p.Chain.Epoch != h.Epoch || p.Chain.Standby() {
		return fmt.Errorf("high-water mark of epoch %d, the chain is at %d: %w", h.Epoch, p.Chain.Epoch, ErrStale)
	}
	p.Chain.HighWater = p.Chain.HighWater.Union(h.Set)
	return nil
}

// applyPublish stores h as the newest signed config for web servers.
func (s *State) applyPublish(h Head) error {
	if h.Version <= s.Head.Version {
		return fmt.Errorf("document version %d is not above %d: %w", h.Version, s.Head.Version, ErrStale)
	}
	s.Head = h
	return nil
}

// applyDisabledEvents stores which MySQL scheduled events an operator has disabled. It returns ErrStale during a plan or for an old epoch.
func (s *State) applyDisabledEvents(p *Product, _ uint64, c Command) error {
	e := c.Events
	if p.Chain.Epoch != e.Epoch || p.Open != nil {
		return fmt.Errorf("events of epoch %d, the chain is at %d or on its way to the next: %w", e.Epoch, p.Chain.Epoch, ErrStale)
	}
	p.Chain.DisabledEvents = e.Disabled
	return nil
}

// applyStaleReplicas stores which replicas must get no reads.
func (s *State) applyStaleReplicas(p *Product, _ uint64, c Command) error {
	p.Chain.Stale, p.Chain.Locked = c.Stale.Servers, c.Stale.Locked
	return nil
}

// applyUUIDs stores the server_uuid of the product's servers.
func (s *State) applyUUIDs(p *Product, _ uint64, c Command) error {
	servers := append([]topology.Server(nil), p.Chain.Servers...)
	for i, server := range servers {
		if uuid, ok := c.UUIDs.UUIDs[server.Name]; ok {
			servers[i].UUID = uuid
		}
	}
	p.Chain.Servers = servers
	return nil
}
