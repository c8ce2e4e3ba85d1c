package conn

// The users of the rows in performance_schema.setup_actors by which enroll tells doctor what waits for MySQL's next start.
const (
	MarkNewReportHost = "failoverd-new-report-host"
	MarkNewTracking   = "failoverd-new-tracking"
	MarkNewRSAPair    = "failoverd-new-rsa-pair"
)
