package topology

// Activity lists the long-running statements and transactions of a server. It is only displayed: no decision depends on it.
type Activity struct {
	// Sessions have a long statement or a long open transaction, the oldest first. More is true if the list is truncated.
	Sessions []LongSession `json:"sessions"`
	More     bool          `json:"more,omitempty"`
	// Missing lists what the server's performance_schema does not record, with advice on how to switch each on.
	Missing []string `json:"missing,omitempty"`
}

// LongSession is a client's connection or a replication applier with a long statement or transaction.
type LongSession struct {
	// ID is the processlist id, which KILL takes. Applier is true for a replication thread.
	ID       uint64 `json:"id"`
	Applier  bool   `json:"applier,omitempty"`
	User     string `json:"user"`
	Host     string `json:"host,omitempty"`
	Database string `json:"database,omitempty"`
	State    string `json:"state,omitempty"`
	// StatementMs is for how long its statement has run, nil between statements. TransactionMs is nil outside a transaction.
	StatementMs   *int64 `json:"statementMs"`
	TransactionMs *int64 `json:"transactionMs"`
	// Statement is the normalized text of the present or the last statement: each literal is a "?". It may be cut short.
	Statement string `json:"statement,omitempty"`
}
