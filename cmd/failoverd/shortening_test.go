package main

import (
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

// mustRunFlat returns all that the command prints, in one line.
func (s *shell) mustRunFlat(t *testing.T, line string) string {
	t.Helper()
	code, out, errs := s.run(line)
	require.Equal(t, cli.ExitDone, code, errs)
	return inOneLine(out + errs)
}

func inOneLine(text string) string { return regexp.MustCompile(`\s+`).ReplaceAllString(text, " ") }

func TestSecondCommandShortensOnlyWithTheFlagThatItsRefusalNames(t *testing.T) {
	for _, c := range []struct {
		command, first, yes string
		end                 func(*journal.State) time.Time
	}{
		{"pause shop", "", "", func(s *journal.State) time.Time { return s.Products["shop"].Chain.Pause.Until }},
		{"brake on", "", "", func(s *journal.State) time.Time { return s.Brake.Until }},
		{"server maintenance shop db3", "", " --yes", func(s *journal.State) time.Time {
			server, _ := s.Products["shop"].Chain.Server("db3")
			return server.Until
		}},
		{"ack shop observed", " --for 168h", "", func(s *journal.State) time.Time { return s.Products["shop"].Acknowledged[0].Until }},
	} {
		t.Run(c.command, func(t *testing.T) {
			s := newShell(t)
			s.backend.Runs = true
			s.mustRunFlat(t, "mode shop observe")
			s.env["USER"] = "ann"
			s.mustRunFlat(t, c.command+" --reason rack"+c.first+c.yes)
			before := s.backend.State()

			s.env["USER"] = "bob"
			code, _, errs := s.run(c.command + " --reason kernel --for 30m" + c.yes)
			assert.Equal(t, cli.ExitRefused, code)
			assert.Regexp(t, `by ann@.*rack\), set to last until .*, and this would end it at`, inOneLine(errs))
			require.Equal(t, before, s.backend.State())

			advised := regexp.MustCompile(`"failoverd (.*--shorten.*)"`).FindStringSubmatch(inOneLine(errs))
			require.NotNil(t, advised, errs)
			s.mustRunFlat(t, advised[1]+c.yes)
			assert.WithinDuration(t, s.backend.Now().Add(30*time.Minute), c.end(s.backend.State()), time.Minute)

			s.mustRunFlat(t, c.command+" --reason longer --for 2h"+c.yes)
			assert.WithinDuration(t, s.backend.Now().Add(2*time.Hour), c.end(s.backend.State()), time.Minute)
		})
	}
}

func TestCommandNamesThePauseThatItReplacesOrEnds(t *testing.T) {
	s := newShell(t)
	s.env["USER"] = "ann"
	assert.Equal(t, "shop is paused for 1h0m0s ", s.mustRunFlat(t, "pause shop --reason rack --for 1h"))
	s.env["USER"] = "bob"
	assert.Regexp(t, `has replaced the pause by ann@\S+ \(rack\), set to last until 20`, s.mustRunFlat(t, "pause shop --reason kernel"))
	assert.Regexp(t, `has ended the pause by bob@\S+ \(kernel\), set to last until further notice`, s.mustRunFlat(t, "resume shop"))

	s.mustRunFlat(t, "pause shop --reason short --for 1m")
	s.backend.Pass(time.Hour)
	assert.Equal(t, "shop is no longer paused ", s.mustRunFlat(t, "resume shop"), "its time was over")
}

func TestCommandNamesTheMaintenanceThatItEnds(t *testing.T) {
	for _, line := range []string{"server maintenance shop db3 --end", "server mark-dead shop db3 --reason burnt"} {
		s := newShell(t)
		s.backend.Runs = true
		s.mustRunFlat(t, "server maintenance shop db3 --reason disk --yes")
		s.backend.See("shop", apitest.LostViews("shop", "db3")...)
		assert.Regexp(t, `ends the maintenance of db3 \(.*disk\), set to last until further notice`, s.mustRunFlat(t, line+" --yes"), line)
	}
}

func TestAckOfAKindLeavesItsLongerAcknowledgementAndSilencesTheRest(t *testing.T) {
	s := newShell(t)
	s.backend.See("shop", apitest.LostViews("shop", "db3")...)
	s.mustRunFlat(t, "ack shop server-missing --reason disk --for 168h")
	s.backend.See("shop", apitest.LostViews("shop", "db3", "db4")...)
	s.mustRunFlat(t, "ack shop server-missing --reason reboot --for 1h")
	lasts := map[string]time.Duration{}
	for _, a := range s.backend.State().Products["shop"].Acknowledged {
		if a.Kind == "server-missing" {
			lasts[a.Subject] = a.Until.Sub(s.backend.Now()).Round(time.Hour)
		}
	}
	assert.Equal(t, map[string]time.Duration{"db3": 168 * time.Hour, "db4": time.Hour}, lasts)
}
