package e2e

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/failoverd/failoverd/testenv/stage"
)

// AwaitAnswers runs a command until the four answers that it begins with match the pattern. Their white space is single spaces.
func AwaitAnswers(t *testing.T, s *stage.Stage, pattern string, args ...string) {
	t.Helper()
	wanted := regexp.MustCompile(pattern)
	for deadline := time.Now().Add(Timeout); ; <-time.After(100 * time.Millisecond) {
		_, out, errs := Command(t, s, args...)
		answers, _, _ := strings.Cut(out, "\n\n")
		if wanted.MatchString(strings.Join(strings.Fields(answers), " ")) {
			t.Log("\n" + out)
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%v does not begin with %s:\n%s%s", args, pattern, out, errs)
		}
	}
}
