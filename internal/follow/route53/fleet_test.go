package route53

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/publish"
)

const (
	fleetSize = 200
	// visitTime is a target's default timeout.
	visitTime = 10 * time.Second
)

// fleet is 200 products and a service that is 100 ms away.
type fleet struct {
	*service
	names    map[string]record.Names
	document *publish.Document
}

func product(i int) string { return fmt.Sprintf("p%03d", i) }

func newFleet(t testing.TB) *fleet {
	f := &fleet{service: newService(t), names: map[string]record.Names{},
		document: &publish.Document{Version: 1, Products: map[string]publish.Product{}}}
	f.latency = 100 * time.Millisecond
	for i := range fleetSize {
		f.names[product(i)] = record.Names{Writer: product(i) + ".example.net", Readers: product(i) + "-ro.example.net"}
		f.document.Products[product(i)] = document(1, "db1.example.net", "10.0.0.2", "10.0.0.3").Products["shop"]
	}
	return f
}

// fill gives the zone the records of the first document.
func (f *fleet) fill() *fleet {
	for name := range f.names {
		f.put(rrset{Name: name + ".example.net.", Type: "CNAME", TTL: 5, Records: []value{{"db1.example.net."}}},
			rrset{Name: name + "-ro.example.net.", Type: "A", TTL: 5, Records: []value{{"10.0.0.2"}, {"10.0.0.3"}}},
			rrset{Name: "_failoverd." + name + ".example.net.", Type: "TXT", TTL: 5, Records: []value{{`"failoverd epoch=1 version=1"`}}})
	}
	return f
}

// crowd puts records of others after those of each product.
func (f *fleet) crowd(each int) *fleet {
	for name := range f.names {
		for i := range each {
			f.put(rrset{Name: fmt.Sprintf("%sx%d.example.net.", name, i), Type: "A", TTL: 60, Records: []value{{"10.9.9.9"}}})
		}
	}
	return f
}

// promote publishes a document in which a product has a new writer.
func (f *fleet) promote(name string) {
	next := &publish.Document{Version: f.document.Version + 1, Products: maps.Clone(f.document.Products)}
	epoch := next.Products[name].Epoch + 1
	next.Products[name] = document(epoch, fmt.Sprintf("db%d.example.net", epoch), "10.0.0.2", "10.0.0.3").Products["shop"]
	f.document = next
}

// leads says whether a product's name leads to its writer.
func (f *fleet) leads(name string) bool {
	has := f.has(name + ".example.net.")
	return len(has) == 1 && has[0] == fmt.Sprintf("CNAME 5 [{%s.}]", f.document.Products[name].Writer.Host)
}

func (f *fleet) visit(ctx context.Context, c *Config) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, visitTime)
	defer cancel()
	return c.Sync(ctx, f.document, false)
}

// moveDuringVisits lets followers compare for a while, and then moves a writer. It does what "failoverd follow" does with a Mover: it
// ends the comparisons and calls Move. It returns how long the name led to the old writer.
func (f *fleet) moveDuringVisits(name string, after time.Duration, followers ...*Config) time.Duration {
	ctx, giveWay := context.WithCancel(f.t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	old := f.document
	f.promote(name)
	for _, c := range followers {
		wg.Go(func() {
			_, _ = c.Sync(ctx, old, false) // it may be cut short
			<-ctx.Done()
			moving, cancel := context.WithTimeout(f.t.Context(), visitTime)
			defer cancel()
			_, err := c.Move(moving, f.document, []string{name})
			assert.NoError(f.t, err)
		})
	}
	retry.Sleep(f.t.Context(), after)
	giveWay()
	began := time.Now()
	for !f.leads(name) && time.Since(began) < visitTime {
		retry.Sleep(f.t.Context(), 5*time.Millisecond)
	}
	return time.Since(began)
}

func TestSyncOfManyProductsBatchesWritesAndListsZoneOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		c := f.follower(f.names)
		_, err := f.visit(t.Context(), c)
		require.NoError(t, err)
		for name := range f.names {
			assert.True(t, f.leads(name), name)
		}
		assert.Equal(t, 7, f.counts()["Change"])

		changes, err := f.visit(t.Context(), c)
		require.NoError(t, err)
		assert.Empty(t, changes)
		assert.Equal(t, map[string]int{"List": 2}, f.counts())

		f.promote(product(199))
		_, err = f.visit(t.Context(), c)
		require.NoError(t, err)
		assert.True(t, f.leads(product(199)))
		assert.Equal(t, map[string]int{"List": 1, "Change": 1}, f.counts(), "the others were compared a moment ago")

		f.put(rrset{Name: product(7) + ".example.net.", Type: "A", TTL: 300, Records: []value{{"10.6.6.6"}}})
		_, err = f.visit(t.Context(), c)
		require.NoError(t, err)
		assert.True(t, f.leads(product(7)), "what somebody changed is put right")
	})
}

// The clock is synctest's: these times are the service's latency, its limits and our pauses.
func TestWriterChangeDoesNotWaitForFullSync(t *testing.T) {
	for name, prepare := range map[string]func(*fleet) *fleet{
		"the zone is up to date":         (*fleet).fill,
		"the zone is being filled":       func(f *fleet) *fleet { return f },
		"the zone has records of others": func(f *fleet) *fleet { return f.fill().crowd(6) },
		"others have used up the limit":  func(f *fleet) *fleet { f.requests.AllowN(time.Now(), 50); return f.fill() },
	} {
		for _, after := range []time.Duration{0, 250 * time.Millisecond, 1500 * time.Millisecond} {
			t.Run(fmt.Sprint(name, " ", after), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := prepare(newFleet(t))
					assert.Less(t, f.moveDuringVisits(product(199), after, f.follower(f.names), f.follower(f.names)), 2*time.Second)
				})
			})
		}
	}
}

func TestInitialSyncStartsWithProductsWhoseEpochIsOutdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t).fill()
		for name, p := range f.document.Products {
			p.Readers = p.Readers[:1]
			f.document.Products[name] = p
		}
		f.promote(product(199))
		changes, err := f.visit(t.Context(), f.follower(f.names))
		require.NoError(t, err)
		assert.Equal(t, "p199.example.net CNAME db2.example.net, TTL 5s", changes[0])
	})
}

func TestTwoFollowersCanPopulateOneZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		var wg sync.WaitGroup
		for range 2 {
			wg.Go(func() {
				c := f.follower(f.names)
				if _, err := f.visit(t.Context(), c); err != nil { // their batches may use up the limit on changes
					_, err = f.visit(t.Context(), c)
					assert.NoError(t, err)
				}
			})
		}
		wg.Wait()
		for name := range f.names {
			assert.True(t, f.leads(name), name)
		}
		assert.Positive(t, f.counts()["PriorRequestNotComplete"])
	})
}

func TestTwoFollowersStayWithinRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t).fill()
		f.latency = time.Millisecond
		var wg sync.WaitGroup
		for range 2 {
			wg.Go(func() {
				c := f.follower(f.names)
				for range 40 {
					_, err := c.Move(t.Context(), f.document, []string{product(199)})
					assert.NoError(t, err)
				}
			})
		}
		wg.Wait()
		assert.Equal(t, map[string]int{"List": 80}, f.counts())
	})
}

func TestSyncResumesWhereItTimedOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t).fill().crowd(3)
		f.latency = 3 * time.Second
		f.put(rrset{Name: product(199) + ".example.net.", Type: "A", TTL: 300, Records: []value{{"10.6.6.6"}}})
		c := f.follower(f.names)
		_, err := f.visit(t.Context(), c)
		require.ErrorContains(t, err, "50 of 200 products wait for the next try")
		_, err = f.visit(t.Context(), c)
		require.NoError(t, err)
		assert.True(t, f.leads(product(199)))
	})
}

func TestRejectedProductDoesNotBlockItsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.put(rrset{Name: product(5) + ".example.net.", Type: "MX", TTL: 300, Records: []value{{"10 mx.example."}}})
		_, err := f.visit(t.Context(), f.follower(f.names))
		require.ErrorContains(t, err, "product p005: ")
		for name := range f.names {
			assert.Equal(t, name != product(5), f.leads(name), name)
		}
	})
}

func TestProductsWithManyReadersMakeSmallerBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		maps.DeleteFunc(f.names, func(name string, _ record.Names) bool { return name >= product(33) })
		for name, p := range f.document.Products {
			for i := range 40 {
				p.Readers = append(p.Readers, publish.Server{Host: fmt.Sprintf("fd00:1111:2222:3333:4444:5555:6666:%x", 0x1000+i)})
			}
			f.document.Products[name] = p
		}
		_, err := f.visit(t.Context(), f.follower(f.names))
		require.NoError(t, err)
	})
}

// BenchmarkFleet measures how long a name leads to the old writer. Two followers share the account, and have just begun to compare.
func BenchmarkFleet(b *testing.B) {
	for _, c := range []struct {
		name    string
		prepare func(*fleet) *fleet
	}{
		{"one writer", (*fleet).fill},
		{"one writer in a zone of 10000 records", func(f *fleet) *fleet { return f.fill().crowd(47) }},
		{"one writer while the zone is filled", func(f *fleet) *fleet { return f }},
	} {
		b.Run(c.name, func(b *testing.B) {
			var sum, longest time.Duration
			for i := 0; b.Loop(); i++ {
				f := c.prepare(newFleet(b))
				took := f.moveDuringVisits(product(fleetSize-1-i*19%fleetSize), time.Duration(i%10)*150*time.Millisecond,
					f.follower(f.names), f.follower(f.names))
				sum, longest = sum+took, max(longest, took)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(sum.Milliseconds())/float64(b.N), "ms-mean")
			b.ReportMetric(float64(longest.Milliseconds()), "ms-longest")
		})
	}
}
