package enroll

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

type storedSettings struct {
	Backup
	settings map[string]string
	err      error
}

func (s storedSettings) Settings(context.Context) (map[string]string, error) {
	return s.settings, s.err
}

func TestRecoveryBringsTheSettingsBackOrSaysThatItDoesNot(t *testing.T) {
	var plan Plan
	h := &host{backup: storedSettings{settings: map[string]string{"max_connections": "2000", "init_connect": "DO 1"}}}
	h.restoreSettings(t.Context(), &plan)
	assert.Equal(t, map[string]string{"max_connections": "2000"}, h.variables, "the store gets no more rights than an operator")
	assert.Contains(t, fmt.Sprint(plan.Notes), "max_connections = 2000")

	h = &host{backup: storedSettings{err: errors.New("damaged")}}
	h.restoreSettings(t.Context(), &plan)
	assert.Contains(t, fmt.Sprint(plan.Notes), "does not come back")
}
