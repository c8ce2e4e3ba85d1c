package api

import (
	"cmp"
	"context"
	"net/url"
	"strconv"
)

// ProductSettings are MySQL's variables at the servers of a product. Differences come first.
type ProductSettings struct {
	Variables []Setting `json:"variables"`
	// Unread has the reason for each server whose variables are not known, and Unguarded for each whose option files are not.
	Unread    map[string]string `json:"unread,omitempty"`
	Unguarded map[string]string `json:"unguarded,omitempty"`
}

// Setting is one variable at all servers that have it.
type Setting struct {
	Name string `json:"name"`
	// Wanted is its value in the inventory, if it has one.
	Wanted *string `json:"wanted,omitempty"`
	// Differs is true if the servers differ from each other, from Wanted or from their next start, and the variable is not a server's own.
	Differs bool        `json:"differs"`
	Servers []SettingAt `json:"servers"`
}

// SettingAt is one variable at one server.
type SettingAt struct {
	Server string `json:"server"`
	Now    Option `json:"now"`
	// Next is what the next start gives. It has no value if it is unknown, or a default that MySQL does not tell.
	Next Option `json:"next"`
	// Changes is true if Next is another value than Now.
	Changes bool `json:"changes"`
	// Overrides is the value in the host's own option files, if Next wins over it.
	Overrides *string `json:"overrides,omitempty"`
}

// Option is a value, and where it comes from.
type Option struct {
	Value string `json:"value"`
	From  Origin `json:"from"`
}

// Origin says where a value comes from. The origins are a wire format: append, never rename.
type Origin string

// The origins. FromMyCnf stands for all of the host's own option files, and for mysqld's command line.
const (
	FromDefault   Origin = "default"
	FromMyCnf     Origin = "my.cnf"
	FromCopy      Origin = "copy"
	FromFailoverd Origin = "failoverd"
	FromInventory Origin = "inventory"
	FromPersist   Origin = "SET PERSIST"
	FromGlobal    Origin = "SET GLOBAL"
	FromUnknown   Origin = "unknown"
)

// The names of the option files behind FromCopy and FromFailoverd. mysqld reads them in this order, after the host's own.
const CopiedFile, FailoverdFile = "zz-failoverd-copied.cnf", "zz-failoverd.cnf"

// SettingText returns a value for people: a size has a unit, as in my.cnf.
func SettingText(value string) string {
	n, _ := strconv.ParseUint(value, 10, 50)
	switch {
	case n > 0 && n%(1<<30) == 0:
		return strconv.FormatUint(n>>30, 10) + "G"
	case n > 0 && n%(1<<20) == 0:
		return strconv.FormatUint(n>>20, 10) + "M"
	}
	return cmp.Or(value, `""`)
}

// NextText says for people what the next start gives, and which line of my.cnf that overrides.
func (s SettingAt) NextText() string {
	text := "the same"
	switch {
	case s.Next.From == FromUnknown, s.Changes && s.Next.From == FromDefault:
		text = string(s.Next.From)
	case s.Changes:
		text = SettingText(s.Next.Value) + " (" + string(s.Next.From) + ")"
	}
	if s.Overrides != nil {
		text += "; overrides " + SettingText(*s.Overrides) + " of my.cnf"
	}
	return text
}

// SettingsRequest asks to change variables at all servers. Names and values are as in my.cnf.
type SettingsRequest struct {
	Set map[string]string `json:"set,omitempty"`
	// Reset names variables to hand back to my.cnf.
	Reset  []string `json:"reset,omitempty"`
	Reason string   `json:"reason,omitempty"`
	DryRun bool     `json:"dryRun,omitempty"`
	// Restart allows a rolling restart. Without it, a request that needs one is refused. AcceptDifferences is that of a RollingRequest.
	Restart           bool `json:"restart,omitempty"`
	AcceptDifferences bool `json:"acceptDifferences,omitempty"`
}

// SettingsReply says what a SettingsRequest has changed, or would change.
type SettingsReply struct {
	// Changes are in the order in which they are made.
	Changes []SettingChange `json:"changes"`
	Notes   []string        `json:"notes,omitempty"`
	// Failures are the changes that servers have refused after all.
	Failures []string `json:"failures,omitempty"`
	// Rolling is the rolling restart, if one is needed. In a dry run it is Joined if the change must wait for the end of that one.
	Rolling *RollingReply `json:"rolling,omitempty"`
}

// SettingChange is the change of one variable at one server.
type SettingChange struct {
	Name   string `json:"name"`
	Server string `json:"server"`
	Old    string `json:"old"`
	New    Option `json:"new"`
	// Restart is true if the server needs one for it.
	Restart bool `json:"restart"`
}

// OptionsPoll is the long poll by which a guard waits until the leader wants to know its host's option files.
type OptionsPoll struct {
	UUID string `json:"uuid"`
	// Answers is the OptionsQuestion.ID for which Files were read, or 0.
	Answers int         `json:"answers,omitempty"`
	Files   OptionFiles `json:"files,omitzero"`
}

// OptionFiles is what the option files of a host set, by variable. It holds no secret.
type OptionFiles struct {
	// Next has the values of the next start, and Own those of the host's own files. They are as mysqld reads them.
	Next map[string]Option `json:"next,omitempty"`
	Own  map[string]string `json:"own,omitempty"`
	// KeepsExpiry is true if the next start purges binary logs by a persisted expiry, whatever MySQL's version is.
	KeepsExpiry bool `json:"keepsExpiry,omitempty"`
	// Memory is the host's, in bytes.
	Memory int64 `json:"memory,omitempty"`
	// Error says why the files are not known.
	Error string `json:"error,omitempty"`
}

// OptionsQuestion answers an OptionsPoll. Unless ID is 0, the guard takes HandBack out of the copied settings, and reads the files.
type OptionsQuestion struct {
	ID       int      `json:"id,omitempty"`
	HandBack []string `json:"handBack,omitempty"`
}

// OptionsPath is the route of an OptionsPoll.
const OptionsPath = "/v1/guard/options"

// Settings returns the named variables, or without names all that are not MySQL's default.
func (c *Client) Settings(ctx context.Context, product string, names ...string) (ProductSettings, error) {
	return get[ProductSettings](ctx, c, productPath(product, "settings"), url.Values{"name": names})
}

// ChangeSettings changes variables at all servers of a product.
func (c *Client) ChangeSettings(ctx context.Context, product string, ask SettingsRequest) (SettingsReply, error) {
	return call[SettingsReply](ctx, c, productPath(product, "settings"), ask, !ask.DryRun)
}

// PollOptions sends the poll of a guard.
func (c *Client) PollOptions(ctx context.Context, poll OptionsPoll) (OptionsQuestion, error) {
	return call[OptionsQuestion](ctx, c, OptionsPath, poll, false)
}
