package hosts

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/miekg/dns"
)

// domain follows a host's name in DNS. As on Ubuntu, a host's own name leads to 127.0.1.1 there.
const domain = ".shop.test"

// The ports that docs/getting-started.md asks for: at every host, and at the dump server.
const (
	ports     = "3306, 7480, 7481"
	dumpPorts = "63132-63164"
)

// DNSName is the name under which the other hosts find this one.
func (h *Host) DNSName() string { return h.Name + domain }

// serveNames starts the hosts' name server.
func (s *Site) serveNames(hosts []string) (err error) {
	if s.names, err = net.ListenPacket("udp", net.JoinHostPort(s.Subnet.Machine(), "53")); err != nil {
		return err
	}
	addresses := map[string]net.IP{}
	for _, name := range hosts {
		addresses[name+domain+"."] = net.ParseIP(s.Subnet.Address(name))
	}
	answer := func(w dns.ResponseWriter, query *dns.Msg) {
		reply, q := new(dns.Msg).SetReply(query), query.Question[0]
		reply.Authoritative = true
		if ip, known := addresses[q.Name]; !known {
			reply.Rcode = dns.RcodeNameError
		} else if q.Qtype == dns.TypeA {
			reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: ip}}
		}
		_ = w.WriteMsg(reply) // the host asks again
	}
	go func() { _ = dns.ActivateAndServe(nil, s.names, dns.HandlerFunc(answer)) }() // until Close
	return os.WriteFile(filepath.Join(s.dir, "resolv.conf"), []byte("nameserver "+s.Subnet.Machine()+"\n"), 0o644)
}

// OpenOnly sets the host's firewall, which rejects other hosts at every other port as firewalld does. Where the platform has SELinux, the
// user mysql connects only to the ports that Red Hat's policy calls MySQL's.
func (h *Host) OpenOnly(ctx context.Context, open ...string) error {
	const syn = "tcp flags & (syn | ack) == syn tcp dport != "
	confined := ""
	if h.site.Platform.SELinux {
		confined = "meta skuid 306 " + syn + "{ 1186, 3306, 63132-63164 } reject"
	}
	cmd := exec.CommandContext(ctx, "ip", "netns", "exec", h.site.Subnet.ID()+"-"+h.Name, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(`table ip site
		delete table ip site
		table ip site {
			chain in { type filter hook input priority 10; iifname != "lo" %s{ %s } reject with icmp type host-prohibited; }
			chain out { type filter hook output priority 10; %s; }
		}
		`, syn, strings.Join(open, ", "), confined))
	return run("set the firewall of "+h.Name, cmd)
}

// OpenAsDumpServer opens the ports of Getting started at a host that is the dump server in the place of db4.
func (h *Host) OpenAsDumpServer(ctx context.Context) error { return h.OpenUsual(ctx, dumpPorts) }

// OpenUsual opens the ports of Getting started, and further ones.
func (h *Host) OpenUsual(ctx context.Context, further ...string) error {
	if h.Name == "db4" {
		further = append(further, dumpPorts)
	}
	return h.OpenOnly(ctx, append(further, ports)...)
}
