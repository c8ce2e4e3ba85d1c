package main

import (
	"time"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// restoreOutput is what a restore prints with -o json or -o yaml.
type restoreOutput struct {
	Snapshot string    `json:"snapshot"`
	Store    string    `json:"store"`
	Point    time.Time `json:"point"`    // the time that the snapshot's data is from
	Timeline uint64    `json:"timeline"` // the branch of the backup history
	// Method is physical or logical. Why is the reason for it, where there was a choice.
	Method restore.Method `json:"method,omitempty"`
	Why    string         `json:"why,omitempty"`
	restore.Result
	Ms     int64  `json:"ms"`     // how long the restore took
	Server string `json:"server"` // host:port, or the directory
}

// printChoice prints which snapshot and binary log a restore will use. until is the time of --to-time, zero without it.
func (c *cli) printChoice(choice restore.Choice, until time.Time) {
	if !until.IsZero() {
		c.println("--to-time is " + c.timeText(until))
	}
	m, h := choice.Manifest, choice.History
	c.printf("snapshot %s from store %s: %s, %s, as of %s\n", c.paint(console.Bold, m.ID), choice.From.Name, contentsText(m),
		console.Size(m.Totals.Bytes), utcText(m.Point))
	c.say("", "following "+timelineText(choice.Timeline))
	if around := choice.SkippedDamage(); around != "" {
		c.say("  note: ", around)
	}
	for _, w := range m.Warnings { // before hours of loading, and again at the end
		c.say("  note: ", "of the snapshot: "+w)
	}
	if h == nil {
		return
	}
	for _, err := range h.Skipped {
		c.say("warning: ", err.Error())
	}
	if h.GTIDs.Empty() {
		c.println("no later changes are needed")
	} else {
		c.printf("then %s, %s of binary log, the last committed at %s\n", plural(int(h.GTIDs.Count()), "transaction"),
			console.Size(h.Bytes), utcText(h.Last))
	}
	if !h.Until.IsZero() && h.Until.After(h.Last) {
		c.printf("nothing else was committed until %s\n", utcText(h.Until))
	}
	if !h.LeftOut.Empty() {
		c.sayf(c.paint(console.Warn, "left out")+": ", "%s did not survive a promotion, or was written to the dump slave; "+
			"--include-diverged takes them", h.LeftOut)
	}
}

// printRestored prints the result of a restore and what to do next. h is the binary log that was replayed, or nil.
func (c *cli) printRestored(done restoreOutput, h *binlog.History, r restoreFlags) error {
	if r.output != asTable {
		return c.encode(r.output, done)
	}
	t := table{indent: "  "}
	for _, p := range done.Report.Phases {
		t.row(plain(p.Name), plain(console.Took(int64(p.Seconds*1000))))
	}
	c.printTable(t)
	c.printNotes(done.Report.Notes)
	c.printf("%s in %s: %s", c.paint(console.Good, "restored"), console.Took(done.Ms), plural(done.Report.Tables, "table"))
	if done.Method != restore.Physical { // nobody has counted the rows in its files
		c.printf(", %s rows", thousands(done.Report.Rows))
	}
	if h != nil && !h.GTIDs.Empty() {
		c.printf(", and %s up to %s", plural(int(done.Replayed), "transaction"), utcText(done.Last))
	}
	c.println()
	switch {
	case r.member || !r.part.Empty() && r.dir == "":
	case r.dir != "" && (!r.part.Empty() || r.without != restore.Without{}):
		c.printf("start it with: mysqld --defaults-file=%s/my.cnf\n", r.dir)
		c.say("", "It boots read-only; SET GLOBAL read_only = OFF makes it writable. It is not a whole copy, so keep it out of the chain.")
	case r.without != restore.Without{}:
		c.sayf("", "%s is read-only; SET GLOBAL read_only = OFF makes it writable. It is not a whole copy, so keep it out of the chain", r.into)
	case r.dir != "": // not wrapped, for it is to be copied
		c.printf("start it with: mysqld --defaults-file=%s/my.cnf\n", r.dir)
		c.say("", "It boots read-only. \"failoverd apply\" takes it into an inventory, as the master of a new chain or as a replica "+
			"of an old one.")
	default:
		c.sayf("", "%s is read-only. \"failoverd apply\" takes it into an inventory, or SET GLOBAL super_read_only = OFF makes it writable",
			r.into)
	}
	return nil
}

// printNotes prints the notes of a restore for the operator, each with its SQL.
func (c *cli) printNotes(notes []snapshot.Note) {
	for _, n := range notes {
		c.say("  note: ", n.Text)
		if n.SQL != "" { // not wrapped, for it is to be copied
			c.printf("        %s;\n", n.SQL)
		}
	}
}
