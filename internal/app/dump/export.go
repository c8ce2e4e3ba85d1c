package dump

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/failoverd/failoverd/internal/backup/changes"
	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// Export writes a backup to a directory as SQL and binary log files, which mysql and mysqlbinlog can load.
type Export struct {
	Dir string
	// Progress is called often, with the number of bytes written so far.
	Progress func(bytes int64)
}

// ExportResult lists the files that an export wrote, and the commands that load them.
type ExportResult struct {
	Files  []string `json:"files"`
	Bytes  int64    `json:"bytes"`
	Tables int      `json:"tables"`
	Rows   int64    `json:"rows"`
	// Commands are the shell commands that load the files. Run them in order, in the export's directory.
	Commands []string `json:"commands"`
	// Notes list what loading the files requires, and how the result will differ from the original server.
	Notes []snapshot.Note `json:"notes,omitempty"`
}

// The names of an export's files. The numbers give the order in which they are loaded.
const (
	beginFile    = "1-begin.sql"
	snapshotFile = "2-snapshot.sql"
	logFiles     = "3-binlog."
	endFile      = "4-end.sql"
	readmeFile   = "README.txt"
)

// mysqlCommand is the command line that loads an export. It keeps definitions byte for byte, and accepts rows of any size.
const mysqlCommand = "mysql --binary-mode --comments --max-allowed-packet=1G"

// logFilter is a shell command that removes mysqlbinlog's comments from inside each CREATE TABLE … SELECT (logged as CREATE TABLE … START
// TRANSACTION, rows, COMMIT). The client would send them as statements, which the server refuses there (error 3977).
const logFilter = `LC_ALL=C sed -e '/^) START TRANSACTION/,/^COMMIT.*;$/{/^#/d;}'`

// logFileBytes is the size limit of an exported binary log file. It equals MySQL's default max_binlog_size.
const logFileBytes = 1 << 30

const readmeFormat = `Snapshot %s of product %s, MySQL %s.
Run these commands in this directory, one after the other, and stop at the first that fails.
Give each mysql the server and an account with all privileges, for example -h HOST -u root -p.

`

// Write exports the chosen snapshot and the binary log after it. contents supplies the snapshot's schema and rows. Files get their final
// names only if the whole export succeeds.
func (e Export) Write(ctx context.Context, choice restore.Choice, contents restore.Contents) (done ExportResult, err error) {
	dir, err := openExportDir(e.Dir, e.Progress)
	if err != nil {
		return done, err
	}
	defer func() {
		if err != nil {
			dir.discard()
		}
	}()
	file := func(name string, write func(io.Writer) error) error {
		w, err := dir.nextFile(name)
		if err != nil {
			return err
		}
		return write(w)
	}
	script := load.Script{Job: contents.Job}
	if choice.History != nil {
		script.Replayed = choice.History.GTIDs
		if script.NativeAccounts, err = changes.NativeAccounts(ctx, choice.History, script.Job.Schema.Settings); err != nil {
			return done, err
		}
	}
	differences, err := contents.Compare(ctx, changes.HasDDL)
	if err != nil {
		return done, err
	}
	done.Notes = slices.Concat(contents.Notes(), script.Notes(), differences)
	if err := file(beginFile, script.WriteBegin); err != nil {
		return done, err
	}
	var tables []restore.TableRows
	err = file(snapshotFile, func(w io.Writer) error {
		return script.WriteSnapshot(w, func(id snapshot.TableID) restore.TableRows {
			rows := contents.Rows(ctx, id)
			tables = append(tables, rows)
			return rows
		})
	})
	if err != nil {
		return done, err
	}
	for _, rows := range tables {
		done.Tables, done.Rows, done.Notes = done.Tables+1, done.Rows+rows.Count(), append(done.Notes, rows.Notes()...)
	}
	done.Commands = []string{"mysql < " + beginFile, mysqlCommand + " < " + snapshotFile}
	if !script.Replayed.Empty() {
		if err := exportBinlog(ctx, choice, dir); err != nil {
			return done, err
		}
		done.Commands = append(done.Commands, "mysqlbinlog --verify-binlog-checksum "+logFiles+"* | "+logFilter+" | "+mysqlCommand)
	}
	done.Commands = append(done.Commands, "mysql < "+endFile)
	if err := file(endFile, script.WriteEnd); err != nil {
		return done, err
	}
	err = file(readmeFile, func(w io.Writer) error {
		text := fmt.Sprintf(readmeFormat, choice.Manifest.ID, choice.Manifest.Product, choice.Manifest.Version)
		for _, command := range done.Commands {
			text += command + "\n"
		}
		for _, n := range done.Notes {
			text += "\nNote: " + n.Text + "\n"
			if n.SQL != "" {
				text += n.SQL + ";\n"
			}
		}
		_, err := io.WriteString(w, text)
		return err
	})
	if err != nil {
		return done, err
	}
	done.Files, done.Bytes = dir.names, dir.bytes
	return done, dir.finish()
}

// exportBinlog writes the binary log that follows the chosen snapshot into numbered files in dir.
func exportBinlog(ctx context.Context, choice restore.Choice, dir *exportDir) error {
	number := 0
	files := changes.FileWriter{MaxBytes: logFileBytes, Next: func() (io.Writer, error) {
		number++
		return dir.nextFile(fmt.Sprintf("%s%06d", logFiles, number))
	}}
	if err := choice.PlayLog(ctx, files.Event); err != nil {
		return err
	}
	return files.Flush()
}
