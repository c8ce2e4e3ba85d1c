package promote

// Kinds lists all kinds of plan.
var Kinds = []Kind{Failover, Switchover, Reopen, Protect, Reform, Mend, Rejoin, Quarantine, Fence, Publish, Raise, Rebuild, Maintain,
	Release, SiteChange}
