package testenv

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestBrowserIsFoundOrDownloaded(t *testing.T) {
	if testing.Short() {
		t.Skip("it may download a browser")
	}
	b, err := FindBrowser(t.Context(), func(what string) { t.Log(what) })
	if err != nil {
		t.Skip(err)
	}
	cmd := exec.Command(b.Path, "--version")
	cmd.Env = append(os.Environ(), b.Env...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.Regexp(t, `(?m)^(Chromium|Google Chrome) \d+`, string(out))
}
