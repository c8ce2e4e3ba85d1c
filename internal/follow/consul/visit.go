package consul

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/publish"
)

const (
	// tries is how often a transaction is planned anew when others write to its products at the same time.
	tries = 5
	// productsAtOnce fit into one transaction: a product has six keys, and a transaction 64 operations at most.
	productsAtOnce = 10
)

// visit compares some products with the keys in Consul, and writes what differs.
type visit struct {
	agent    *agent
	prefix   string
	document *publish.Document
	dry      bool

	now      map[string]pair // the keys as they were last read
	known    record.Addresses
	changes  []string
	failures record.Failures
}

// visit reads the keys once. Products whose keys are from another epoch go first, and do not wait for the addresses of the others.
func (c *Config) visit(ctx context.Context, d *publish.Document, products []string, dry bool) (changes []string, err error) {
	a, err := c.agent()
	if err != nil {
		return nil, err
	}
	defer a.client.CloseIdleConnections()
	v := &visit{agent: a, prefix: c.prefix(), document: d, dry: dry, failures: record.Failures{}}
	if v.now, err = a.read(ctx, v.prefix+"/"); err != nil {
		return nil, err
	}
	var moved, others []string
	for _, name := range products {
		p := d.Products[name]
		switch epoch, stamped := v.now[v.epochKey(name)]; {
		case p.Writer == nil:
		case stamped && string(epoch.Value) != strconv.FormatUint(p.Epoch, 10):
			moved = append(moved, name)
		default:
			others = append(others, name)
		}
	}
	if err = v.bring(ctx, moved); err == nil {
		err = v.bring(ctx, others)
	}
	return v.changes, errors.Join(err, v.failures.Err())
}

func (v *visit) epochKey(product string) string { return v.prefix + "/" + product + "/epoch" }

// bring writes the keys of those products that need it. Its error says that Consul cannot be asked.
func (v *visit) bring(ctx context.Context, products []string) error {
	var hosts []string
	for _, name := range products {
		hosts = append(hosts, v.document.Products[name].Writer.Host)
	}
	if v.known = record.Resolve(ctx, hosts, record.System); ctx.Err() != nil {
		return ctx.Err()
	}
	outdated, _, _ := v.plan(products)
	for batch := range slices.Chunk(outdated, productsAtOnce) {
		if err := v.write(ctx, batch, tries); err != nil {
			return err
		}
	}
	return nil
}

// plan returns the products that are not as they should be, with their changes for people and for Consul.
func (v *visit) plan(products []string) (outdated, changes []string, operations []operation) {
	for _, name := range products {
		change, own, err := plan(v.prefix+"/"+name, v.document.Products[name], v.document.Version, v.known, v.now)
		if err != nil {
			v.failures[name] = err
		} else if len(own) > 0 {
			outdated, changes, operations = append(outdated, name), append(changes, change), append(operations, own...)
		}
	}
	return outdated, changes, operations
}

// write changes some products in one transaction. When that is refused and nobody else has written to them, it tries each alone,
// because a token may be good for some of them.
func (v *visit) write(ctx context.Context, products []string, tries int) error {
	products, changes, operations := v.plan(products)
	if len(products) == 0 {
		return nil
	}
	var refusal error
	if !v.dry {
		refusal = v.agent.commit(ctx, operations)
	}
	if refusal == nil {
		v.changes = append(v.changes, changes...)
		return nil
	}
	if !errors.Is(refusal, errRefused) {
		return refusal
	}
	overtaken, err := v.readAgain(ctx, products)
	switch {
	case err != nil:
		return err
	case overtaken && tries > 1:
		return v.write(ctx, products, tries-1)
	case len(products) > 1:
		for i := range products {
			if err := v.write(ctx, products[i:i+1], tries); err != nil {
				return err
			}
		}
	case overtaken:
		v.failures[products[0]] = refusal
	default:
		v.failures[products[0]] = fmt.Errorf("%w; a token must have write access to the key_prefix %q", refusal, v.prefix)
	}
	return nil
}

// readAgain says whether somebody has written to one of the products since they were read.
func (v *visit) readAgain(ctx context.Context, products []string) (overtaken bool, err error) {
	keys := v.prefix + "/"
	if len(products) == 1 {
		keys += products[0]
	}
	again, err := v.agent.read(ctx, keys)
	if err != nil {
		return false, err
	}
	overtaken = slices.ContainsFunc(products, func(name string) bool {
		return again[v.epochKey(name)].ModifyIndex != v.now[v.epochKey(name)].ModifyIndex
	})
	maps.DeleteFunc(v.now, func(key string, _ pair) bool { return strings.HasPrefix(key, keys) })
	maps.Copy(v.now, again)
	return overtaken, nil
}
