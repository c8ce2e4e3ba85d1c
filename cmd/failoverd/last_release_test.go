package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/test/released"
)

func TestAllThatTheManualOfTheLastReleaseShowsStillExists(t *testing.T) {
	shown := func(list string) []string {
		lines, err := released.Lines(list)
		require.NoError(t, err)
		return lines
	}
	flags := flagsByCommand()
	for _, line := range shown("commands.tsv") {
		command, names, _ := strings.Cut(line, "\t")
		assert.Subset(t, flags[command], append(strings.Fields(names), "--help"), command)
	}
	keys := yamlKeys(t)
	for _, key := range shown("yaml-keys.txt") {
		assert.True(t, keys[key], "%s is no key of any file any more", key)
	}
	assert.Subset(t, metricNames(t), shown("metrics.txt"))
	url := newShell(t).env["FAILOVERD_ENDPOINTS"]
	for _, route := range shown("routes.txt") {
		assertRouteExists(t, url, route)
	}
}

func flagsByCommand() map[string][]string {
	all := map[string][]string{}
	cli.WalkCommands(newRootCommand(&cli.Kit{}), func(cmd *cobra.Command) {
		cmd.InitDefaultHelpFlag()
		cmd.Flags().VisitAll(func(f *pflag.Flag) { all[cmd.CommandPath()] = append(all[cmd.CommandPath()], "--"+f.Name) })
	})
	return all
}

func assertRouteExists(t *testing.T, url, route string) {
	method, path, _ := strings.Cut(route, " ")
	path = strings.NewReplacer("{product}", "shop", "{server}", "db1", "{id}", "1", "{version}", "1").Replace(path)
	request, err := http.NewRequestWithContext(t.Context(), method, url+path, nil)
	require.NoError(t, err)
	answer, err := http.DefaultClient.Do(request)
	require.NoError(t, err, route)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK { // the body of a stream never ends
		text, err := io.ReadAll(answer.Body)
		require.NoError(t, err, route)
		assert.NotContains(t, string(text), "there is no "+method+" ", route)
	}
}

// metricNames reads the source, for no scene has every metric.
func metricNames(t *testing.T) (names []string) {
	files, err := filepath.Glob("../../internal/metrics/*.go")
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(`gauge\("(\w+)"`).FindAllStringSubmatch(string(text), -1) {
			names = append(names, "failoverd_"+m[1])
		}
	}
	return names
}

// everyInventoryKey is an inventory with each key that the last release knows.
const everyInventoryKey = `
products:
  shop:
    durability: semi-sync
    ackers: [candidate, slave]
    acks: 1
    rebuild: auto
    deadAfter: 3s
    linkDeadAfter: 2s
    holdDown: 10m
    probeEvery: 500ms
    writeProbe: 1s
    hangAfter: 10s
    killAfter: 5s
    maxApplyLag: 1s
    syncRelayLog: true
    verifyEvery: 168h
    maxReaderLag: 30s
    purgeLogs: true
    warmCandidate: true
    settings: {max_connections: 2000}
    servers:
      - {name: db1, host: 10.0.0.1, port: 3306, zone: a, seat: master}
      - {name: db2, host: 10.0.0.2, seat: candidate, promote: prefer}
      - {name: db3, host: 10.0.0.3, seat: slave, promote: never, delay: 1h}
  wiki:
    aloneAfter: 30s
    maxLoss: 10s
    servers:
      - {name: db1, host: 10.0.1.1, seat: master}
      - {name: db2, host: 10.0.1.2, seat: candidate}
`

func yamlKeys(t *testing.T) map[string]bool {
	_, err := inventory.Parse("products.yaml", []byte(everyInventoryKey))
	require.NoError(t, err)
	known := map[string]bool{}
	for _, m := range regexp.MustCompile(`(\w+):\s`).FindAllStringSubmatch(everyInventoryKey, -1) {
		known[m[1]] = true
	}
	for _, file := range []any{config.Config{}, config.Dump{}, follow.Config{}} {
		addKeys(reflect.TypeOf(file), known)
	}
	return known
}

// addKeys notes the YAML keys of a type and of those in it.
func addKeys(of reflect.Type, known map[string]bool) {
	switch of.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		addKeys(of.Elem(), known)
	case reflect.Struct:
		for field := range of.Fields() {
			key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
			if key != "" && key != "-" {
				known[key] = true
				addKeys(field.Type, known)
			}
		}
	}
}
