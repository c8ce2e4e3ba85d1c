package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
)

func TestRotationThatStopsHalfWayDoesNotSayThatNothingChanged(t *testing.T) {
	for want, begins := range map[int]bool{cli.ExitRefused: false, cli.ExitUnknown: true} {
		watcher := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet { // the command first asks whether it may see the passwords
				assert.NoError(t, json.NewEncoder(w).Encode(struct{}{}))
				return
			}
			var sofar api.Rotation
			assert.NoError(t, json.NewDecoder(r.Body).Decode(&sofar))
			if begins && sofar.ID == 0 {
				assert.NoError(t, json.NewEncoder(w).Encode(api.Rotation{ID: 7, Cleared: []string{"db3"}}))
				return
			}
			w.WriteHeader(http.StatusConflict)
			assert.NoError(t, json.NewEncoder(w).Encode(api.Errorf(api.Refused, "the replicas of db2 did not reconnect")))
		}))
		code, _, errs := alone(t, "passwords", "rotate", "shop", "--yes", "--endpoints", watcher.URL)
		watcher.Close()
		assert.Equal(t, want, code, errs)
		assert.Contains(t, inOneLine(errs), "the replicas of db2 did not reconnect")
	}
}
