package local

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// batchEscapes undoes what the client does to a value in batch mode.
var batchEscapes = strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\t`, "\t", `\0`, "\x00")

// Profile reads how the server is configured.
func (s Server) Profile(ctx context.Context) (variables.Profile, error) {
	return variables.ReadProfile(func(query string) ([][]string, error) {
		rows, err := s.run(ctx, []string{query})
		for _, row := range rows {
			for i := range row {
				row[i] = batchEscapes.Replace(row[i])
			}
		}
		return rows, err
	})
}

// standInZone is the Time_zone_id under which an empty server knows the name of the master's time zone.
const standInZone = "4000000000"

func (l Likeness) zoneSQL() []string { return zoneSQL(l.wanted["time_zone"]) }

// zoneSQL returns the statements that let mysqld start with a named time zone while its tables of zones are empty. The rules of that zone
// come with the clone, before the server has any client.
func zoneSQL(zone string) []string {
	if zone == "" || zone == "SYSTEM" || strings.ContainsAny(zone[:1], "+-") {
		return nil
	}
	return []string{"INSERT IGNORE INTO mysql.time_zone VALUES (" + standInZone + ", 'N')",
		"INSERT IGNORE INTO mysql.time_zone_transition_type VALUES (" + standInZone + ", 0, 0, 0, 'UTC')",
		"INSERT IGNORE INTO mysql.time_zone_name VALUES (" + sqltext.String(zone) + ", " + standInZone + ")"}
}

// BeforeRestart prepares the empty server for a start with the likeness's options.
func (s Server) BeforeRestart(ctx context.Context, l Likeness) error {
	f, err := s.Facts(ctx)
	if err != nil {
		return err
	}
	statements := l.zoneSQL()
	for _, name := range f.Persisted {
		if _, wanted := l.wanted[name]; wanted { // it would win over the option file
			statements = append(statements, "RESET PERSIST IF EXISTS "+name)
		}
	}
	return s.execWithoutBinlog(ctx, f, statements)
}

// ForgetZone removes the name of a time zone that BeforeRestart has made up.
func (s Server) ForgetZone(ctx context.Context, l Likeness) error {
	if l.zoneSQL() == nil {
		return nil
	}
	var statements []string
	for _, table := range []string{"time_zone_name", "time_zone_transition_type", "time_zone"} {
		statements = append(statements, "DELETE FROM mysql."+table+" WHERE Time_zone_id = "+standInZone)
	}
	return s.execWithoutBinlogFresh(ctx, statements)
}

// Persist sets the variables that no option file can set, now and for each start.
func (s Server) Persist(ctx context.Context, l Likeness) error {
	statements := []string{"DO 0"}
	for _, setting := range l.Persisted {
		statements = append(statements, "SET PERSIST "+setting.Name+" = "+variables.Setting(setting).SQL())
	}
	_, err := s.run(ctx, statements, l.wanted[variables.InitConnect])
	return err
}

// SuspendUntilClone switches off, until the restart that ends a clone, what would keep failoverd's accounts out of the empty server.
// init_connect may need the master's tables. The policy for passwords may be stricter than when those accounts were made.
func (s Server) SuspendUntilClone(ctx context.Context) error {
	f, err := s.Facts(ctx)
	if err != nil {
		return err
	}
	statements := []string{"DO 0"}
	if f.Variables[variables.InitConnect] != "" {
		statements = append(statements, "SET GLOBAL "+variables.InitConnect+" = ''")
	}
	for _, lax := range variables.During(variables.Load, nil) {
		if _, exists := f.Variables[lax.Name]; exists && strings.HasPrefix(lax.Name, "validate_password") {
			statements = append(statements, "SET GLOBAL "+lax.Name+" = "+lax.SQL())
		}
	}
	return s.exec(ctx, statements...)
}

// AfterClone installs the master's plugins and components that the donor lacked. It returns what the server still lacks of the likeness.
func (s Server) AfterClone(ctx context.Context, l Likeness) (lacks []string, err error) {
	now, err := s.Profile(ctx)
	if err != nil {
		return nil, err
	}
	var install []string
	missing := l.missingLibraries(now)
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		if slices.Contains(l.master.Installed, name) {
			install = append(install, "INSTALL PLUGIN "+sqltext.Identifier(name)+" SONAME "+sqltext.String(missing[name]))
		}
	}
	for _, urn := range l.master.Components { // in the master's order, for one may need another
		if missing[urn] != "" {
			install = append(install, "INSTALL COMPONENT "+sqltext.String(urn))
		}
	}
	if len(install) == 0 {
		return l.Lacks(now), nil
	}
	failed := s.execWithoutBinlogFresh(ctx, install)
	if failed == nil {
		failed = s.setAddedVariables(ctx, l, now)
	}
	if now, err = s.Profile(ctx); failed != nil {
		return append(l.Lacks(now), failed.Error()), err
	}
	return l.Lacks(now), err
}

// setAddedVariables sets the variables that the server has got since its profile was before. In MySQL 8.0 a component reads its options
// only at the server's start.
func (s Server) setAddedVariables(ctx context.Context, l Likeness, before variables.Profile) error {
	now, err := s.Profile(ctx)
	if err != nil {
		return err
	}
	statements := []string{"DO 0"}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(l.wanted))) { // validate_password's counts come before its length
		_, had := before.Variables[name]
		if value, has := now.Variables[name]; has && !had && value != l.wanted[name] {
			statements = append(statements, "SET GLOBAL "+name+" = "+variables.Setting{Name: name, Value: l.wanted[name]}.SQL())
		}
	}
	return s.exec(ctx, statements...)
}
