package setup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

// describeAccess returns, for each role of a token, the data and secrets that the enrolling host receives.
func describeAccess(roles []journal.HostRole, product string) (lines []string) {
	gets := map[journal.HostRole]string{
		journal.WatcherHost:  "the MySQL passwords of all products, the store's keys and the signing keys",
		journal.DatabaseHost: "the data of " + product + ", and the passwords of failoverd's accounts there",
		journal.DumpHost: "the data of " + product + ", the passwords of failoverd's accounts there,\n" +
			"and the watchers' keys for the whole store. To limit that: \"failoverd store policy dump URL --product " + product + "\"",
		journal.WebHost: "the addresses of the servers of " + cmp.Or(product, "all products") + ", and no password",
	}
	for _, role := range roles {
		lines = append(lines, strings.Split(fmt.Sprintf("The role %s gets %s.", role, gets[role]), "\n")...)
	}
	if slices.Contains(roles, journal.WebHost) && len(roles) > 1 {
		lines = append(lines, "This token is not for your other web servers. Each takes one of \"failoverd token create --role web\".")
	}
	return lines
}

// productsTimeout limits the wait for the list of products, which only serves a warning about misspelt names.
const productsTimeout = 3 * time.Second

// warnOfUnknownProducts names the products that the watchers do not know. They may be misspelt, or about to be created.
func (c *Commands) warnOfUnknownProducts(ctx context.Context, client *api.Client, products ...string) {
	ctx, cancel := context.WithTimeout(ctx, productsTimeout)
	defer cancel()
	status, err := client.Status(ctx, false)
	if err != nil {
		return
	}
	var known []string
	for _, p := range status.Products {
		known = append(known, p.Name)
	}
	tokens, _ := client.Tokens(ctx) // without them, a product that has only its first server is named too
	for _, token := range tokens {
		if token.State == api.TokenWaiting {
			known = append(known, token.Product)
		}
	}
	for _, product := range products {
		if len(known) > 0 && !slices.Contains(known, product) {
			fmt.Fprintf(c.Err, "failoverd: warning: there is no product %q yet, only %s. Check the spelling, unless it is a new one\n",
				product, strings.Join(known, ", "))
		}
	}
}
