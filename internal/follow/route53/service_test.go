package route53

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/stretchr/testify/assert"
	"golang.org/x/time/rate"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// The forms in which Route 53 takes and shows records (API reference, 2013-04-01).
type (
	rrset struct {
		Name, Type    string
		SetIdentifier string `xml:",omitempty"`
		TTL           int64
		Records       []value `xml:"ResourceRecords>ResourceRecord"`
	}
	value   struct{ Value string }
	listing struct {
		XMLName                        xml.Name `xml:"https://route53.amazonaws.com/doc/2013-04-01/ ListResourceRecordSetsResponse"`
		Sets                           []rrset  `xml:"ResourceRecordSets>ResourceRecordSet"`
		IsTruncated                    bool
		NextRecordName, NextRecordType string `xml:",omitempty"`
		MaxItems                       int
	}
	batch struct {
		XMLName xml.Name `xml:"https://route53.amazonaws.com/doc/2013-04-01/ ChangeResourceRecordSetsRequest"`
		Changes []struct {
			Action string
			Set    rrset `xml:"ResourceRecordSet"`
		} `xml:"ChangeBatch>Changes>Change"`
	}
)

// service is a Route 53 with one zone. It keeps the rules that this package counts on: a batch is done as a whole or not
// at all, DELETE needs the set as it is, CREATE needs that it is not there, and a CNAME has its name for itself.
//
// It has the documented limits: 50 requests at once and then 10 a second, 300 sets a page, 1,000 records and 32,000 characters a
// batch, and one batch at a time. The limit on changes, 500 at once and then 100 a second, is an assumption.
type service struct {
	t testing.TB
	// latency is how long a request travels, and how long a batch keeps the zone busy.
	latency           time.Duration
	requests, changes *rate.Limiter
	// before is called once, with the first batch.
	before func()

	mu       sync.Mutex
	sets     map[string][]rrset // by position
	changing bool
	answered map[string]int // by List, Change or the code of an error
}

func newService(t testing.TB) *service {
	s := &service{t: t, requests: rate.NewLimiter(10, 50), changes: rate.NewLimiter(100, 500), sets: map[string][]rrset{},
		answered: map[string]int{}}
	s.put(rrset{Name: "example.net.", Type: "NS", TTL: 172800, Records: []value{{"ns.example."}}})
	return s
}

// position is where a name is in a listing.
func position(name string) (key string) {
	for label := range strings.SplitSeq(strings.TrimSuffix(name, "."), ".") {
		key = label + "." + key
	}
	return key
}

// put replaces all that the names have.
func (s *service) put(sets ...rrset) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, set := range sets {
		s.sets[position(set.Name)] = []rrset{set}
	}
}

// follower returns a config whose requests reach the service without a network.
func (s *service) follower(products map[string]record.Names) *Config {
	return &Config{Zone: "Z123", Products: products, zone: newZone(aws.Config{HTTPClient: s, BaseEndpoint: aws.String("http://127.0.0.1"),
		Credentials: credentials.NewStaticCredentialsProvider("AKTEST", "secret", "")}, "Z123")}
}

// Do implements aws.HTTPClient. A request that has arrived is served, even if its client does not wait.
func (s *service) Do(r *http.Request) (*http.Response, error) {
	if !retry.Sleep(r.Context(), s.latency) {
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w.Result(), r.Context().Err()
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	assert.Equal(s.t, "/2013-04-01/hostedzone/Z123/rrset", strings.TrimSuffix(r.URL.Path, "/"))
	assert.True(s.t, strings.HasPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential=AKTEST/"))
	assert.Contains(s.t, r.Header.Get("Authorization"), "/us-east-1/route53/aws4_request")
	code, why := "Throttling", "Rate exceeded"
	switch {
	case !s.requests.Allow():
	case r.Method == http.MethodGet:
		code, why = "List", ""
		assert.NoError(s.t, xml.NewEncoder(w).Encode(s.list(r)))
	default:
		if code, why = s.change(r); why == "" {
			fmt.Fprint(w, `<ChangeResourceRecordSetsResponse><ChangeInfo><Id>/change/C1</Id><Status>PENDING</Status>`+
				`<SubmittedAt>2026-01-01T00:00:00Z</SubmittedAt></ChangeInfo></ChangeResourceRecordSetsResponse>`)
		}
	}
	if why != "" {
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(w, `<ErrorResponse><Error><Type>Sender</Type><Code>%s</Code><Message>%s</Message></Error></ErrorResponse>`, code, why)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered[code]++
}

func (s *service) list(r *http.Request) listing {
	s.mu.Lock()
	defer s.mu.Unlock()
	asked, _ := strconv.Atoi(r.URL.Query().Get("maxitems"))
	out, start := listing{MaxItems: min(cmp.Or(asked, 300), 300)}, position(r.URL.Query().Get("name"))
	for _, key := range slices.Sorted(maps.Keys(s.sets)) {
		if key < start {
			continue
		}
		for _, set := range s.sets[key] {
			if len(out.Sets) == out.MaxItems {
				out.IsTruncated, out.NextRecordName, out.NextRecordType = true, set.Name, set.Type
				return out
			}
			out.Sets = append(out.Sets, set)
		}
	}
	return out
}

// change returns an empty why when it made the changes.
func (s *service) change(r *http.Request) (code, why string) {
	var b batch
	if err := xml.NewDecoder(r.Body).Decode(&b); err != nil {
		return "InvalidInput", err.Error()
	}
	records, chars := 0, 0
	for _, change := range b.Changes {
		for _, v := range change.Set.Records {
			records, chars = records+1, chars+len(v.Value)
		}
	}
	if !assert.True(s.t, records <= 1000 && chars <= 32000, "%d records with %d characters", records, chars) {
		return "InvalidChangeBatch", "too large"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if before := s.before; before != nil {
		s.before = nil
		s.mu.Unlock()
		before()
		s.mu.Lock()
	}
	if s.changing {
		return "PriorRequestNotComplete", "a prior request is not complete"
	}
	if !s.changes.AllowN(time.Now(), len(b.Changes)) {
		return "Throttling", "Rate exceeded"
	}
	s.changing = true
	s.mu.Unlock()
	retry.Sleep(s.t.Context(), s.latency)
	s.mu.Lock()
	s.changing = false
	return s.apply(b)
}

func (s *service) apply(b batch) (code, why string) {
	next := map[string][]rrset{}
	for _, change := range b.Changes {
		key := position(change.Set.Name)
		has, touched := next[key]
		if !touched {
			has = slices.Clone(s.sets[key])
		}
		at := slices.IndexFunc(has, func(h rrset) bool { return h.Type == change.Set.Type })
		cname := slices.ContainsFunc(has, func(h rrset) bool { return h.Type == "CNAME" || change.Set.Type == "CNAME" })
		switch {
		case change.Action == "DELETE" && at >= 0 && fmt.Sprint(has[at]) == fmt.Sprint(change.Set):
			next[key] = slices.Delete(has, at, at+1)
		case change.Action == "CREATE" && at < 0 && !cname:
			next[key] = append(has, change.Set)
		default:
			return "InvalidChangeBatch", fmt.Sprint(change.Action, " ", change.Set.Name, " ", change.Set.Type)
		}
	}
	maps.Copy(s.sets, next)
	return "Change", ""
}

// has returns a name's records as "TYPE TTL [{VALUE}…]".
func (s *service) has(name string) (out []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, set := range s.sets[position(name)] {
		out = append(out, fmt.Sprint(set.Type, " ", set.TTL, " ", set.Records))
	}
	return out
}

// counts returns how the requests since its last call were answered.
func (s *service) counts() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.answered
	s.answered = map[string]int{}
	return out
}
