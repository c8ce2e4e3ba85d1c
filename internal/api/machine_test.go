package api

import (
	"net/netip"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestMachineIsDescribedOnceASecondAtMost(t *testing.T) {
	looks, began := 0, time.Now()
	kept := keptMachine{describe: func() Machine { looks++; return Machine{Card: strconv.Itoa(looks)} }}
	assert.Equal(t, "1", kept.at(began).Card)
	assert.Equal(t, "1", kept.at(began.Add(999*time.Millisecond)).Card)
	assert.Equal(t, "2", kept.at(began.Add(time.Second)).Card)
}

func TestMachineSurvivesItsHeader(t *testing.T) {
	addresses := []netip.Addr{netip.MustParseAddr("10.0.0.1")}
	for _, m := range []Machine{{Addresses: addresses}, {Boot: "a", Network: "4026531840", Card: "02aa", Addresses: addresses}} {
		assert.Equal(t, m, ParseMachine(m.String()+" later=1"))
	}
}
