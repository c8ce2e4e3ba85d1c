package panel

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	devtools "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/browser"
)

var screenshots = flag.String("screenshots", "", "the `directory` for new pictures of the pages; \"make screenshots\" gives it")

var byDay, atNight = browser.Look{Scheme: "light", Width: 1280, Height: 860, Scale: 1.5},
	browser.Look{Scheme: "dark", Width: 390, Height: 844, Scale: 1.5}

// pictures are those of the manual.
var pictures = []struct {
	name, path string
	as         browser.Look
}{
	{"fleet", "/", byDay},
	{"product", "/products/payments", byDay},
	{"switchover", "/products/accounts/switchover", byDay},
	{"server", "/products/accounts/servers/accounts-3", byDay},
	{"past", "/products/accounts/past?at=2026-11-22+20:05", byDay},
	{"product-phone", "/products/payments", atNight},
}

func TestScreenshots(t *testing.T) {
	if *screenshots == "" {
		t.Skip("make screenshots")
	}
	b, url, _ := browse(t, sampleWorld(t))
	b.Click("button")
	b.Sees("at risk")
	for _, p := range pictures {
		b.As(p.as)
		b.Do(chromedp.Navigate(url + p.path))
		b.Holds("document.fonts.status === 'loaded' && !document.querySelector('#why > p > a')")
		b.Holds("!document.documentElement.classList.contains('stale')") // a busy machine makes a page "Not live"
		picture := b.Call(devtools.CaptureScreenshot,
			devtools.CaptureScreenshotParams{Format: devtools.CaptureScreenshotFormatWebp, Quality: new(int64(60))})
		require.NoError(t, os.WriteFile(filepath.Join(*screenshots, "panel-"+p.name+".webp"), picture.Data, 0o644))
	}
	require.Empty(t, b.Complaints())
}
