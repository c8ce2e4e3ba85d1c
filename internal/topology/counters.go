package topology

// Counters is what a server has counted since its start, without failoverd's write probes. No promotion or repair depends on it.
type Counters struct {
	// Transactions is the number of executed GTIDs. OwnCommits of them are write probes since the server's start.
	Transactions int64 `json:"-"`
	OwnCommits   int64 `json:"ownCommits"`
	// FailedStatements ended in an error. FailedWrites of them were writes, commits or prepared statements.
	FailedStatements int64 `json:"failedStatements"`
	FailedWrites     int64 `json:"failedWrites"`
	// RefusedLogins is Aborted_connects, which counts port checks too. AbortedSessions is Aborted_clients: they ended without a goodbye.
	RefusedLogins   int64 `json:"refusedLogins"`
	AbortedSessions int64 `json:"abortedSessions"`
	// These count MySQL's errors 1290, 1205 and 1062. They are 0 unless ErrorsCounted.
	ErrorsCounted bool  `json:"-"`
	ReadOnly      int64 `json:"readOnly"`
	LockTimeouts  int64 `json:"lockTimeouts"`
	Duplicates    int64 `json:"duplicates"`
	// Commits and CommitMicros are of the statement COMMIT. Probes and ProbeMicros are of this watcher's write probes, by its own clock.
	Commits      int64 `json:"commits"`
	CommitMicros int64 `json:"commitMicros"`
	Probes       int64 `json:"-"`
	ProbeMicros  int64 `json:"-"`
	// Reads counts the SELECT and prepared statements that have succeeded, without the probes. ReadMicros is the time of all.
	Reads      int64 `json:"reads"`
	ReadMicros int64 `json:"readMicros"`
	// Writes and WriteMicros are of the plain statements INSERT, UPDATE, DELETE and REPLACE, with their triggers and their own commits.
	Writes      int64 `json:"writes"`
	WriteMicros int64 `json:"writeMicros"`
	// These are of the present moment. Running clients are in a statement, Slow ones since an earlier second, and SlowWrites of those
	// write or wait for a lock.
	Running    int64 `json:"running"`
	Slow       int64 `json:"slow"`
	SlowWrites int64 `json:"slowWrites"`
	// Errors is read only on request, because it costs more.
	Errors *ErrorCounts `json:"-"`
}

// ErrorCounts tells who got errors at a server since its start, and which. A map is empty if MySQL does not count it.
type ErrorCounts struct {
	// ByAccount has the failed statements by user@host. ByError has the errors by number and name, as "1142 (ER_TABLEACCESS_DENIED_ERROR)".
	ByAccount, ByError map[string]int64
}
