package follow

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

// Sink is a target that is not a file: the runtime configuration of another program, such as HAProxy or a DNS server. Each kind has its
// own package, whose Config is a section of the Target.
type Sink interface {
	// Check validates the settings. It returns the invalid YAML key and the reason, or two empty strings.
	Check() (key, why string)
	// Name identifies the sink among all targets, in logs, in the state file and in reports to the watchers.
	Name() string
	// Sync updates the program to the config d, or only compares the two if dry is true. It returns one line for each change. If it fails, it
	// must leave the old configuration in force. It must never let two servers of a product take writes.
	Sync(ctx context.Context, d *publish.Document, dry bool) (changes []string, err error)
}

// Mover is a Sink that can update single products without a full Sync. It gets changed writers first, and the context of its Sync is
// canceled when a config changes a writer. Move and Sync are never called concurrently.
type Mover interface {
	// Move is Sync for the named products. It skips products that the sink does not manage. It is never interrupted, so it does not wait long
	// for a failing product: a full Sync follows.
	Move(ctx context.Context, d *publish.Document, products []string) (changes []string, err error)
}

// resyncInterval is how often a Sink is synced without a new config: the program that it configures may have been restarted or changed by
// hand.
const resyncInterval = 10 * time.Second

// customResync is a Sink with its own resync interval: shorter if its program starts without a writer, longer if its service limits
// requests.
type customResync interface{ LookAgain() time.Duration }

// configuredSinks returns the Sinks that are set in the target, by YAML key. A valid target has at most one.
func (t Target) configuredSinks() map[string]Sink {
	out := map[string]Sink{}
	if t.Consul != nil {
		out["consul"] = t.Consul
	}
	if t.HAProxy != nil {
		out["haproxy"] = t.HAProxy
	}
	if t.ProxySQL != nil {
		out["proxysql"] = t.ProxySQL
	}
	if t.DNS != nil {
		out["dns"] = t.DNS
	}
	if t.Route53 != nil {
		out["route53"] = t.Route53
	}
	return out
}

// sink returns the target's Sink and its YAML key. The sink is nil for a file target.
func (t Target) sink() (section string, sink Sink) {
	for section, sink := range t.configuredSinks() {
		return section, sink
	}
	return "", nil
}

// checkSink validates a target that has a Sink under the YAML key section. It returns the invalid key and the reason, or two empty strings.
func (t Target) checkSink(section string, sink Sink) (field, why string) {
	if len(t.configuredSinks()) > 1 || t.Template != "" || t.Path != "" {
		return section, "is one target, and what else is named beside it is another: give each an item of its own under targets"
	}
	if t.Mode != "" || t.Check != "" || t.Reload != "" || len(t.Run) > 0 || t.Signal != "" {
		return section, "takes no mode, check, reload, run and signal: they are for files"
	}
	if key, why := sink.Check(); why != "" {
		return strings.TrimSuffix(section+"."+key, "."), why
	}
	return "", ""
}

// name identifies the target in logs, reports and the state file.
func (t Target) name() string {
	if _, sink := t.sink(); sink != nil {
		return sink.Name()
	}
	return cmp.Or(t.pathName, t.Path)
}

// sync applies the config head to the Sink, and returns one line for each change. Only the target's timeout interrupts it, not ctx.
func (t *target) sync(ctx context.Context, sink Sink, head *publish.Head) (changes []string, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), t.timeout())
	defer cancel()
	return sink.Sync(ctx, head.Document, false)
}

// previewSink prints what a sync of the Sink to the config head would change.
func (t *target) previewSink(ctx context.Context, sink Sink, head *publish.Head, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, t.timeout())
	defer cancel()
	changes, err := sink.Sync(ctx, head.Document, true)
	for _, change := range changes {
		if _, err := fmt.Fprintf(out, "%s: %s\n", sink.Name(), change); err != nil {
			return err
		}
	}
	return err
}
