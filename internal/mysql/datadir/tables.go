package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// enginesWithoutRows are the engines that keep no rows of their own over a restart.
var enginesWithoutRows = []string{"MEMORY", "BLACKHOLE", "FEDERATED", "MRG_MYISAM"}

// CheckOnlyInnoDB returns an error if the data directory has a non-InnoDB table, which can keep half of a statement after a kill. That half
// is in no binary log. It looks for the *.sdi file that each such table has, because the watchers' probe account sees no tables.
func CheckOnlyInnoDB(dataDir string) error {
	table, err := findNonInnoDBTable(dataDir)
	switch {
	case err != nil:
		return fmt.Errorf("cannot tell whether all tables are InnoDB: %w", err)
	case table != "":
		return fmt.Errorf("table %s is not InnoDB, so a kill can leave half of a statement in it. "+
			"ALTER TABLE ... ENGINE=InnoDB at the master converts it", table)
	}
	return nil
}

// findNonInnoDBTable returns the name and engine of a user table that keeps rows outside InnoDB, or "".
func findNonInnoDBTable(dataDir string) (string, error) {
	databases, err := os.ReadDir(dataDir)
	if err != nil {
		return "", err
	}
	for _, database := range databases {
		name := database.Name()
		if !database.IsDir() && database.Type() != fs.ModeSymlink || name == "performance_schema" || name == "lost+found" {
			continue
		}
		files, err := os.ReadDir(filepath.Join(dataDir, name))
		if err != nil && !errors.Is(err, syscall.ENOTDIR) && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		for _, file := range files {
			if filepath.Ext(file.Name()) != ".sdi" {
				continue
			}
			table, engine, err := readSDIFile(filepath.Join(dataDir, name, file.Name()))
			if err != nil {
				return "", err
			}
			serverLog := name == "mysql" && (table == "general_log" || table == "slow_log")
			if !serverLog && !slices.Contains(enginesWithoutRows, strings.ToUpper(engine)) {
				return fmt.Sprintf("%q (%s)", name+"."+table, engine), nil
			}
		}
	}
	return "", nil
}

// readSDIFile returns the table name and engine from a .sdi file (serialized dictionary information).
func readSDIFile(path string) (table, engine string, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", "", err
	}
	var sdi struct {
		Table struct{ Name, Engine string } `json:"dd_object"`
	}
	if err := json.Unmarshal(text, &sdi); err != nil {
		return "", "", fmt.Errorf("%s: %w", path, err)
	}
	return sdi.Table.Name, sdi.Table.Engine, nil
}
