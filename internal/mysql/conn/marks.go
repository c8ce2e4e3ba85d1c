package conn

// The users of the rows in performance_schema.setup_actors by which enroll tells doctor what waits for MySQL's next start.
const (
	MarkNewReportHost = "failoverd-new-report-host"
	MarkNewTracking   = "failoverd-new-tracking"
	MarkNewRSAPair    = "failoverd-new-rsa-pair"
)

// The users of the rows that deploy/mysqld-stop.conf leaves there. MarkStop means that mysqld is made read-only before it stops, and
// MarkHandOver that a stopping master can switch over first.
const MarkStop, MarkHandOver = "failoverd-stop", "failoverd-hand-over"
