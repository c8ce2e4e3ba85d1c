package demo

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestLostWriteCheckIsRetriedUntilItCompletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScreen(&stage.Stage{Chain: &testenv.Chain{}})
		promoted := time.Now().Add(time.Minute)
		busyMaster := func(ctx context.Context) (ledger.Verdict, error) {
			if time.Now().Before(promoted) {
				return ledger.Verdict{}, errors.New("the master changes just now")
			}
			wait(ctx, 3*checkTimeout)
			return ledger.Verdict{Acked: 7}, ctx.Err()
		}
		s.start(func() { s.checkWrites(t.Context(), busyMaster) })
		s.askCheck()
		time.Sleep(time.Second)
		assert.Equal(t, "the master changes just now", s.snapshot().check.trouble)

		time.Sleep(2 * time.Minute)
		assert.Empty(t, s.snapshot().check.trouble)
		var log []string
		for _, e := range s.snapshot().events {
			log = append(log, e.text)
		}
		assert.Equal(t, []string{"cannot check for lost writes yet, and tries again: the master changes just now",
			"checked: all 7 acknowledged writes are on the master"}, log)
	})
}

func TestLostWriteCheckStopsWhenTheDemoExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), settleTime)
		defer cancel()
		noMaster := errors.New("there is no master")
		_, err := judgeUntilDone(ctx, func(context.Context) (ledger.Verdict, error) { return ledger.Verdict{}, noMaster }, func(error) {})
		assert.ErrorIs(t, err, noMaster)
	})
}
