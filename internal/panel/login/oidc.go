package login

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

// Provider is an OpenID Connect provider, through which users log in with their company account.
type Provider struct {
	// Issuer is the provider's URL, and Label is the text of its login button.
	Issuer, Label          string
	ClientID, ClientSecret string
	// Scopes are asked for in addition to openid, profile and email.
	Scopes []string
	// Claim names the token's claim that Grants are matched against, such as groups or realm_access.roles.
	Claim  string
	Grants []Grant
	// For is how long a session lasts.
	For time.Duration

	mu    sync.Mutex
	found *oidc.Provider // the cached result of OIDC discovery
}

// Grant gives a role, for some products or all, to the users whose claim contains Value.
type Grant struct {
	Value    string
	Role     journal.Role
	Products []string
}

const (
	providerPath = "/login/provider"
	returnPath   = "/login/provider/return"
	// oidcLoginTimeout is how long a user may take to log in at the provider.
	oidcLoginTimeout = 10 * time.Minute
	// providerTimeout is how long the provider may take to answer.
	providerTimeout = 10 * time.Second
)

// discover runs OIDC discovery at the first login and caches the result. The provider may be down when the watcher starts.
func (p *Provider) discover(ctx context.Context) (*oidc.Provider, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.found == nil {
		found, err := oidc.NewProvider(ctx, p.Issuer)
		if err != nil {
			return nil, err
		}
		p.found = found
	}
	return p.found, nil
}

// oauthConfig returns the OAuth 2 settings for a login at the discovered provider found. The redirect URL uses r's host.
func (p *Provider) oauthConfig(r *http.Request, found *oidc.Provider) *oauth2.Config {
	scheme := "https://"
	if r.TLS == nil {
		scheme = "http://"
	}
	return &oauth2.Config{ClientID: p.ClientID, ClientSecret: p.ClientSecret, Endpoint: found.Endpoint(),
		RedirectURL: scheme + r.Host + returnPath,
		Scopes:      append([]string{oidc.ScopeOpenID, "profile", "email"}, p.Scopes...)}
}

// oidcCookieName returns the name of the cookie from which a pending OIDC login's state, nonce and PKCE verifier are derived.
func oidcCookieName(r *http.Request) string { return cookieName(r) + "-provider" }

// startOIDCLogin redirects the browser to the OpenID Connect provider.
func (h *handler) startOIDCLogin(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), providerTimeout)
	defer cancel()
	found, err := h.Provider.discover(ctx)
	if err != nil {
		h.refuseLogin(w, r, http.StatusBadGateway, "The login service of your company does not answer. A link works without it.", err)
		return
	}
	secret := rand.Text()
	http.SetCookie(w, &http.Cookie{Name: oidcCookieName(r), Value: secret, Path: "/", MaxAge: int(oidcLoginTimeout.Seconds()), HttpOnly: true,
		Secure: r.TLS != nil, SameSite: http.SameSiteLaxMode})
	state, nonce, proof := deriveOIDCSecrets(secret)
	http.Redirect(w, r, h.Provider.oauthConfig(r, found).AuthCodeURL(state, oidc.Nonce(nonce), oauth2.S256ChallengeOption(proof)),
		http.StatusSeeOther)
}

// deriveOIDCSecrets derives the state, nonce and PKCE verifier of an OIDC login from the secret in its cookie.
func deriveOIDCSecrets(secret string) (state, nonce, proof string) {
	return api.HashSecret("state " + secret), api.HashSecret("nonce " + secret), api.HashSecret("proof " + secret)
}

// handleOIDCCallback handles the redirect back from the provider, and opens a session if the login is valid.
func (h *handler) handleOIDCCallback(w http.ResponseWriter, r *http.Request) {
	if h.failed.isBlocked(r.RemoteAddr, h.Now()) {
		h.refuseLogin(w, r, http.StatusTooManyRequests, "Too many attempts from this address. Wait a minute.", nil)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), providerTimeout)
	defer cancel()
	session, err := h.verifyOIDCCallback(ctx, r)
	if err != nil {
		h.failed.recordFailure(r.RemoteAddr, h.Now())
		why := "The login did not succeed. Try it again."
		if not, ok := errors.AsType[accessDeniedError](err); ok {
			why = not.message()
		}
		h.refuseLogin(w, r, http.StatusForbidden, why, err)
		return
	}
	http.SetCookie(w, &http.Cookie{Name: oidcCookieName(r), Path: "/", MaxAge: -1, HttpOnly: true, Secure: r.TLS != nil,
		SameSite: http.SameSiteLaxMode})
	h.openSession(w, r, api.SessionRequest{Session: session}, "/")
}

// verifyOIDCCallback checks the callback's state, redeems its code, verifies the ID token, and returns the session to open.
func (h *handler) verifyOIDCCallback(ctx context.Context, r *http.Request) (journal.Session, error) {
	cookie, err := r.Cookie(oidcCookieName(r))
	if err != nil {
		return journal.Session{}, errors.New("the browser did not begin this login here, or took too long")
	}
	state, nonce, proof := deriveOIDCSecrets(cookie.Value)
	query := r.URL.Query()
	if query.Get("state") != state {
		return journal.Session{}, errors.New("the answer is for another login")
	}
	if text := query.Get("error"); text != "" {
		return journal.Session{}, fmt.Errorf("the provider refused: %s %s", text, query.Get("error_description"))
	}
	found, err := h.Provider.discover(ctx)
	if err != nil {
		return journal.Session{}, err
	}
	token, err := h.Provider.oauthConfig(r, found).Exchange(ctx, query.Get("code"), oauth2.VerifierOption(proof))
	if err != nil {
		return journal.Session{}, err
	}
	raw, _ := token.Extra("id_token").(string)
	id, err := found.VerifierContext(ctx, &oidc.Config{ClientID: h.Provider.ClientID, Now: h.Now}).Verify(ctx, raw)
	if err != nil {
		return journal.Session{}, err
	}
	if id.Nonce != nonce {
		return journal.Session{}, errors.New("the token is for another login")
	}
	said := claims{}
	if err := id.Claims(&said); err != nil {
		return journal.Session{}, err
	}
	var unasked error
	if _, verifies := said.verified(h.Provider.Claim); len(said.values(h.Provider.Claim)) == 0 || h.Provider.Claim == "email" && !verifies {
		unasked = addUserInfo(ctx, found, token, id.Subject, said)
	}
	session, err := h.Provider.newSession(id.Subject, said, h.Now())
	if err != nil {
		return session, errors.Join(err, unasked)
	}
	return session, nil
}

// addUserInfo adds to said the claims that the provider, found, returns only at its UserInfo endpoint, as Okta may do with groups. It fails
// if they are about another user than subject.
func addUserInfo(ctx context.Context, found *oidc.Provider, token *oauth2.Token, subject string, said claims) error {
	info, err := found.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err != nil {
		return fmt.Errorf("UserInfo: %w", err)
	}
	if info.Subject != subject {
		return errors.New("UserInfo is about another person than the token")
	}
	more := claims{}
	if err := info.Claims(&more); err != nil {
		return fmt.Errorf("UserInfo: %w", err)
	}
	maps.Copy(said, more)
	return nil
}
