package enroll

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestWaitLastsWhileTheCloneGetsFurther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle := idleWait{limit: time.Hour}
		for _, stage := range []string{"1%", "2%", "2%", "3%", "1%"} {
			assert.False(t, idle.isOver(stage), stage)
			time.Sleep(40 * time.Minute)
		}
		assert.True(t, idle.isOver("2%"), "it has started over")
	})
}
