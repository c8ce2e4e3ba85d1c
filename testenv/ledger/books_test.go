package ledger

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestBankCheckSeesTheOrderOfUpdates(t *testing.T) {
	// Each transfer is named after what its client was told. All are from account 1 to account 2.
	amounts := map[string]int{"first": 1, "paid": 10, "unanswered": 100, "refused": 1000}
	history := Writes{{ID: "first", Outcome: Acked}, {ID: "paid", Outcome: Acked}, {ID: "unanswered", Outcome: Unknown},
		{ID: "refused", Outcome: Failed}}
	const overwritten, unbalanced = "2 accounts without their last write", "2 accounts whose balance is not the sum"
	for name, c := range map[string]struct {
		sent, ledger string
		consented    int
		holds        account
		want         string
	}{
		"nothing was written":                       {},
		"the last acknowledged value":               {"first paid", "first paid", 0, account{11, "paid"}, ""},
		"two acknowledged writes changed places":    {"first paid", "first paid", 0, account{1, "first"}, overwritten},
		"a write without an answer is there":        {"paid unanswered", "paid unanswered", 0, account{110, "unanswered"}, ""},
		"a write without an answer is not there":    {"paid unanswered", "paid", 0, account{10, "paid"}, ""},
		"only the half of it is there":              {"paid unanswered", "paid", 0, account{110, "unanswered"}, overwritten},
		"a refused write is there":                  {"paid refused", "paid", 0, account{1010, "refused"}, overwritten},
		"a waiting write is replayed late":          {"unanswered paid", "unanswered paid", 0, account{100, "unanswered"}, overwritten},
		"a later write hides that, but not its sum": {"unanswered paid first", "unanswered paid first", 0, account{101, "first"}, unbalanced},
		"an errant write is let in unasked":         {"unanswered paid", "unanswered paid", 0, account{10, "paid"}, unbalanced},
		"an errant write is let in by consent":      {"unanswered paid", "unanswered paid", 2, account{10, "paid"}, ""},
		"consent keeps each acknowledged write":     {"unanswered paid", "unanswered paid", 2, account{100, "unanswered"}, overwritten},
		"consent excuses no later write":            {"first unanswered paid", "first unanswered paid", 1, account{11, "paid"}, unbalanced},
		"a stray write is the last":                 {"paid stray", "paid", 0, account{10, "stray"}, ""},
		"a stray write stays at its replica":        {"paid stray", "paid", 0, account{10, "paid"}, ""},
		"a stray write is replayed late":            {"stray paid", "paid", 2, account{0, "stray"}, overwritten},
		"a lost write is for the ledger's check":    {"first paid", "first", 0, account{1, "first"}, ""},
		"a loss excuses no earlier write":           {"first paid", "first", 0, account{}, overwritten},
	} {
		t.Run(name, func(t *testing.T) {
			var updates []update
			for id := range strings.FieldsSeq(c.sent) {
				updates = append(updates, update{id: id, amounts: map[int]int{1: -amounts[id], 2: amounts[id]}, stray: id == "stray"})
			}
			held := newBooks()
			held.ids = strings.Fields(c.ledger)
			maps.Copy(held.accounts, map[int]account{1: {-c.holds.balance, c.holds.writer}, 2: c.holds})
			got := held.judge(updates, c.consented, history)
			if c.want == "" {
				assert.Empty(t, got)
			} else if assert.Len(t, got, 1) {
				assert.Contains(t, got[0], c.want)
			}
		})
	}
}

func TestBankCheckDetectsAChangedTotalAndMissingAccounts(t *testing.T) {
	held := newBooks()
	held.accounts[7] = account{balance: 1}
	delete(held.accounts, accounts)
	assert.Equal(t, []string{"lacks 1 accounts; first 2000",
		"has 1 accounts whose balance is not the sum of their transfers; first 7, with 1 in place of 0"}, held.judge(nil, 0, nil))
}

func newBooks() books {
	b := books{accounts: map[int]account{}}
	for id := range accounts {
		b.accounts[id+1] = account{}
	}
	return b
}
