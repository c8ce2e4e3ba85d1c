package changes

import "github.com/failoverd/failoverd/internal/mysql/event"

// transactions is event.Transactions for Follow.
type transactions struct{ event.Transactions }

func (t *transactions) event(raw []byte) (event.Step, error) { return t.Next(raw) }
