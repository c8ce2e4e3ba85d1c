package enroll

import (
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/config"
)

// isAddressGone reports whether address is an IP address that no interface has, because it has changed or belongs to a NAT.
func isAddressGone(address string, interfaces []net.Addr) bool {
	ip, err := netip.ParseAddr(address)
	return err == nil && !slices.ContainsFunc(interfaces, func(own net.Addr) bool {
		network, is := own.(*net.IPNet)
		return is && network.IP.Equal(ip.AsSlice())
	})
}

// applyReplacement gives this host the name of the host that the token replaces, if any. A host's address may change only with such a
// token.
func (e *enrollment) applyReplacement(grant api.Grant) error {
	switch e.replaces = grant.Replaces != ""; {
	case e.replaces && e.named && e.Name != grant.Replaces:
		return refusef("the token replaces %s, and this host has the name %s", grant.Replaces, e.Name).
			WithHelp("use it on a host that has not enrolled, without --name")
	case e.replaces:
		e.Name = grant.Replaces
	case e.goneAddress != "":
		return refusef("%s has enrolled with the address %s, which none of its interfaces has", e.Name, e.goneAddress).
			WithHelp("for a new address, take a token of \"failoverd token create --replace %s\". Behind a NAT, give --address %s",
				e.Name, e.goneAddress)
	}
	return nil
}

// updatedWatcherFiles returns the configuration files of a watcher that re-enrolls, with its new address. Manual edits are kept.
func (h *host) updatedWatcherFiles() (files []file) {
	edit := func(name string, change func(string) string) {
		text, err := os.ReadFile(etcPath(name))
		info, unknown := os.Stat(etcPath(name))
		if err == nil && unknown == nil {
			files = append(files, file{etcPath(name), change(string(text)), info.Mode().Perm()})
		}
	}
	if before, err := config.Load(etcPath("watcher.yaml")); err == nil { // else the step that checks it says what is wrong
		former, _, _ := net.SplitHostPort(before.Raft.Advertise)
		edit("watcher.yaml", func(text string) string { return replaceAddress(text, former, h.Address) })
	}
	return files
}

// replaceAddress replaces the host former by address in the API and Raft addresses of a watcher's configuration text.
func replaceAddress(text, former, address string) string {
	for _, port := range []string{apiPort, raftPort} {
		text = regexp.MustCompile(`([^\w.-])`+regexp.QuoteMeta(net.JoinHostPort(former, port))+`\b`).
			ReplaceAllString(text, "${1}"+net.JoinHostPort(address, port))
	}
	return text
}
