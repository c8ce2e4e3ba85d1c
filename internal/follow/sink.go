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
	// Check says which key of the section is wrong, and why; both are empty when all is well.
	Check() (key, why string)
	// Name tells it from all other targets, in logs, in the state file and in reports to the watchers.
	Name() string
	// Sync compares it with the document and brings it up to date, or only looks when dry is true. It returns
	// what it changed, a line a change, and nothing when all was as it should be. It must leave the old
	// configuration in force when it fails, and never let two servers of a product take writes.
	Sync(ctx context.Context, d *publish.Document, dry bool) (changes []string, err error)
}

// Mover is a Sink that can update single products without a full Sync. It gets changed writers first, and the context of its Sync is
// canceled when a config changes a writer. Move and Sync are never called concurrently.
type Mover interface {
	// Move is Sync for the named products. It skips those that are not its own. It is not interrupted, so it does not wait long for one
	// product's trouble: a Sync follows.
	Move(ctx context.Context, d *publish.Document, products []string) (changes []string, err error)
}

// resyncInterval is how often a sink is synced without a new config: its program may have been restarted or changed by hand.
const resyncInterval = 10 * time.Second

// customResync is a Sink with its own resync interval: shorter if its program starts without a writer, longer if its service limits
// requests.
type customResync interface{ LookAgain() time.Duration }

// configuredSinks returns the sinks that are set in the target, by YAML key. A valid target has at most one.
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

// sink returns the target's sink and its YAML key. The sink is nil for a file target.
func (t Target) sink() (section string, sink Sink) {
	for section, sink := range t.configuredSinks() {
		return section, sink
	}
	return "", nil
}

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

// sync applies head to the sink. Only the target's timeout interrupts it, not ctx.
func (t *target) sync(ctx context.Context, sink Sink, head *publish.Head) (changes []string, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), t.timeout())
	defer cancel()
	return sink.Sync(ctx, head.Document, false)
}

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
