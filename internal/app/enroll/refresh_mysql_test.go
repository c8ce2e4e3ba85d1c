package enroll

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestServerBehindNATIsReachedWhereItListens(t *testing.T) {
	for bind, want := range map[string]string{"*": "localhost:3307", "::": "localhost:3307", "0.0.0.0": "localhost:3307",
		"192.168.0.3,127.0.0.1": "192.168.0.3:3307", "fd00::3": "[fd00::3]:3307", "db3.internal": "db3.internal:3307"} {
		assert.Equal(t, want, localAddress(bind, 3307), bind)
	}
}
