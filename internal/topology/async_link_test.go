package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLinkWithInactiveSemiSyncIsRestartedOnlyIfItsSourceHasThePlugin(t *testing.T) {
	inactive := at("c", func(f *Facts) { f.Link.SemiSyncInactive = true })
	for _, installed := range []bool{true, false} {
		match, _ := replicaAstray(changed(t, inactive, at("b", func(f *Facts) { f.Source.Installed = installed })))
		assert.Equal(t, installed, match.why == "c has semi-sync enabled, but connected without it", match.why)
	}
}

func lingers(f *Facts) { f.ReplicaSemiSync, f.Link.SemiSyncLingers = false, true }

func TestLateSemiSyncBreaksASecondChannelOnlyAtAnAcker(t *testing.T) {
	inactive := func(f *Facts) { f.Link.SemiSyncInactive = true }
	for name, late := range map[string]func(*Facts){"b": inactive, "c": inactive, "d": lingers} {
		for _, channels := range [][]string{nil, {"crm"}} {
			_, reconnects := replicaAstray(changed(t, at(name, late), at(name, func(f *Facts) { f.Channels = channels }),
				at("b", func(f *Facts) { f.Source.Installed = true })))
			assert.Equal(t, name == "b" || channels == nil, reconnects, "%s with %v", name, channels)
		}
	}
}

func TestLastAckerStaysOneWhileItsSemiSyncLingers(t *testing.T) {
	assert.True(t, changed(t, at("b", lingers)).IsLastAcker("b"))
}

func TestFeedWhoseSemiSyncLingersIsUnsafe(t *testing.T) {
	site := &Site{Role: SiteStandby, Peer: Peer{Name: "us", Hosts: []string{"us1:3306"}}}
	for _, lingering := range []bool{true, false} {
		p := changed(t, at("a", func(f *Facts) { f.Feed = &Link{SourceAddr: "us1:3306", IO: On, SemiSyncLingers: lingering} }))
		p.Chain.Site = site
		_, unsafe := feedUnsafe(p, site)
		assert.Equal(t, lingering, unsafe)
	}
}
