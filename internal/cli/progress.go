package cli

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/printable"
)

// ProgressLine is a status line that is rewritten in place on a terminal, and printed periodically elsewhere. It is safe for concurrent
// use.
type ProgressLine struct {
	mu       sync.Mutex
	out      io.Writer
	terminal bool
	width    int    // length of the text now on the line
	said     string // the text last printed, if out is not a terminal
	saidAt   time.Time
}

// progressInterval is how often a progress line is printed when the output is not a terminal.
const progressInterval = 30 * time.Second

// NewProgressLine returns a progress line on standard error, so that standard output stays clean.
func (c *Kit) NewProgressLine() *ProgressLine {
	return &ProgressLine{out: c.Err, terminal: c.OutTerminal && c.Env("TERM") != "dumb"}
}

// Show replaces the text of the progress line.
func (p *ProgressLine) Show(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if text == p.said {
		return
	}
	if !p.terminal {
		if p.saidAt.IsZero() {
			p.saidAt = time.Now() // what is done within that time needs no line
		}
		if time.Since(p.saidAt) >= progressInterval {
			fmt.Fprintln(p.out, text)
			p.said, p.saidAt = text, time.Now()
		}
		return
	}
	text = console.Truncate(printable.Line(text), PageWidth-1)
	width := utf8.RuneCountInString(text)
	fmt.Fprint(Unfiltered(p.out), "\r"+text+strings.Repeat(" ", max(0, p.width-width)))
	p.width, p.said = width, text
}

// End erases the progress line.
func (p *ProgressLine) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.terminal && p.width > 0 {
		fmt.Fprint(Unfiltered(p.out), "\r"+strings.Repeat(" ", p.width)+"\r")
		p.said = ""
	}
	p.width = 0
}

// ProgressText formats the bytes done, the total (of; 0 if unknown), the rate and the time left. spent is the time so far.
func ProgressText(bytes, of int64, spent time.Duration) string {
	rate := int64(0)
	if spent > 0 {
		rate = int64(float64(bytes) / spent.Seconds())
	}
	text := console.Size(bytes)
	if of > 0 {
		text += fmt.Sprintf(" of %s (%d %%)", console.Size(of), min(100, bytes*100/of))
	}
	text += fmt.Sprintf(", %s/s", console.Size(rate))
	if of > bytes && rate > 0 && spent > time.Second {
		text += ", " + console.Age((of-bytes)*1000/rate) + " left"
	}
	return text
}

// ShowNow replaces the text of the progress line, and prints it at once even if the output is not a terminal.
func (p *ProgressLine) ShowNow(text string) {
	p.mu.Lock()
	p.saidAt = time.Now().Add(-progressInterval)
	p.mu.Unlock()
	p.Show(text)
}
