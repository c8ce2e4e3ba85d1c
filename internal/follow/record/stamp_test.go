package record

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/publish"
)

func TestRecordsAreOrderedByTermThenByTheWritingSiteThenByEpoch(t *testing.T) {
	names := Names{Writer: "shop.db.test"}
	for name, c := range map[string]struct {
		held        string
		site        *publish.Site
		next, fault string
	}{
		"a forced failover outranks the lost site": {"epoch=9 version=9 term=0 leads=true", &publish.Site{Term: 1, Leads: true},
			"term=1 leads=true", ""},
		"and a stamp of 0.5.0": {"epoch=9 version=9", &publish.Site{Term: 1, Leads: true}, "term=1 leads=true", ""},
		"the writing site outranks its standby": {"epoch=9 version=9 term=1 leads=false", &publish.Site{Term: 1, Leads: true},
			"term=1 leads=true", ""},
		"the standby leaves the name alone": {"epoch=1 version=1 term=1 leads=true", &publish.Site{Term: 1}, "", ""},
		"a standby keeps a name of its own": {"epoch=1 version=1 term=1 leads=false", &publish.Site{Term: 1}, "term=1 leads=false", ""},
		"the lost site cannot take it back": {"epoch=1 version=1 term=1 leads=true", &publish.Site{Leads: true}, "", "term 1"},
		"a new installation is told":        {"epoch=1 version=1 term=1 leads=true", nil, "", "remove the record"},
		"within a site the epoch counts":    {"epoch=9 version=9 term=1 leads=true", &publish.Site{Term: 1, Leads: true}, "", "epoch 9"},
	} {
		have := []Set{{Name: stampName(names), Type: TXT, Values: []string{"failoverd " + c.held}}}
		d := &publish.Document{Version: 5, Products: map[string]publish.Product{"shop": {Epoch: 5, Site: c.site}}}
		u, err := planUpdate("shop", names, have, nil, d, DefaultTTL)
		assert.Contains(t, fmt.Sprint(err), cmp.Or(c.fault, "<nil>"), name)
		if assert.Equal(t, c.next != "", u != nil, name) && u != nil {
			_, next := u.Stamps()
			assert.Equal(t, []string{"failoverd epoch=5 version=5 " + c.next}, next.Values, name)
		}
	}
}
