package rfc2136

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/failoverd/failoverd/internal/follow/record"
)

const (
	responseTimeout  = 3 * time.Second // for one answer
	tsigFudgeSeconds = 300             // seconds that the clocks may differ (RFC 8945, 10)
	// maxPipelinedNames is how many names are queried before the first response is read. Their queries fit into the socket's buffer.
	maxPipelinedNames = 60
)

// updateLimit keeps an update below the 64 kB limit of a DNS message, even with the longest names.
var updateLimit = record.Size{Sets: 80, Records: 80, Chars: 16000}

// session is one TCP connection to the zone's primary server. Queries are signed too, because a server may show each key its own view.
type session struct {
	*Config
	secret     string
	connection *dns.Conn
	now        func() time.Time
}

var _ record.Zone = (*session)(nil)

func (c *Config) dial(ctx context.Context) (*session, error) {
	secret, err := c.secret()
	if err != nil {
		return nil, err
	}
	connection, err := (&dns.Client{Net: "tcp", Timeout: responseTimeout}).DialContext(ctx, c.address())
	if err != nil {
		return nil, fmt.Errorf("the DNS server does not answer: %w", err)
	}
	return &session{Config: c, secret: secret, connection: connection, now: time.Now}, nil
}

// exchange sends all messages and then reads the responses, in one round trip (RFC 7766, 6.2.1.1). The responses are in the order of the
// messages. All but refusals have a verified signature.
func (s *session) exchange(ctx context.Context, messages ...*dns.Msg) ([]*dns.Msg, error) {
	answers, err := s.pipeline(messages)
	if err != nil {
		return nil, fmt.Errorf("DNS server %s: %w", s.address(), cmp.Or(ctx.Err(), err))
	}
	for _, answer := range answers {
		if tsig := answer.IsTsig(); tsig != nil && tsig.Error != 0 {
			return nil, s.refusalError(answer)
		}
	}
	return answers, nil
}

// pipeline signs and sends all messages, then reads the responses and returns them in the same order. It verifies the signature of all but
// refusals.
func (s *session) pipeline(messages []*dns.Msg) ([]*dns.Msg, error) {
	if err := s.connection.SetWriteDeadline(time.Now().Add(responseTimeout)); err != nil {
		return nil, err
	}
	signatures := make([]string, len(messages))
	for i, m := range messages {
		m.Id = uint16(i)
		m.SetTsig(dns.CanonicalName(s.Key.Name), s.algorithm(), tsigFudgeSeconds, s.now().Unix())
		signed, signature, err := dns.TsigGenerate(m, s.secret, "", false)
		if err != nil {
			return nil, err
		}
		if _, err := s.connection.Write(signed); err != nil {
			return nil, err
		}
		signatures[i] = signature
	}
	answers := make([]*dns.Msg, len(messages))
	for range messages {
		if err := s.connection.SetReadDeadline(time.Now().Add(responseTimeout)); err != nil {
			return nil, err
		}
		raw, err := s.connection.ReadMsgHeader(nil)
		if err != nil {
			return nil, err
		}
		answer := new(dns.Msg)
		if err := answer.Unpack(raw); err != nil {
			return nil, err
		}
		if int(answer.Id) >= len(answers) || answers[answer.Id] != nil {
			return nil, errors.New("it answers what was not asked")
		}
		answers[answer.Id] = answer
		if isRefusal(answer) {
			continue
		}
		if answer.IsTsig() == nil {
			return nil, errors.New("its answer is not signed")
		}
		if err := dns.TsigVerify(raw, s.secret, signatures[answer.Id], false); err != nil {
			return nil, err
		}
	}
	return answers, nil
}

// isRefusal reports whether a DNS response has an error code other than NXDOMAIN.
func isRefusal(answer *dns.Msg) bool {
	return answer.Rcode != dns.RcodeSuccess && answer.Rcode != dns.RcodeNameError
}

// Read queries the records of the first names, as many as fit into one round trip, and returns an entry for each.
func (s *session) Read(ctx context.Context, names []string) ([]record.Entry, error) {
	names = names[:min(len(names), maxPipelinedNames)]
	var questions []*dns.Msg
	var about []int // the name of each question
	for i, name := range names {
		types := []uint16{dns.TypeA, dns.TypeAAAA} // a name that is a CNAME shows it to every question
		if record.IsStamp(name) {
			types = []uint16{dns.TypeTXT}
		}
		for _, of := range types {
			m := new(dns.Msg).SetQuestion(name, of)
			m.RecursionDesired = false
			questions, about = append(questions, m), append(about, i)
		}
	}
	answers, err := s.exchange(ctx, questions...)
	if err != nil {
		return nil, err
	}
	entries := make([]record.Entry, len(names))
	for i, answer := range answers {
		name, entry := names[about[i]], &entries[about[i]]
		switch {
		case isRefusal(answer):
			entry.Err = s.refusalError(answer)
		case !answer.Authoritative:
			entry.Err = fmt.Errorf("DNS server %s does not have the zone %s itself: name its primary server", s.address(), s.Zone)
		}
		for _, rr := range answer.Answer {
			if strings.EqualFold(rr.Header().Name, name) {
				entry.Sets = addRecord(entry.Sets, name, rr)
			}
		}
	}
	return entries, nil
}

// addRecord adds a DNS record to the set of its name and type. It ignores types that failoverd does not manage.
func addRecord(sets []record.Set, name string, rr dns.RR) []record.Set {
	of, value := record.Type(dns.TypeToString[rr.Header().Rrtype]), ""
	switch rr := rr.(type) {
	case *dns.A:
		value = rr.A.String()
	case *dns.AAAA:
		value = rr.AAAA.String()
	case *dns.CNAME:
		value = record.FullName(rr.Target)
	case *dns.TXT:
		value = strings.Join(rr.Txt, "")
	default: // a signature of the zone
		return sets
	}
	at := slices.IndexFunc(sets, func(s record.Set) bool { return s.Name == name && s.Type == of })
	if at < 0 {
		at = len(sets)
		sets = append(sets, record.Set{Name: name, Type: of, TTL: time.Duration(rr.Header().Ttl) * time.Second})
	}
	if !slices.Contains(sets[at].Values, value) {
		sets[at].Values = append(sets[at].Values, value)
		slices.Sort(sets[at].Values)
	}
	return sets
}

// Limit returns the size of the largest batch that fits into one DNS UPDATE message.
func (s *session) Limit() record.Size { return updateLimit }

// Change sends the updates as one atomic DNS UPDATE. Its prerequisite is that each product's version record (record.Stamp) is unchanged.
func (s *session) Change(ctx context.Context, updates []record.Update) error {
	m := new(dns.Msg).SetUpdate(dns.Fqdn(s.Zone))
	var aliases []record.Set
	for _, u := range updates {
		if expected, next := u.Stamps(); expected != nil {
			m.Used(toRRs(*expected))
		} else {
			m.RRsetNotUsed(toRRs(next))
		}
		for _, set := range u.Remove {
			m.RemoveRRset(toRRs(set)[:1])
		}
		for _, set := range u.Add {
			m.Insert(toRRs(set))
			if set.Type == record.CNAME {
				aliases = append(aliases, set)
			}
		}
	}
	answers, err := s.exchange(ctx, m)
	if err != nil {
		return err
	}
	switch answer := answers[0]; answer.Rcode {
	case dns.RcodeSuccess:
		return s.verifyCNAMEs(ctx, aliases)
	case dns.RcodeNXRrset, dns.RcodeYXRrset:
		return record.Refusal{Reason: errors.New("somebody else changed the records at the same time")}
	case dns.RcodeRefused, dns.RcodeNotZone:
		return record.Refusal{Reason: s.refusalError(answer)}
	default:
		return s.refusalError(answer)
	}
}

// verifyCNAMEs checks that the server has stored the CNAMEs that it accepted. A server silently ignores a CNAME whose name has other
// records (RFC 2136, 3.4.2.2).
func (s *session) verifyCNAMEs(ctx context.Context, aliases []record.Set) error {
	var questions []*dns.Msg
	for _, set := range aliases {
		m := new(dns.Msg).SetQuestion(set.Name, dns.TypeCNAME)
		m.RecursionDesired = false
		questions = append(questions, m)
	}
	answers, err := s.exchange(ctx, questions...)
	if err != nil {
		return err
	}
	for i, answer := range answers {
		if isRefusal(answer) {
			return s.refusalError(answer)
		}
		if !slices.ContainsFunc(answer.Answer, func(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeCNAME }) {
			return record.Refusal{Reason: fmt.Errorf("%s does not become a CNAME of %s: it has records of other types, and a CNAME cannot "+
				"be beside them; remove those, or name another one under products", strings.TrimSuffix(aliases[i].Name, "."), aliases[i].Values[0])}
		}
	}
	return nil
}

func toRRs(set record.Set) []dns.RR {
	var out []dns.RR
	for _, value := range set.Values {
		header := dns.RR_Header{Name: set.Name, Class: dns.ClassINET, Ttl: uint32(set.TTL / time.Second)}
		switch set.Type {
		case record.A:
			header.Rrtype = dns.TypeA
			out = append(out, &dns.A{Hdr: header, A: net.ParseIP(value)})
		case record.AAAA:
			header.Rrtype = dns.TypeAAAA
			out = append(out, &dns.AAAA{Hdr: header, AAAA: net.ParseIP(value)})
		case record.CNAME:
			header.Rrtype = dns.TypeCNAME
			out = append(out, &dns.CNAME{Hdr: header, Target: value})
		case record.TXT:
			header.Rrtype = dns.TypeTXT
			out = append(out, &dns.TXT{Hdr: header, Txt: []string{value}})
		}
	}
	return out
}
