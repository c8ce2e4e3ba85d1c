package login

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
)

// claims holds the OpenID Connect claims about a user.
type claims map[string]any

// values returns the string values of a claim. A dotted name that is no claim itself selects a nested one, as in realm_access.roles.
func (c claims) values(name string) []string {
	switch claim := c[name].(type) {
	case string:
		return []string{claim}
	case []any:
		var values []string
		for _, value := range claim {
			if text, ok := value.(string); ok {
				values = append(values, text)
			}
		}
		return values
	}
	for key, value := range c {
		inner, nested := value.(map[string]any)
		if rest, within := strings.CutPrefix(name, key+"."); nested && within {
			if values := claims(inner).values(rest); len(values) > 0 {
				return values
			}
		}
	}
	return nil
}

// verified reads the claim name+"_verified", such as email_verified. yes is its value, and said is whether it is present. Some providers
// send the boolean as a string.
func (c claims) verified(name string) (yes, said bool) {
	value, said := c[name+"_verified"]
	return value == true || value == "true", said
}

// displayName returns the user's name for the history, or else subject. It skips an unverified address, which may be somebody else's.
func (c claims) displayName(subject string) string {
	for _, claim := range []string{"email", "preferred_username", "name"} {
		verified, said := c.verified(claim)
		if text, _ := c[claim].(string); text != "" && (verified || !said) {
			return text
		}
	}
	return subject
}

// accessDeniedError explains to the authenticated user name why access is denied. found describes the user's claims, only for the log.
type accessDeniedError struct{ name, why, found string }

func (n accessDeniedError) message() string { return n.name + " may not use this panel: " + n.why }

func (n accessDeniedError) Error() string { return n.message() + " " + n.found }

// newSession returns a session with the role of the first configured rule (Grant) that matches the user's claims, or an error if none
// matches. subject is the user's ID at the provider.
func (p *Provider) newSession(subject string, c claims, now time.Time) (journal.Session, error) {
	name, values := c.displayName(subject), c.values(p.Claim)
	verified, said := c.verified(p.Claim)
	refusal := accessDeniedError{name: name, found: fmt.Sprintf("The claims are %q; %s is %q.", slices.Sorted(maps.Keys(c)), p.Claim,
		values[:min(len(values), 50)])}
	switch {
	case len(values) == 0 && len(c.values("_claim_names."+p.Claim)) > 0:
		refusal.why = fmt.Sprintf("the login service left the claim %q out, because it has too many values. Have it send only the "+
			"groups of this application, or use its roles (panel.oidc.claim).", p.Claim)
	case len(values) == 0:
		refusal.why = fmt.Sprintf("the login service sent no claim %q. It may need a scope (panel.oidc.scopes), or a setting there.", p.Claim)
	case said && !verified:
		refusal.why = fmt.Sprintf("the login service has not verified your %s (%[1]s_verified).", p.Claim)
	default:
		for _, g := range p.Grants {
			if slices.Contains(values, g.Value) {
				return journal.Session{Name: name, Role: g.Role, Products: g.Products, Way: "oidc", Until: now.Add(p.For)}, nil
			}
		}
		refusal.why = fmt.Sprintf("no value of your claim %q has a role in it. The watchers' configuration says which do "+
			"(panel.oidc.grants), and their log has your values.", p.Claim)
	}
	return journal.Session{}, refusal
}
