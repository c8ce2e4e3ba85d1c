package login_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
)

// company is the login service of a company. Whoever asks it is logged in there.
type company struct {
	*httptest.Server
	claims map[string]any
	// info is the answer of UserInfo, and claim what the panel's grants are about.
	info  map[string]any
	claim string
	// nonce is what the token says, as asked for unless a test changes it.
	nonce, asked string
}

func newCompany(t *testing.T) *company {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "k"}}, nil)
	require.NoError(t, err)
	c := &company{claim: "groups", claims: map[string]any{"email": "ada@example.com", "groups": []string{"dev", "dba"}}}
	mux := http.NewServeMux()
	answer := func(w http.ResponseWriter, body any) {
		w.Header().Set("Content-Type", "application/json")
		assert.NoError(t, json.NewEncoder(w).Encode(body))
	}
	mux.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, map[string]any{"issuer": c.URL, "authorization_endpoint": c.URL + "/authorize", "token_endpoint": c.URL + "/token",
			"userinfo_endpoint":                     c.URL + "/userinfo",
			"jwks_uri":                              c.URL + "/keys",
			"id_token_signing_alg_values_supported": []string{"ES256"}})
	})
	mux.HandleFunc("GET /userinfo", func(w http.ResponseWriter, _ *http.Request) { answer(w, c.info) })
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: "k", Algorithm: "ES256", Use: "sig"}}})
	})
	mux.HandleFunc("GET /authorize", func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		c.asked = q.Get("nonce")
		http.Redirect(w, r, q.Get("redirect_uri")+"?code=c&state="+q.Get("state"), http.StatusFound)
	})
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		assert.NotEmpty(t, r.PostFormValue("code_verifier"))
		claims := map[string]any{"nonce": c.asked}
		if c.nonce != "" {
			claims["nonce"] = c.nonce
		}
		token, err := jwt.Signed(signer).Claims(jwt.Claims{Issuer: c.URL, Subject: "u1", Audience: jwt.Audience{"failoverd"},
			Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}).
			Claims(c.claims).Claims(claims).Serialize()
		assert.NoError(t, err)
		answer(w, map[string]any{"access_token": "x", "token_type": "Bearer", "id_token": token})
	})
	c.Server = httptest.NewServer(mux)
	t.Cleanup(c.Close)
	return c
}

// throughCompany is a panel to which people come over the login service.
func throughCompany(t *testing.T, c *company) (*login.LocalSessions, browser) {
	t.Helper()
	sessions, _ := login.NewLocalSessions(journal.Session{}, login.Forever)
	provider := &login.Provider{Issuer: c.URL, Label: "Example login", ClientID: "failoverd", ClientSecret: "s", Claim: c.claim,
		For:    time.Hour,
		Grants: []login.Grant{{Value: "dba", Role: journal.Operator, Products: []string{"shop"}}, {Value: "dev", Role: journal.Viewer}}}
	pages := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p := login.PersonOf(r.Context())
		_, _ = w.Write([]byte(p.Name + " " + string(p.Role)))
	})
	server := httptest.NewServer(login.New(pages, login.Options{Sessions: sessions.Sessions, Watchers: sessions, Provider: provider}))
	t.Cleanup(server.Close)
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	return sessions, browser{&http.Client{Jar: jar}, t, server.URL}
}

func TestOIDCLoginOpensASession(t *testing.T) {
	sessions, ada := throughCompany(t, newCompany(t))
	_, text := ada.get("/")
	assert.Contains(t, text, "Example login")
	status, text := ada.get("/login/provider")
	assert.Equal(t, http.StatusOK, status)
	assert.Equal(t, "ada@example.com operator", text)
	assert.Equal(t, []string{"shop"}, sessions.Sessions()[0].Products)
}

func TestOIDCLoginIsRefusedIfNoClaimGrantsARole(t *testing.T) {
	for name, change := range map[string]func(*company){
		"no group":              func(c *company) { delete(c.claims, "groups") },
		"another group":         func(c *company) { c.claims["groups"] = "sales" },
		"another login's token": func(c *company) { c.nonce = "x" },
	} {
		c := newCompany(t)
		change(c)
		sessions, eve := throughCompany(t, c)
		status, _ := eve.get("/login/provider")
		assert.Equal(t, http.StatusForbidden, status, name)
		assert.Empty(t, sessions.Sessions(), name)
	}
	sessions, eve := throughCompany(t, newCompany(t))
	status, _ := eve.get("/login/provider/return?code=c&state=x")
	assert.Equal(t, http.StatusForbidden, status, "a link to the end of a login that this browser did not begin")
	assert.Empty(t, sessions.Sessions())
}

func TestOIDCLoginReportsAnUnreachableProvider(t *testing.T) {
	c := newCompany(t)
	_, ada := throughCompany(t, c)
	c.Close()
	status, text := ada.get("/login/provider")
	assert.Equal(t, http.StatusBadGateway, status)
	assert.Contains(t, text, "A link works without it")
}

func TestOIDCLoginReadsTheClaimsOfEachProvider(t *testing.T) {
	type m = map[string]any
	const welcome = "u1 operator"
	for name, c := range map[string]struct {
		claim       string
		token, info m
		want        string
	}{
		"groups only at UserInfo":    {"groups", m{}, m{"sub": "u1", "groups": []string{"dba"}}, welcome},
		"UserInfo of another person": {"groups", m{}, m{"sub": "u2", "groups": []string{"dba"}}, "sent no claim"},
		"too many groups": {"groups", m{"_claim_names": m{"groups": "src1"}, "_claim_sources": m{"src1": m{"endpoint": "x"}}},
			m{"sub": "u1"}, "too many values"},
		"nested roles":                {"realm_access.roles", m{"realm_access": m{"roles": []string{"dba"}}}, nil, welcome},
		"a name with dots":            {"https://example.com/roles", m{"https://example.com/roles": "dba"}, nil, welcome},
		"a group's path":              {"groups", m{"groups": []string{"/dba"}}, nil, "no value of your claim"},
		"a verified address":          {"email", m{"email": "dba", "email_verified": true}, nil, "dba operator"},
		"verified, as a text":         {"email", m{"email": "dba", "email_verified": "true"}, nil, "dba operator"},
		"unverified at UserInfo":      {"email", m{"email": "dba"}, m{"sub": "u1", "email": "dba", "email_verified": false}, "has not verified"},
		"an unverified address":       {"email", m{"email": "dba", "email_verified": false}, nil, "has not verified"},
		"nothing said of the address": {"email", m{"email": "dba"}, m{"sub": "u1"}, "dba operator"},
		"unverified, and so no name":  {"groups", m{"groups": "dba", "email": "ceo", "email_verified": false}, nil, welcome},
	} {
		company := newCompany(t)
		company.claim, company.claims, company.info = c.claim, c.token, c.info
		sessions, person := throughCompany(t, company)
		_, text := person.get("/login/provider")
		assert.Contains(t, text, c.want, name)
		assert.Equal(t, strings.HasSuffix(c.want, " operator"), len(sessions.Sessions()) == 1, name)
	}
}
