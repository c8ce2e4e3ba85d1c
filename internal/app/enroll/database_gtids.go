package enroll

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/gtidmode"
)

// replicasFile holds an oldChain.
const replicasFile = stateDir + "/replicas.json"

// oldChain has the replicas that a product's first server had before failoverd came.
type oldChain struct {
	Replicas []gtidmode.Replica
	// StepsLeft counts the last of gtidmode.Steps that are not done. The list is fixed meanwhile, so that no replica is forgotten because it
	// has lost its connection.
	StepsLeft int
}

func readOldChain() (c oldChain, err error) {
	text, err := os.ReadFile(replicasFile)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	if err != nil {
		return c, fmt.Errorf("%s: %w", replicasFile, err)
	}
	return c, nil
}

func (c oldChain) save() error {
	text, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return file{replicasFile, string(text), private}.write()
}

// isInUse reports whether the server founds a product with its own data or replicas.
func (d *database) isInUse() bool {
	return d.joinMode == firstServer && d.backup == nil && !d.isUnused()
}

// finder returns what searches the server's replicas. Each has patience to get failoverd's accounts.
func (d *database) finder(patience time.Duration) gtidmode.Finder {
	return gtidmode.Finder{Master: d.mysql, Reader: toConnAccount(d.grant.Probe), Lister: toConnAccount(d.grant.Replication),
		Without: d.WithoutReplicas, Patience: patience, Waits: d.console.Waits}
}

// lookAtOldChain adds to p what stands in the way of GTIDs at a server in use and its replicas. It sets d.old if the switch is of a chain.
func (d *database) lookAtOldChain(ctx context.Context, p *Plan) error {
	if !d.isInUse() {
		return nil
	}
	begun, err := readOldChain()
	if err != nil {
		return err
	}
	if begun.StepsLeft > 0 && d.facts.Variables["enforce_gtid_consistency"] == "ON" { // else nothing was changed, or all was undone
		begun.Replicas, d.old = gtidmode.Without(begun.Replicas, d.WithoutReplicas), &begun
		return nil
	}
	if d.facts.HasGTIDs() {
		return d.noteDirectReplicas(ctx, p)
	}
	risky, err := gtidmode.RiskyStatements(ctx, d.mysql)
	if err != nil {
		return fmt.Errorf("look at MySQL: %w", err)
	}
	if d.looked == nil { // the plan is made again when the operator has agreed
		finder := d.finder(d.LookWait)
		finder.Reconnect = gtidmode.ReconnectTime
		found, err := finder.Look(ctx, api.NewPassword())
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return refusef("the replicas of %s cannot be examined: %v", d.Name, err).
				WithHelp("root must be able to create and drop the account %s", gtidmode.LookUser)
		}
		d.looked = &found
	}
	p.note("%s One that is not listed cannot go on after the switch to GTIDs, and needs a new copy of the data.",
		describeFound(d.Name, *d.looked))
	findings, err := d.ofOldChain(ctx, *d.looked, risky)
	p.Findings = append(p.Findings, findings...)
	if replicas := connected(d.looked.Replicas); len(replicas) > 0 {
		d.old = &oldChain{Replicas: replicas}
	}
	return err
}

// noteDirectReplicas names who reads the log of a server with GTIDs. Nothing is switched there, so one that is away can go on later.
func (d *database) noteDirectReplicas(ctx context.Context, p *Plan) error {
	var found gtidmode.Found
	var err error
	if d.facts.HasReplicas {
		found, err = d.finder(0).Direct(ctx)
	}
	if err != nil {
		return refusef("the replicas of %s cannot be listed: %v", d.Name, err).WithHelp("root needs the privilege REPLICATION SLAVE")
	}
	p.note("%s", describeFound(d.Name, found))
	return nil
}

func (d *database) ofOldChain(ctx context.Context, found gtidmode.Found, risky []string) ([]api.Finding, error) {
	s := chainSight{name: d.Name, version: d.facts.Variables["version"], found: found, risky: risky, without: d.WithoutReplicas}
	var err error
	if d.facts.Variables["gtid_mode"] == "OFF" { // later they are only on their way
		s.executed, err = d.mysql.GTIDs(ctx, "gtid_executed")
	}
	return s.findings(), err
}

func connected(replicas []gtidmode.Replica) []gtidmode.Replica {
	return slices.DeleteFunc(slices.Clone(replicas), func(r gtidmode.Replica) bool { return r.Disconnected })
}

const ofChainSwitch = "switch this server and its replicas to GTIDs, while clients go on writing"

// planChainSwitch adds the steps that switch the server and its replicas to GTIDs. They need failoverd's accounts.
func (d *database) planChainSwitch(p *Plan) {
	left := d.old.StepsLeft
	if left == 0 {
		left = len(gtidmode.Steps)
		p.addPart(ofChainSwitch, "wait until the accounts have reached the replicas, and see that MySQL warns of no statement that GTIDs refuse",
			d.beginChainSwitch)
		p.remark("To examine the replicas, the account %s was created and dropped again.", gtidmode.LookUser)
	} else {
		p.addPart(ofChainSwitch, "continue the switch to GTIDs", func(context.Context) error { return d.old.save() })
	}
	p.Steps[len(p.Steps)-1].Details = describeReplicas(d.Name, d.old.Replicas)
	for _, step := range gtidmode.Steps[len(gtidmode.Steps)-left:] {
		p.addPart(ofChainSwitch, step.Text, func(ctx context.Context) error {
			if err := step.Do(d.gtidSwitch(), ctx); err != nil {
				return err
			}
			d.old.StepsLeft--
			return d.old.save()
		})
	}
}

// describeReplicas returns a line for each replica, with its source.
func describeReplicas(master string, replicas []gtidmode.Replica) (lines []string) {
	names := map[string]string{"": master}
	for _, r := range replicas {
		names[r.UUID] = r.String()
		lines = append(lines, fmt.Sprintf("%s replicates from %s", r, names[r.Source]))
	}
	return lines
}

// beginChainSwitch examines the replicas again, with failoverd's own accounts, and fixes their list.
func (d *database) beginChainSwitch(ctx context.Context) error {
	return d.tryConsistency(ctx, func() error {
		found, err := d.finder(d.Wait).Find(ctx)
		if err != nil {
			return err
		}
		found.Replicas = connected(found.Replicas)
		for _, was := range d.old.Replicas {
			if !slices.ContainsFunc(found.Replicas, func(r gtidmode.Replica) bool { return r.UUID == was.UUID }) {
				was.Disconnected, was.State = true, nil
				found.Replicas = append(found.Replicas, was)
			}
		}
		findings, err := d.ofOldChain(ctx, found, nil)
		if err != nil {
			return err
		}
		if at := slices.IndexFunc(findings, isObstacle); at >= 0 {
			return refusef("%s", findings[at].Text).WithHelp("%s", findings[at].Fix)
		}
		*d.old = oldChain{Replicas: found.Replicas, StepsLeft: len(gtidmode.Steps)}
		return d.old.save()
	})
}

// tryConsistency runs meanwhile. It fails if the application has by then sent a statement that GTIDs would refuse.
func (d *database) tryConsistency(ctx context.Context, meanwhile func() error) error {
	trial, err := gtidmode.BeginTrial(ctx, d.mysql)
	if err != nil {
		return err
	}
	if err := meanwhile(); err != nil {
		return err
	}
	warned, statements, err := trial.End(ctx)
	if !warned {
		return err
	}
	refusal := refusef("the application sends statements that would fail with GTIDs. These got warnings").WithHelp("%s", mendStatements)
	refusal.Reasons = statements
	return refusal
}

// gtidSwitch returns the switch of the server, and of its replicas if it has any.
func (d *database) gtidSwitch() gtidmode.Switch {
	s := gtidmode.Switch{Master: d.mysql, Name: d.Name, Control: toConnAccount(d.grant.Control), Patience: d.Wait, Waits: d.console.Waits}
	if d.old != nil {
		s.Replicas = d.old.Replicas
	}
	if d.isInUse() && (d.old != nil || d.facts.InChain()) { // any other has it from planOriginMark
		s.Origin = d.facts.Origin()
	}
	return s
}

// planGTIDs adds the step that switches GTIDs on at a server without replicas.
func (d *database) planGTIDs(p *Plan) {
	if d.facts.HasGTIDs() || d.old != nil {
		return
	}
	p.addStep("switch GTIDs on, while clients go on writing", func(ctx context.Context) error {
		if d.isInUse() {
			if err := d.tryConsistency(ctx, func() error { return nil }); err != nil {
				return err
			}
		}
		return d.gtidSwitch().Run(ctx)
	})
}

// searchPatience is how long the replicas of a chain with GTIDs may take to get the accounts. Their own replicas are found only then.
const searchPatience = 10 * time.Second

// foundsWithGTIDReplicas reports whether the server founds a product with replicas that need no switch to GTIDs.
func (d *database) foundsWithGTIDReplicas() bool {
	return d.isInUse() && d.old == nil && d.facts.HasGTIDs() && d.past.HasReplicas
}

// planReplicaSearch adds the step that finds the replicas of a chain that has GTIDs, for "failoverd init" to print their tokens.
func (d *database) planReplicaSearch(p *Plan) {
	if !d.foundsWithGTIDReplicas() {
		return
	}
	p.addPart(ofServices, "find the replicas", func(ctx context.Context) error {
		found, err := d.finder(searchPatience).Find(ctx)
		if err != nil {
			return err
		}
		return oldChain{Replicas: slices.DeleteFunc(connected(found.Replicas), func(r gtidmode.Replica) bool { return r.Version == "" })}.save()
	})
}
