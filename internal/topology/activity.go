package topology

// Activity is what runs long on a server. It is for people to read, and no verdict depends on it.
type Activity struct {
	// Sessions are those with a long statement or a long open transaction, the oldest first. More is true when some are left out.
	Sessions []LongSession `json:"sessions"`
	More     bool          `json:"more,omitempty"`
	// Missing says what the server's performance_schema does not record, each with how to switch it on.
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
