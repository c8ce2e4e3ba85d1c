package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
)

func TestBackupCommandsExplainMissingBackups(t *testing.T) {
	s := newShell(t)
	empty := "--store file://" + t.TempDir()
	good := filepath.Join(t.TempDir(), "dump.yaml")
	require.NoError(t, os.WriteFile(good,
		[]byte("product: shop\nserver: {name: db4, addr: \"127.0.0.1:1\"}\nmysql: {user: d, password: {env: X}}\n"+
			"stores: [{name: here, url: \"file://"+t.TempDir()+"\"}]\n"), 0o600))
	for _, c := range []struct {
		line string
		code int
		out  string
		says []string
	}{
		{"backup ls shop", cli.ExitUsage, "", []string{"dump.yaml", "--store s3://BUCKET/PREFIX or file:///DIR"}},
		{"backup ls shop " + empty, cli.ExitDone, "no snapshots of shop yet\n", nil},
		{"backup ls shop -o json " + empty, cli.ExitDone, "[]\n", nil},
		{"backup ls shop --config " + good, cli.ExitDone, "no snapshots of shop yet\n", nil},
		{"backup ls blog --config " + good, cli.ExitUsage, "", []string{"is the configuration of product shop, not of blog"}},
		{"backup ls shop --store ftp://x", cli.ExitUsage, "", []string{"neither s3 nor file"}},
		{"backup show shop " + empty, cli.ExitUsage, "", []string{"shop has none yet", "\"failoverd backup ls shop\" lists them"}},
		{"backup verify shop 2026 " + empty, cli.ExitUsage, "", []string{`none of the name "2026"`}},
		{"backup drill shop " + empty, cli.ExitUsage, "", []string{"shop has none yet"}},
		{"backup restore shop " + empty, cli.ExitUsage, "", []string{"--into or --new"}},
		{"backup restore shop --new /nowhere --into h:1 " + empty, cli.ExitUsage, "", []string{"--into and --new"}},
		{"backup restore shop --into no:where:1 " + empty, cli.ExitUsage, "", []string{"is not host:port"}},
		{"backup restore shop --new /nowhere --to-time noon " + empty, cli.ExitUsage, "", []string{"is not a time such as"}},
		{"backup restore shop --new /nowhere --to-gtid x " + empty, cli.ExitUsage, "", []string{"--to-gtid"}},
		{"backup restore shop --new /nowhere --table orders " + empty, cli.ExitUsage, "", []string{"is not database.table"}},
		{"backup restore shop --new /nowhere --replace " + empty, cli.ExitUsage, "", []string{"need --table or --database"}},
		{"backup restore shop --new /nowhere --table a.b --database c --as d " + empty, cli.ExitUsage, "", []string{"--as names one copy"}},
		{"backup restore shop --new /nowhere --table a.b --as a.b " + empty, cli.ExitUsage, "", []string{"is the name that it has"}},
		{"backup restore shop --new /nowhere --table a.b --as c. " + empty, cli.ExitUsage, "", []string{"is neither a table's name"}},
		{"backup restore shop --new /nowhere --table a.b --as c --replace " + empty, cli.ExitUsage, "", []string{"--as and --replace"}},
		{"backup restore shop --new /nowhere --to-time 2020-01-01T00:00:00Z " + empty, cli.ExitUsage, "",
			[]string{"none from before 2020-01-01 00:00:00 UTC"}},
		{"backup restore shop --new /nowhere " + empty, cli.ExitUsage, "", []string{"shop has none yet"}},
		{"backup run --config /nowhere", cli.ExitUsage, "", []string{"/nowhere"}},
	} {
		t.Run(c.line, func(t *testing.T) {
			code, out, errs := s.run(c.line)
			assert.Equal(t, c.code, code, errs)
			assert.Equal(t, c.out, out)
			for _, text := range c.says {
				assert.Contains(t, errs, text)
			}
		})
	}
}
