package topology

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"time"
)

// ValidationError describes the first mistake in the inventory of a chain, and where it is.
type ValidationError struct {
	// Server is the position in Chain.Servers of the server at fault, counted from 1. It is 0 if no server is at fault.
	Server int
	// Field is the policy field at fault, as the inventory spells it, or "".
	Field string
	// Why is a sentence for people.
	Why string
}

// Error returns the description of the mistake.
func (m *ValidationError) Error() string { return m.Why }

// serverError returns a ValidationError for the server at index i of Chain.Servers.
func serverError(i int, format string, values ...any) *ValidationError {
	return &ValidationError{Server: i + 1, Why: fmt.Sprintf(format, values...)}
}

// fieldError returns a ValidationError for a field of the policy.
func fieldError(field, format string, values ...any) *ValidationError {
	return &ValidationError{Field: field, Why: field + " " + fmt.Sprintf(format, values...)}
}

// Validate names the first thing wrong with the chain's inventory. Its error is a *ValidationError.
func (c Chain) Validate() error {
	if !IsName(c.Product) {
		return &ValidationError{Why: fmt.Sprintf("product %q: a product needs a name of letters, digits, dots, dashes and underscores",
			c.Product)}
	}
	wrong := c.validateServers()
	if wrong == nil {
		wrong = c.Policy.validateFields()
	}
	if wrong == nil {
		return nil
	}
	wrong.Why = fmt.Sprintf("product %s: %s", c.Product, wrong.Why)
	return wrong
}

// validateServers returns the first mistake in the chain's servers, or in how the policy fits them, or nil.
func (c Chain) validateServers() *ValidationError {
	seats, names, addrs := map[Seat]int{}, map[string]bool{}, map[string]string{}
	for i, s := range c.Servers {
		switch {
		case s.Name == "":
			return serverError(i, "server %d has no name", i+1)
		case !IsName(s.Name):
			return serverError(i, "server name %q has other characters than letters, digits, dots, dashes and underscores", s.Name)
		case s.Zone != "" && !IsName(s.Zone):
			return serverError(i, "server %s: zone %q has other characters than letters, digits, dots, dashes and underscores", s.Name, s.Zone)
		case names[s.Name]:
			return serverError(i, "two servers are named %s", s.Name)
		case s.Host == "":
			return serverError(i, "server %s has no host", s.Name)
		case !isHost(s.Host):
			return serverError(i, "server %s: host %q is neither a host name nor an address", s.Name, s.Host)
		case s.Port < 1 || s.Port > 65535:
			return serverError(i, "server %s: port %d is not between 1 and 65535", s.Name, s.Port)
		case addrs[s.Addr()] != "":
			return serverError(i, "servers %s and %s have the same address %s", addrs[s.Addr()], s.Name, s.Addr())
		case s.Promote != "" && s.Promote != PromotePrefer && s.Promote != PromoteNeutral && s.Promote != PromoteNever:
			return serverError(i, "server %s: promote %q is not prefer, neutral or never", s.Name, s.Promote)
		case !s.validDelay():
			return serverError(i, "server %s: delay %s is not a whole number of seconds between 1s and 34 years", s.Name, s.Delay)
		case s.Seat != Master && s.Seat != Candidate && s.Seat != Slave && s.Seat != Dump:
			return serverError(i, "server %s: seat %q is not master, candidate, slave or dump", s.Name, s.Seat)
		}
		names[s.Name], addrs[s.Addr()] = true, s.Name
		seats[s.Seat]++
	}
	switch {
	case seats[Master] != 1:
		return &ValidationError{Why: fmt.Sprintf("has %d masters, needs exactly one", seats[Master])}
	case seats[Candidate] != 1:
		return &ValidationError{Why: fmt.Sprintf("has %d candidates, needs exactly one", seats[Candidate])}
	case seats[Dump] > 1:
		return &ValidationError{Why: fmt.Sprintf("has %d dump slaves, at most one", seats[Dump])}
	}
	if c.Policy.AloneAfter != 0 && len(c.Servers) != 2 {
		return fieldError("aloneAfter", "%s is for chains of two servers, this one has %d: others can acknowledge", c.Policy.AloneAfter,
			len(c.Servers))
	}
	if acking := c.countAckerSeats(c.Policy); c.Policy.Acks > acking {
		return fieldError("acks", "%d, but only %d servers are in the seats that acknowledge (ackers)", c.Policy.Acks, acking)
	}
	return nil
}

var namePattern = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,100}$`)

// IsName reports whether s can name a product, a server or a zone. It is narrow on purpose: names end up in the published file, in metrics
// and in commands, and what is valid here must be valid in all of them.
func IsName(s string) bool { return namePattern.MatchString(s) }

// CheckHost returns an error unless the inventory would take a server with this name, host and zone. The zone may be empty.
func CheckHost(name, host, zone string) error {
	switch {
	case !IsName(name):
		return fmt.Errorf("name %q: a name has 1 to 100 letters, digits, dots, dashes and underscores", name)
	case !isHost(host):
		return fmt.Errorf("address %q is neither a host name nor an IP address", host)
	case zone != "" && !IsName(zone):
		return fmt.Errorf("zone %q: a name has 1 to 100 letters, digits, dots, dashes and underscores", zone)
	}
	return nil
}

// isHost reports whether s is an IP address or a valid host name.
func isHost(s string) bool {
	if _, err := netip.ParseAddr(s); err == nil {
		return true
	}
	return IsName(s) && s[0] != '-' && s[0] != '.' && s[len(s)-1] != '-'
}

// validateFields returns the first invalid value of the policy, or nil.
func (p Policy) validateFields() *ValidationError {
	switch {
	case p.Durability != SemiSync && p.Durability != Async:
		return fieldError("durability", "%q is not semi-sync or async", p.Durability)
	case p.ProbeEvery < Duration(20*time.Millisecond):
		return fieldError("probeEvery", "%s is below 20ms", p.ProbeEvery)
	case p.DeadAfter < 2*p.ProbeEvery:
		return fieldError("deadAfter", "%s is below two probes (%s)", p.DeadAfter, 2*p.ProbeEvery)
	case p.LinkDeadAfter < Duration(time.Second):
		return fieldError("linkDeadAfter", "%s is below 1s, two heartbeats", p.LinkDeadAfter)
	case p.KillAfter != 0 && p.KillAfter < min(defaultKillAfter, p.DeadAfter):
		return fieldError("killAfter", "%s is below %s", p.KillAfter, defaultKillAfter)
	case p.VerifyEvery != 0 && p.VerifyEvery < Duration(time.Minute):
		return fieldError("verifyEvery", "%s is below 1m", p.VerifyEvery)
	case p.MaxApplyLag != 0 && p.MaxApplyLag < Duration(time.Second):
		return fieldError("maxApplyLag", "%s is below 1s, the time between two status probes", p.MaxApplyLag)
	case p.SyncRelayLog && p.Durability == Async:
		return fieldError("syncRelayLog", "is about ackers, and with durability async there are none")
	case p.HoldDown < 0:
		return fieldError("holdDown", "%s is negative", p.HoldDown)
	case p.MaxReaderLag != 0 && p.MaxReaderLag < maxProbeAge:
		return fieldError("maxReaderLag", "%s is less than %s, and lag is not measured so exactly", p.MaxReaderLag, maxProbeAge)
	case p.MaxLoss < 0:
		return fieldError("maxLoss", "%s is negative", p.MaxLoss)
	case p.AloneAfter != 0 && p.AloneAfter < Duration(time.Second):
		return fieldError("aloneAfter", "%s is below 1s", p.AloneAfter)
	case p.Acks < 0:
		return fieldError("acks", "%d is negative", p.Acks)
	case p.Rebuild != "" && p.Rebuild != RebuildAuto && p.Rebuild != RebuildAsk && p.Rebuild != RebuildNever:
		return fieldError("rebuild", "%q is not auto, ask or never", p.Rebuild)
	case p.WriteProbe != 0 && p.WriteProbe < Duration(100*time.Millisecond):
		return fieldError("writeProbe", "%s is below 100ms", p.WriteProbe)
	case p.WriteProbe > 0 && p.HangAfter < max(3*p.WriteProbe, Duration(2*time.Second)):
		return fieldError("hangAfter", "%s is below three write probes and 2s", p.HangAfter)
	}
	for i, seat := range p.Ackers {
		switch {
		case seat != Candidate && seat != Slave && seat != Dump:
			return fieldError("ackers", "has %q, which is not candidate, slave or dump", seat)
		case slices.Contains(p.Ackers[:i], seat):
			return fieldError("ackers", "names %s twice", seat)
		}
	}
	if len(p.Ackers) > 0 && !slices.Contains(p.Ackers, Candidate) {
		return fieldError("ackers", "leaves out the candidate, who is to be promoted")
	}
	return nil
}
