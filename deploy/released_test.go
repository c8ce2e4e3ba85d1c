package deploy

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/test/released"
)

// everyInventoryKey is an inventory with each key that a release knew.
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

func TestConfigKeysOfEarlierReleasesAreStillAccepted(t *testing.T) {
	_, err := inventory.Parse("products.yaml", []byte(everyInventoryKey))
	require.NoError(t, err)
	known := map[string]bool{}
	for _, m := range regexp.MustCompile(`(\w+): `).FindAllStringSubmatch(strings.ReplaceAll(everyInventoryKey, ":\n", ": \n"), -1) {
		known[m[1]] = true
	}
	for _, file := range []any{config.Config{}, config.Dump{}, follow.Config{}} {
		addKeys(reflect.TypeOf(file), known)
	}
	keys, err := released.Lines("yaml-keys.txt")
	require.NoError(t, err)
	for _, key := range keys {
		assert.True(t, known[key], "%s is no key of any file any more", key)
	}
}

// addKeys notes the YAML keys of a type and of those in it.
func addKeys(of reflect.Type, known map[string]bool) {
	switch of.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		addKeys(of.Elem(), known)
	case reflect.Struct:
		for field := range of.NumField() {
			key, _, _ := strings.Cut(of.Field(field).Tag.Get("yaml"), ",")
			if key != "" && key != "-" {
				known[key] = true
				addKeys(of.Field(field).Type, known)
			}
		}
	}
}
