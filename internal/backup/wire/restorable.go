package wire

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// Restorable says to which moments a product can be restored, and whether its backups are encrypted.
type Restorable struct {
	Encryption EncryptedPart `json:"encryption"`
	// Windows are the latest time ranges for point-in-time restore, the oldest first. EarlierWindows counts the older ranges.
	Windows        []Window `json:"windows"`
	EarlierWindows int      `json:"earlierWindows,omitempty"`
	// Snapshots counts the undamaged snapshots outside the windows. Oldest and Newest are the times of the first and last undamaged snapshot.
	Snapshots int       `json:"snapshots"`
	Oldest    time.Time `json:"oldest,omitzero"`
	Newest    time.Time `json:"newest,omitzero"`
	// Keyless counts the snapshots that are left out because nobody is known to hold their key.
	Keyless int `json:"keyless,omitempty"`
	// Unknown describes what could not be examined. If it is set, more may be restorable than is listed.
	Unknown string `json:"unknown,omitempty"`
	// Behind is the reason why the backed-up replica lacks some of the master's data. Only a dump service sets it.
	Behind string `json:"behind,omitempty"`
	// Takes is the recovery time. It is nil if nothing can be restored.
	Takes *RecoveryTime `json:"takes,omitempty"`
	// SpacedFromMs is the configured interval of snapshots, if they take too long for it.
	SpacedFromMs int64 `json:"spacedFromMs,omitempty"`
	// Bases is true if physical bases are scheduled. NoBase is why the latest was not taken.
	Bases  bool   `json:"bases,omitempty"`
	NoBase string `json:"noBase,omitempty"`
	// EarlyBases is true if a base is also taken when it pays.
	EarlyBases bool `json:"earlyBases,omitempty"`
	// NoDrill is what the host lacks for the drills that it has by default.
	NoDrill string `json:"noDrill,omitempty"`
}

// RecoveryTime is how long it takes to bring a product back from its backups, on a host like that of the dump service.
type RecoveryTime struct {
	Ms int64 `json:"ms"`
	// Measured is true if the last drill has timed the restore. Otherwise it is an estimate.
	Measured bool `json:"measured"`
	Physical bool `json:"physical"` // the restore begins with a physical base
}

// Basis says where the figure comes from.
func (t RecoveryTime) Basis() string {
	from := "from a logical backup"
	if t.Physical {
		from = "from a physical backup"
	}
	if t.Measured {
		return from + ", by the last test restore"
	}
	return from + ", estimated"
}

// Window is a time range in which a product can be restored to any point in time.
type Window struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// EncryptedPart says which of the stored snapshots and segments are encrypted.
type EncryptedPart string

// The values of EncryptedPart.
const (
	EncryptionUnknown EncryptedPart = "unknown"
	Encrypted         EncryptedPart = "all"
	PartlyEncrypted   EncryptedPart = "some"
	NotEncrypted      EncryptedPart = "none"
)

// EncryptionText describes the state of encryption, such as "not encrypted". r may be nil.
func (r *Restorable) EncryptionText() string {
	switch {
	case r == nil:
	case r.Encryption == Encrypted:
		return "encrypted"
	case r.Encryption == PartlyEncrypted:
		return "only partly encrypted"
	case r.Encryption == NotEncrypted:
		return "not encrypted"
	}
	return "encryption unknown"
}

// RangeText describes the time ranges that can be restored. r may be nil.
func (r *Restorable) RangeText() string {
	if r == nil {
		return "the range of a restore is unknown"
	}
	const layout = "2006-01-02 15:04:05 MST"
	var periods, ways []string
	for _, w := range r.Windows {
		if from := w.From.Add(time.Second - 1).Truncate(time.Second); !from.After(w.To) { // both printed times can be restored
			w.From = from
		}
		periods = append(periods, "from "+w.From.UTC().Format(layout)+" to "+w.To.UTC().Format(layout))
	}
	if r.EarlierWindows > 0 {
		periods = append(periods, fmt.Sprintf("in earlier periods (%d)", r.EarlierWindows))
	}
	if len(periods) > 0 {
		ways = append(ways, "any moment "+strings.Join(periods, " and "))
	}
	switch oldest := r.Oldest.UTC().Format(layout); {
	case r.Snapshots == 0:
	case len(periods) > 0:
		ways = append(ways, fmt.Sprintf("single backups (%d), back to %s", r.Snapshots, oldest))
	default:
		ways = append(ways, fmt.Sprintf("single backups only (%d), from %s to %s", r.Snapshots, oldest, r.Newest.UTC().Format(layout)))
	}
	text := "a restore can reach " + strings.Join(ways, ", and ")
	if r.Keyless > 0 {
		text += fmt.Sprintf("; nobody is known to hold the key of the other backups (%d)", r.Keyless)
	}
	switch {
	case len(ways) == 0 && r.Keyless > 0:
		return "no backup can be restored, for nobody is known to hold the key"
	case len(ways) == 0 && r.Unknown != "":
		return "the range of a restore is unknown: " + r.Unknown
	case len(ways) == 0:
		return "no snapshot of the master's history can be restored"
	case r.Unknown != "":
		return text + "; the rest is unknown: " + r.Unknown
	}
	return text
}

// AddTo adds r to the URL query of a report.
func (r Restorable) AddTo(query url.Values) {
	text, _ := json.Marshal(r) // fails only for a year beyond 9999, and then the leader refuses the empty text
	query.Set("restorable", string(text))
}

// ParseRestorable reads the restorable time ranges from the URL query of a report. It returns nil if the query lacks the parameter.
func ParseRestorable(query url.Values) (*Restorable, error) {
	if !query.Has("restorable") {
		return nil, nil
	}
	var r Restorable
	if err := json.Unmarshal([]byte(query.Get("restorable")), &r); err != nil {
		return nil, fmt.Errorf("restorable: %w", err)
	}
	return &r, nil
}
