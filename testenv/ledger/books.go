package ledger

import (
	"fmt"
	"slices"
)

// books are what a server holds at one moment: the accounts of a Bank, and the IDs in the ledger.
type books struct {
	accounts map[int]account
	ids      []string
}

type account struct {
	balance int
	// writer is the ID of the update that the server executed last.
	writer string
}

// due is what an account must hold.
type due struct {
	balance int
	// anyBalance says that an accepted loss, or an errant transaction that a person let in, has touched it.
	anyBalance bool
	// last is the last transfer that it must have, and later are the updates that may have followed.
	last  string
	later []string
}

// judge finds the accounts that were overwritten out of order, and those whose balance is not the sum of their transfers. Without the
// second kind the sum of all balances is constant. The first consented updates were sent before a person let errant transactions in.
func (b books) judge(updates []update, consented int, history Writes) (findings []string) {
	there, acked := count(b.ids), map[string]bool{}
	for _, w := range history {
		acked[w.ID] = w.Outcome == Acked
	}
	dues := make([]due, accounts+1)
	for i, u := range updates {
		has := there[u.id] > 0
		lost, letIn := !has && acked[u.id], (has || u.stray) && !acked[u.id] && i < consented
		for id, amount := range u.amounts {
			switch d := &dues[id]; {
			case lost || letIn:
				d.anyBalance, d.later = true, append(d.later, u.id)
			case u.stray:
				d.later = append(d.later, u.id)
			case has:
				d.balance, d.last, d.later = d.balance+amount, u.id, nil
			}
		}
	}
	var missing, overwritten, unbalanced []string
	for id := 1; id <= accounts; id++ {
		got, exists := b.accounts[id]
		switch d := dues[id]; {
		case !exists:
			missing = append(missing, fmt.Sprint(id))
		case got.writer != d.last && !slices.Contains(d.later, got.writer):
			overwritten = append(overwritten, fmt.Sprintf("%d, with %q in place of %q", id, got.writer, d.last))
		case got.balance != d.balance && !d.anyBalance:
			unbalanced = append(unbalanced, fmt.Sprintf("%d, with %d in place of %d", id, got.balance, d.balance))
		}
	}
	return slices.Concat(finding("lacks %d accounts", missing), finding("has %d accounts without their last write", overwritten),
		finding("has %d accounts whose balance is not the sum of their transfers", unbalanced))
}
