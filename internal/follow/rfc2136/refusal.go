package rfc2136

import (
	"encoding/hex"
	"fmt"
	"time"

	"github.com/miekg/dns"
)

// refusalError returns the error for a DNS response that refuses a request, with advice.
func (s *session) refusalError(answer *dns.Msg) error {
	return fmt.Errorf("DNS server %s refuses with %s: %s", s.address(), rcodeName(answer), s.explainRefusal(answer))
}

func rcodeName(answer *dns.Msg) string {
	if tsig := answer.IsTsig(); tsig != nil && tsig.Error != 0 {
		return dns.RcodeToString[int(tsig.Error)]
	}
	if name, known := dns.RcodeToString[answer.Rcode]; known {
		return name
	}
	return fmt.Sprintf("code %d", answer.Rcode)
}

// explainRefusal returns the likely cause of the DNS server's error response, and what to correct.
func (s *session) explainRefusal(answer *dns.Msg) string {
	if tsig := answer.IsTsig(); tsig != nil {
		switch int(tsig.Error) {
		case dns.RcodeBadKey:
			return fmt.Sprintf("it knows no key %s with %s; put the key into its configuration, or correct key.name and key.algorithm",
				s.Key.Name, dns.CanonicalName(s.algorithm()))
		case dns.RcodeBadSig: // the same number as BADVERS
			return fmt.Sprintf("its key %s has another secret; correct key.secret", s.Key.Name)
		case dns.RcodeBadTime:
			return "the clocks differ" + s.describeClockSkew(tsig) + "; both machines need the time from the network (NTP)"
		}
	}
	switch answer.Rcode {
	case dns.RcodeNotAuth:
		return fmt.Sprintf("it is not the primary server of %s; correct server or zone", s.Zone)
	case dns.RcodeNotZone:
		return fmt.Sprintf("a name is not in its zone %s; correct zone, or the names under products", s.Zone)
	case dns.RcodeRefused:
		return fmt.Sprintf("the key %s may not do this; with BIND, allow it in the update-policy of %s", s.Key.Name, s.Zone)
	case dns.RcodeNotImplemented:
		return "it takes no dynamic updates"
	case dns.RcodeServerFailure:
		return "it failed; its own log says why. BIND must be able to write to the directory of the zone's file"
	}
	return "its own log may say why"
}

// describeClockSkew describes the clock skew to the DNS server, which sends its own time with a BADTIME error (RFC 8945, 5.2.3).
func (s *session) describeClockSkew(tsig *dns.TSIG) string {
	raw, err := hex.DecodeString(tsig.OtherData)
	if err != nil || len(raw) != 6 {
		return ""
	}
	var seconds int64
	for _, b := range raw {
		seconds = seconds<<8 | int64(b)
	}
	ahead := time.Unix(seconds, 0).Sub(s.now()).Round(time.Second)
	if ahead < 0 {
		return fmt.Sprintf(" (the server's is %s behind)", -ahead)
	}
	return fmt.Sprintf(" (the server's is %s ahead)", ahead)
}
