package enroll

import (
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAddressChangeEditsOnlyTheWatchersOwnAddress(t *testing.T) {
	assert.Equal(t, `{raft: "[fd00::7]:7481", api: https://[fd00::7]:7480}, {raft: 110.0.0.1:7481}, hook: http://10.0.0.1:80`,
		replaceAddress(`{raft: "10.0.0.1:7481", api: https://10.0.0.1:7480}, {raft: 110.0.0.1:7481}, hook: http://10.0.0.1:80`,
			"10.0.0.1", "fd00::7"))
}

func TestHostAddressCountsAsGoneIfNoNetworkInterfaceHasIt(t *testing.T) {
	own := []net.Addr{&net.IPNet{IP: net.ParseIP("10.0.0.1")}}
	for address, gone := range map[string]bool{"10.0.0.1": false, "10.0.0.2": true, "db1.example.net": false, "": false} {
		assert.Equal(t, gone, isAddressGone(address, own), address)
	}
}
