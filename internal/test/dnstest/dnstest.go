// Package dnstest gives a test's process a name server of its own, in memory. The package must not ask any other.
package dnstest

import (
	"context"
	"crypto/rand"
	"net"
	"strings"
	"sync"

	"github.com/miekg/dns"
)

// records has the IPv4 address of each name.
var records sync.Map

// It is set before any goroutine can resolve a name.
func init() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go answer(&dns.Conn{Conn: server})
		return client, nil
	}}
}

// Name returns addr, which is ip:port, with a new name for its host. known deletes that name from DNS, or brings it back.
func Name(addr string) (named string, known func(bool)) {
	ip, port, _ := net.SplitHostPort(addr)
	host := strings.ToLower(rand.Text()) + ".test"
	known = func(is bool) {
		if records.Delete(host + "."); is {
			records.Store(host+".", net.ParseIP(ip))
		}
	}
	known(true)
	return net.JoinHostPort(host, port), known
}

func answer(conn *dns.Conn) {
	defer conn.Close()
	query, err := conn.ReadMsg()
	if err != nil {
		return
	}
	reply, q := new(dns.Msg).SetReply(query), query.Question[0]
	reply.Authoritative = true
	if ip, known := records.Load(q.Name); !known {
		reply.Rcode = dns.RcodeNameError
	} else if q.Qtype == dns.TypeA {
		reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: ip.(net.IP)}}
	}
	_ = conn.WriteMsg(reply)
}
