package main

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
)

func TestLocalPanelHonoursItsFlags(t *testing.T) {
	s := newShell(t)
	s.backend.AddShop("wiki")
	for flags, want := range map[string]string{"--name ada": "do not go together", "--role root": "is not viewer",
		"--product blog": "no product", "--for 0s": "not a duration"} {
		code, _, errs := s.run("panel --listen 127.0.0.1:0 " + flags)
		assert.NotZero(t, code, flags)
		assert.Contains(t, errs, want)
	}

	ctx, stop := context.WithCancel(t.Context())
	printed, out := io.Pipe()
	ended := make(chan int)
	go func() {
		defer out.Close()
		ended <- run(ctx, cli.Streams{Out: out, Err: out, Env: func(name string) string { return s.env[name] }, Now: s.backend.Now},
			strings.Fields("panel --listen 127.0.0.1:0 --role viewer --product wiki --for 1h"))
	}()
	defer func() { stop(); assert.Zero(t, <-ended) }()
	line, err := bufio.NewReader(printed).ReadString('\n')
	require.NoError(t, err)
	address, secret, _ := strings.Cut(strings.TrimSpace(line), "/login?link=")
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	post := func(path string, form url.Values) (int, string) {
		response, err := (&http.Client{Jar: jar}).PostForm(address+path, form)
		require.NoError(t, err)
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return response.StatusCode, string(page)
	}
	_, fleet := post("/login", url.Values{"link": {secret}})
	assert.Contains(t, fleet, "/products/wiki")
	assert.NotContains(t, fleet, "/products/shop")
	status, _ := post("/products/wiki/pause", url.Values{"reason": {"x"}})
	assert.Equal(t, http.StatusForbidden, status)
}
