package api

import "github.com/failoverd/failoverd/internal/control"

// The requests and replies of package control travel as they are. Clients need to know only this package.
type (
	SwitchoverRequest  = control.SwitchoverRequest
	RaiseRequest       = control.RaiseRequest
	FailoverRequest    = control.FailoverRequest
	MaintenanceRequest = control.MaintenanceRequest
	DeadRequest        = control.DeadRequest
	RebuildRequest     = control.RebuildRequest
	BrakeRequest       = control.BrakeRequest
	ModeRequest        = control.ModeRequest
	PauseRequest       = control.PauseRequest
	PlanReply          = control.PlanReply

	GuardRequest  = control.GuardRequest
	GuardReply    = control.GuardReply
	RewindRequest = control.RewindRequest
	RewindReply   = control.RewindReply

	Copies        = control.Copies
	CopyInstead   = control.CopyInstead
	Refill        = control.Refill
	SnapshotReply = control.SnapshotReply

	Follower       = control.Follower
	Followers      = control.Followers
	FollowersCount = control.FollowersCount
	Refusing       = control.Refusing
	Reload         = control.Reload
)
