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
	// maxAttempts limits how often a transaction is replanned after concurrent writes to its products.
	maxAttempts = 5
	// productsPerTxn is how many products fit into one transaction: each has six keys, and the limit is 64 operations.
	productsPerTxn = 10
)

// syncRun is the state of one sync: it compares products with their keys in Consul, and writes the differences.
type syncRun struct {
	agent    *agent
	prefix   string
	document *publish.Document
	dry      bool // only compare, write nothing

	now      map[string]kvPair // the keys as they were last read
	known    record.Addresses  // the IP addresses of the writers' hosts
	changes  []string
	failures record.Failures
}

// syncProducts reads all keys once and updates the products. Those with a changed epoch go first, and do not wait for the others' DNS
// lookups.
func (c *Config) syncProducts(ctx context.Context, d *publish.Document, products []string, dry bool) (changes []string, err error) {
	a, err := c.agent()
	if err != nil {
		return nil, err
	}
	defer a.client.CloseIdleConnections()
	v := &syncRun{agent: a, prefix: c.prefix(), document: d, dry: dry, failures: record.Failures{}}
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
	if err = v.update(ctx, moved); err == nil {
		err = v.update(ctx, others)
	}
	return v.changes, errors.Join(err, v.failures.Err())
}

// epochKey returns the Consul key that holds the product's epoch.
func (v *syncRun) epochKey(product string) string { return v.prefix + "/" + product + "/epoch" }

// update writes the keys of the outdated products. It fails only if Consul is unavailable; other errors go to v.failures.
func (v *syncRun) update(ctx context.Context, products []string) error {
	var hosts []string
	for _, name := range products {
		hosts = append(hosts, v.document.Products[name].Writer.Host)
	}
	if v.known = record.Resolve(ctx, hosts, record.SystemLookup); ctx.Err() != nil {
		return ctx.Err()
	}
	outdated, _, _ := v.plan(products)
	for batch := range slices.Chunk(outdated, productsPerTxn) {
		if err := v.write(ctx, batch, maxAttempts); err != nil {
			return err
		}
	}
	return nil
}

// plan returns the outdated products, a description of each change, and the Consul operations.
func (v *syncRun) plan(products []string) (outdated, changes []string, operations []txnOp) {
	for _, name := range products {
		change, own, err := planProduct(v.prefix+"/"+name, v.document.Products[name], v.document.Version, v.known, v.now)
		if err != nil {
			v.failures[name] = err
		} else if len(own) > 0 {
			outdated, changes, operations = append(outdated, name), append(changes, change), append(operations, own...)
		}
	}
	return outdated, changes, operations
}

// write updates products in one transaction. If Consul refuses it and there was no concurrent write, it tries each product separately,
// because the token may allow only some. tries limits the attempts after concurrent writes.
func (v *syncRun) write(ctx context.Context, products []string, tries int) error {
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
	overtaken, err := v.reread(ctx, products)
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

// reread reads the products' keys again, and reports whether another client has changed one since the last read.
func (v *syncRun) reread(ctx context.Context, products []string) (overtaken bool, err error) {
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
	maps.DeleteFunc(v.now, func(key string, _ kvPair) bool { return strings.HasPrefix(key, keys) })
	maps.Copy(v.now, again)
	return overtaken, nil
}
