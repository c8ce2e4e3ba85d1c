package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"
)

// Panel configures single sign-on for the control panel, in addition to login links and certificates.
type Panel struct {
	OIDC OIDC `yaml:"oidc"`
}

// OIDC configures login through an OpenID Connect provider. It is off if Issuer is empty.
type OIDC struct {
	Issuer       string   `yaml:"issuer"` // https://…
	ClientID     string   `yaml:"clientID"`
	ClientSecret Secret   `yaml:"clientSecret"`
	Label        string   `yaml:"label"`  // the text of the login button
	Scopes       []string `yaml:"scopes"` // asked for in addition to openid, profile and email
	// Claim is the token claim whose values are matched against Grants.
	Claim string `yaml:"claim"`
	// Session is how long a login session lasts.
	Session time.Duration `yaml:"session"`
	Grants  []Grant       `yaml:"grants"`
}

// Grant gives a panel role to users whose OIDC claim has this value.
type Grant struct {
	Value string `yaml:"value"`
	Role  string `yaml:"role"` // viewer, operator or admin
	// Products limits the role to these products. Empty means all.
	Products []string `yaml:"products"`
}

// panelRoles are the control panel roles that a login can be given. The list is the same as journal.Roles.
var panelRoles = []string{"viewer", "operator", "admin"}

// check validates the OpenID Connect settings. place is the YAML path of the first invalid value, relative to these settings.
func (o *OIDC) check() (place string, err error) {
	if o.Issuer == "" {
		if o.ClientID != "" || len(o.Grants) > 0 {
			return ".issuer", errors.New("missing: the https:// address of the login service")
		}
		return "", nil
	}
	issuer, err := url.Parse(o.Issuer)
	if err != nil || issuer.Host == "" || (issuer.Scheme != "https" && issuer.Hostname() != "127.0.0.1" && issuer.Hostname() != "localhost") {
		return ".issuer", fmt.Errorf("%q is not an https:// address", o.Issuer)
	}
	if o.ClientID == "" {
		return ".clientID", errors.New("missing: the name of failoverd at the login service")
	}
	if err := o.ClientSecret.Check(true); err != nil {
		return ".clientSecret", err
	}
	if len(o.Grants) == 0 {
		return ".grants", errors.New("missing: without a grant nobody may do anything")
	}
	for i, g := range o.Grants {
		at := fmt.Sprintf(".grants[%d]", i)
		switch {
		case g.Value == "":
			return at, errors.New("a grant needs the value of the claim that it is for")
		case !slices.Contains(panelRoles, g.Role):
			return at + ".role", fmt.Errorf("%q is not viewer, operator or admin", g.Role)
		}
	}
	if o.Session < 0 {
		return ".session", fmt.Errorf("%s is negative", o.Session)
	}
	o.Label = cmp.Or(o.Label, "Log in with "+issuer.Hostname())
	o.Claim = cmp.Or(o.Claim, "groups")
	o.Session = cmp.Or(o.Session, 12*time.Hour)
	return "", nil
}
