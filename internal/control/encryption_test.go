package control

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
)

func TestJournalRecordsReportedBackupEncryption(t *testing.T) {
	keys, plain, unknown := &journal.Encryption{Recipients: []string{"age1a"}}, &journal.Encryption{}, &journal.Encryption{Unknown: true}
	saying := func(recipients ...string) wire.Report {
		return wire.Report{Encryption: &wire.Encryption{Recipients: recipients}}
	}
	silent := wire.Report{Newest: &wire.Copy{}}
	for name, c := range map[string]struct {
		was    *journal.Encryption
		report wire.Report
		want   *journal.Encryption // nil for no entry in the journal
	}{
		"first recipients":                   {nil, saying("age1a"), keys},
		"same recipients":                    {keys, saying("age1a"), nil},
		"new recipients":                     {&journal.Encryption{Recipients: []string{"age1old"}}, saying("age1a"), keys},
		"encryption ended":                   {keys, saying(), plain},
		"upgraded service":                   {unknown, saying(), plain},
		"earlier release without backups":    {nil, wire.Report{}, nil},
		"earlier release with backups":       {nil, silent, unknown},
		"earlier release again":              {unknown, silent, nil},
		"downgrade keeps recipients":         {keys, silent, nil},
		"downgrade may begin the encryption": {plain, silent, unknown},
	} {
		now, changed := mergeEncryption(c.was, c.report)
		if assert.Equal(t, c.want != nil, changed, name) && changed {
			assert.Equal(t, *c.want, now, name)
		}
	}
}

func TestBackupsAreKeylessOnlyIfNobodyIsKnownToHoldTheirKey(t *testing.T) {
	keys := strings.Fields
	holders := keyHolders{product: &journal.Product{}, ofInstallation: keys("in-files"),
		state: &journal.State{KeptIdentities: keys("shown"), Identities: map[string][]journal.Identity{"": {{Recipient: "in-journal"}}}}}
	for _, c := range []struct {
		recipients, lacks string
		want              wire.Keyless
	}{
		{"", "", ""},
		{"own", "", ""},
		{"shown", "shown", ""},
		{"in-files", "in-files", ""},
		{"in-journal", "in-journal", ""},
		{"own", "shown", ""},
		{"own", "lost", wire.KeylessEarlier},
		{"lost own", "lost", wire.KeylessEarlier},
		{"", "lost", wire.KeylessEarlier},
		{"lost", "lost", wire.KeylessAll},
		{"lost", "lost shown", wire.KeylessAll},
	} {
		assert.Equal(t, c.want, holders.keyless(&wire.Encryption{Recipients: keys(c.recipients), Lacks: keys(c.lacks)}), "%v", c)
	}
}
