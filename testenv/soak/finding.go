package soak

import (
	"fmt"
	"slices"
	"strings"
)

// Weight says how bad a finding is.
type Weight string

// The weights, the worst first.
const (
	Loss       Weight = "loss" // a wrong result, a loss or a leak
	Outage     Weight = "outage"
	Misleading Weight = "misleading"
)

// Question is one thing that the judge asks.
type Question struct {
	Name   string
	Weight Weight
	// Spoils says that later rounds would repeat a wrong answer, so they get a new deployment.
	Spoils bool
}

// The questions.
var (
	writesKept       = Question{"writes", Loss, true}
	likeTheTwin      = Question{"twin", Loss, true}
	replicasEqual    = Question{"replicas", Loss, true}
	commitsWait      = Question{"protected", Loss, false}
	keptBackupsOpen  = Question{"kept-backups", Loss, false}
	backupsComeBack  = Question{"backups", Loss, true}
	foreignSpared    = Question{"foreign", Loss, true}
	logsKept         = Question{"logs", Loss, false}
	secretsKept      = Question{"secrets", Loss, false}
	ordersKept       = Question{"orders", Loss, false}
	chainHeals       = Question{"mending", Outage, true}
	promiseKept      = Question{"promise", Outage, false}
	failoverPossible = Question{"readiness", Outage, false}
	doubtHasCause    = Question{"doubt", Outage, false}
	commandsAnswer   = Question{"hang", Outage, false}
	problemsEnd      = Question{"problems", Misleading, true}
	problemsPass     = Question{"old-problem", Misleading, false}
	statusIsTrue     = Question{"status", Misleading, false}
	alarmHasCause    = Question{"alarm", Misleading, false}
	adviceWorks      = Question{"advice", Misleading, false}
)

// Finding is a wrong answer.
type Finding struct {
	Question
	Text string
}

func (f Finding) String() string { return fmt.Sprintf("%s (%s): %s", f.Name, f.Weight, f.Text) }

func (r *round) findf(q Question, format string, args ...any) {
	f := Finding{q, fmt.Sprintf(format, args...)}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.Findings, f) {
		r.notef("FINDING %s", f)
		r.Findings = append(r.Findings, f)
	}
}

// find notes what one of the pure judges has found.
func (r *round) find(q Question, texts []string) {
	for _, text := range texts {
		r.findf(q, "%s", text)
	}
}

// spoiled says that the deployment is of no more use.
func (r *round) spoiled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Lost > 0 || slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Spoils })
}

// skip notes what a server or failoverd has refused.
func (r *round) skip(what string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Skipped = append(r.Skipped, fmt.Sprintf("%s: %.300s", what, oneLine(err.Error())))
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
