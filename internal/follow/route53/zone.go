package route53

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/route53"
	"github.com/aws/aws-sdk-go-v2/service/route53/types"
	"github.com/aws/smithy-go"
	"golang.org/x/time/rate"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/host/cause"
)

const (
	connectTimeout = 3 * time.Second
	// maxBackoff keeps the SDK's waits between attempts within the timeout of a sync.
	maxBackoff = time.Second
	// defaultRegion is used to sign requests if no region is configured. Route 53 is global.
	defaultRegion = "us-east-1"
	// maxSetsPerPage is the most record sets that one listing returns.
	maxSetsPerPage = 300
	// An account may send 50 requests at once, and then 10 a second (developer guide, "Throttling for Amazon Route 53 API requests").
	// Two followers with this share leave a fifth to other programs.
	requestsAtOnce, requestsPerSecond = 20, 4
)

// batchLimit has Route 53's limits on records and characters (developer guide, "Quotas"). The limit on sets is ours: the account's changes
// a second are limited too, and a large batch would use up the quota that a failover needs.
var batchLimit = record.Size{Sets: 100, Records: 1000, Chars: 32000}

// zone is a rate-limited client for one Route 53 hosted zone. It implements record.Zone.
type zone struct {
	client *route53.Client
	id     string
	pace   *rate.Limiter
}

var _ record.Zone = (*zone)(nil)

// loadAWS loads the AWS SDK's default configuration, with a limit on the connect time and on the retry backoff.
func loadAWS(ctx context.Context) (aws.Config, error) {
	cfg, err := config.LoadDefaultConfig(ctx,
		config.WithRetryer(func() aws.Retryer {
			return retry.NewStandard(func(o *retry.StandardOptions) { o.MaxBackoff = maxBackoff })
		}),
		config.WithHTTPClient(awshttp.NewBuildableClient().WithDialerOptions(func(d *net.Dialer) { d.Timeout = connectTimeout })))
	if err != nil {
		return aws.Config{}, fmt.Errorf("load the configuration of AWS: %w", err)
	}
	return cfg, nil
}

// newZone returns a rate-limited client for the Route 53 hosted zone id.
func newZone(cfg aws.Config, id string) *zone {
	cfg.Region = cmp.Or(cfg.Region, defaultRegion)
	// The SDK would repeat a throttled request too, but outside of the pace and with pauses of up to maxBackoff.
	notWhenBusy := retry.IsErrorRetryableFunc(func(err error) aws.Ternary {
		if isThrottled(err) {
			return aws.FalseTernary
		}
		return aws.UnknownTernary
	})
	client := route53.NewFromConfig(cfg, func(o *route53.Options) {
		o.Retryer = retry.NewStandard(func(o *retry.StandardOptions) {
			o.MaxBackoff, o.Retryables = maxBackoff, append([]retry.IsErrorRetryable{notWhenBusy}, o.Retryables...)
		})
	})
	return &zone{client: client, id: id, pace: rate.NewLimiter(requestsPerSecond, requestsAtOnce)}
}

// isThrottled reports whether err is Route 53's Throttling or PriorRequestNotComplete.
func isThrottled(err error) bool {
	return retry.IsErrorThrottles(retry.DefaultThrottles).IsErrorThrottle(err).Bool()
}

// call runs request when the rate limiter allows it. A throttled request returns record.ErrBusy.
func (z *zone) call(ctx context.Context, request func() error) error {
	if err := z.pace.Wait(ctx); err != nil {
		return fmt.Errorf("the target's timeout is over at %d requests a second: %w", requestsPerSecond,
			cause.Plain(cmp.Or(ctx.Err(), context.DeadlineExceeded)))
	}
	err := cause.OfRequest(request())
	if isThrottled(err) {
		return fmt.Errorf("%w: %w", record.ErrBusy, err)
	}
	return err
}

// Read returns the records of the first names. It lists one page, starting at the first name, so unrelated records between two pages are
// skipped.
func (z *zone) Read(ctx context.Context, names []string) ([]record.Entry, error) {
	var page *route53.ListResourceRecordSetsOutput
	err := z.call(ctx, func() (err error) {
		page, err = z.client.ListResourceRecordSets(ctx, &route53.ListResourceRecordSetsInput{HostedZoneId: &z.id,
			StartRecordName: &names[0], MaxItems: aws.Int32(maxSetsPerPage)})
		return err
	})
	if err != nil {
		return nil, err
	}
	listed := map[string][]types.ResourceRecordSet{}
	for _, set := range page.ResourceRecordSets {
		name := record.FullName(aws.ToString(set.Name))
		listed[name] = append(listed[name], set)
	}
	// The order is certain only up to the first escaped character, such as the \052 of a wildcard.
	next, _, _ := strings.Cut(record.SortKey(record.FullName(aws.ToString(page.NextRecordName))), `\`)
	var entries []record.Entry
	for i, name := range names {
		if i > 0 && page.IsTruncated && record.SortKey(name) >= next {
			break
		}
		entries = append(entries, entryOf(name, listed[name]))
	}
	return entries, nil
}

// entryOf converts the Route 53 record sets of one name. An alias or a routing policy makes the entry an error.
func entryOf(name string, listed []types.ResourceRecordSet) (entry record.Entry) {
	for _, found := range listed {
		if !slices.Contains([]types.RRType{types.RRTypeA, types.RRTypeAaaa, types.RRTypeCname, types.RRTypeTxt}, found.Type) {
			continue
		}
		if found.SetIdentifier != nil || found.AliasTarget != nil {
			return record.Entry{Err: fmt.Errorf("%s is an alias or has a routing policy, and stays as it is: remove its %s records, "+
				"or name another one under products", strings.TrimSuffix(name, "."), found.Type)}
		}
		entry.Sets = append(entry.Sets, fromAWSSet(name, found))
	}
	return entry
}

func fromAWSSet(name string, found types.ResourceRecordSet) record.Set {
	set := record.Set{Name: name, Type: record.Type(found.Type), TTL: time.Duration(aws.ToInt64(found.TTL)) * time.Second}
	for _, r := range found.ResourceRecords {
		value := aws.ToString(r.Value)
		switch found.Type {
		case types.RRTypeCname:
			value = record.FullName(value)
		case types.RRTypeTxt:
			if text, err := strconv.Unquote(value); err == nil {
				value = text
			}
		}
		set.Values = append(set.Values, value)
	}
	slices.Sort(set.Values)
	return set
}

// Limit returns the size of the largest batch that Change sends in one request.
func (z *zone) Limit() record.Size { return batchLimit }

// Change sends the updates as one atomic batch. It acts as a compare-and-swap: Route 53 deletes a record set only if it matches exactly,
// and creates a record set only if it does not exist.
func (z *zone) Change(ctx context.Context, updates []record.Update) error {
	var changes []types.Change
	for _, u := range updates {
		for _, s := range u.Remove {
			changes = append(changes, types.Change{Action: types.ChangeActionDelete, ResourceRecordSet: toAWSSet(s)})
		}
		for _, s := range u.Add {
			changes = append(changes, types.Change{Action: types.ChangeActionCreate, ResourceRecordSet: toAWSSet(s)})
		}
	}
	err := z.call(ctx, func() error {
		_, err := z.client.ChangeResourceRecordSets(ctx, &route53.ChangeResourceRecordSetsInput{HostedZoneId: &z.id,
			ChangeBatch: &types.ChangeBatch{Changes: changes}})
		return err
	})
	if isRefusal(err) {
		return record.Refusal{Reason: err}
	}
	return err
}

// isRefusal reports whether Route 53 rejected a batch for a reason that may concern only some of its updates. For example, an IAM policy
// can deny single names.
func isRefusal(err error) bool {
	failed, answered := errors.AsType[smithy.APIError](err)
	return answered && slices.Contains([]string{"InvalidChangeBatch", "InvalidInput", "AccessDenied"}, failed.ErrorCode())
}

func toAWSSet(s record.Set) *types.ResourceRecordSet {
	out := &types.ResourceRecordSet{Name: &s.Name, Type: types.RRType(s.Type), TTL: aws.Int64(int64(s.TTL / time.Second))}
	for _, value := range s.Values {
		if s.Type == record.TXT {
			value = strconv.Quote(value)
		}
		out.ResourceRecords = append(out.ResourceRecords, types.ResourceRecord{Value: &value})
	}
	return out
}
