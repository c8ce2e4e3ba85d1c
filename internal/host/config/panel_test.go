package config

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOIDCSettingsAreValidated(t *testing.T) {
	good := func() OIDC {
		return OIDC{Issuer: "https://login.example.com", ClientID: "failoverd", ClientSecret: Secret{Env: "X"},
			Grants: []Grant{{Value: "dba", Role: "admin"}}}
	}
	o := good()
	_, err := o.check()
	require.NoError(t, err)
	assert.Equal(t, "Log in with login.example.com", o.Label)
	assert.Equal(t, "groups", o.Claim)
	for place, change := range map[string]func(*OIDC){
		".issuer":         func(o *OIDC) { o.Issuer = "http://login.example.com" },
		".clientID":       func(o *OIDC) { o.ClientID = "" },
		".clientSecret":   func(o *OIDC) { o.ClientSecret = Secret{} },
		".grants":         func(o *OIDC) { o.Grants = nil },
		".grants[0]":      func(o *OIDC) { o.Grants[0].Value = "" },
		".grants[0].role": func(o *OIDC) { o.Grants[0].Role = "root" },
		".session":        func(o *OIDC) { o.Session = -1 },
	} {
		o := good()
		change(&o)
		at, err := o.check()
		require.Error(t, err, place)
		assert.Equal(t, place, at)
	}
	missing := OIDC{ClientID: "failoverd"}
	at, err := missing.check()
	require.Error(t, err)
	assert.Equal(t, ".issuer", at)
	none := OIDC{}
	_, err = none.check()
	require.NoError(t, err)
}
