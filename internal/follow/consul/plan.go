package consul

import (
	"fmt"
	"net"
	"strconv"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/publish"
)

// planProduct returns the Consul operations that update one product's keys under root, and a description of the change. now has the current
// keys, and known the resolved host names. version is the config version, which is stored in the flags of the key "epoch".
func planProduct(root string, p publish.Product, version uint64, known record.Addresses, now map[string]kvPair) (change string,
	operations []txnOp, err error) {
	if p.Writer == nil {
		return "", nil, nil
	}
	stamp, held := record.StampOf(p, version), record.Stamp{}
	epoch, stamped := now[root+"/epoch"]
	site := string(now[root+"/site"].Value)
	if held.Epoch, err = strconv.ParseUint(string(epoch.Value), 10, 64); stamped && err == nil {
		held.Version = epoch.Flags
		_, _ = fmt.Sscanf(site, record.SiteFormat, &held.Site.Term, &held.Site.Leads) // only a product with a peer has that key
	}
	if stays, why := held.Outranks(p, version); why != "" {
		return "", nil, fmt.Errorf("%s is %s: it stays until a newer config arrives here; "+
			"if the watchers were founded anew, remove the key %[1]s/epoch", root, why)
	} else if stays {
		return "", nil, nil
	}
	if site != stamp.SiteText() {
		operations = append(operations, txnOp{Verb: "set", Key: root + "/site", Value: []byte(stamp.SiteText())})
	}
	addr, port := net.JoinHostPort(p.Writer.Host, strconv.Itoa(p.Writer.Port)), strconv.Itoa(p.Writer.Port)
	ipv4, ipv6 := firstIPs(p.Writer.Host, known)
	changed := false
	for _, want := range []struct{ key, value string }{
		{root, addr}, {root + "/hostname", p.Writer.Host}, {root + "/port", port}, {root + "/ipv4", ipv4}, {root + "/ipv6", ipv6},
	} {
		if has, there := now[want.key]; !there || string(has.Value) != want.value {
			operations = append(operations, txnOp{Verb: "set", Key: want.key, Value: []byte(want.value)})
			changed = true
		}
	}
	if !changed && stamped && held.SameWriter(stamp) {
		return "", nil, nil
	}
	// Of two followers that write at the same time, one fails here and looks again.
	operations = append(operations, txnOp{Verb: "cas", Key: root + "/epoch", Value: []byte(strconv.FormatUint(p.Epoch, 10)),
		Flags: version, Index: epoch.ModifyIndex})
	return fmt.Sprintf("%s is %s, epoch %d", root, addr, p.Epoch), operations, nil
}

// firstIPs returns the host's first IPv4 and IPv6 address. An unknown one is empty, which is better than keeping the old writer's.
func firstIPs(host string, known record.Addresses) (ipv4, ipv6 string) {
	found, _ := known.Of(host)
	for _, a := range found {
		if a.Is4() && ipv4 == "" {
			ipv4 = a.String()
		}
		if a.Is6() && ipv6 == "" {
			ipv6 = a.String()
		}
	}
	return ipv4, ipv6
}
