package panel

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/publish"
)

// versionsPage is the data of the page that compares two versions of the published config.
type versionsPage struct {
	Versions []publish.Version
	// From and To are the versions that are compared; 0 when there is only one.
	From, To uint64
	SignedBy string
	At       time.Time
	Changes  []productChange
	// Head is the version that the watchers serve, and Stored is the version in the primary object store.
	Head, Stored uint64
	StoreError   string
	// Further lists the secondary stores, if any.
	Further []api.ConfigStore
}

// productChange lists the fields of one product that differ between two versions of the published config.
type productChange struct {
	Product string
	Fields  []fieldChange
}

// fieldChange is a changed field of the published config: its name (What), and its old and new value.
type fieldChange struct{ What, Before, After string }

const maxVersionsShown = 50

// versionsView returns the template data of the page that lists and compares the versions of the published config.
func versionsView(v *pageRequest) (any, error) {
	ctx, cancel := context.WithTimeout(v.Context(), viewTimeout)
	defer cancel()
	page := versionsPage{Head: v.now.Head.Version, Stored: v.now.Head.StoredVersion, StoreError: v.now.Head.StoreError}
	if stores := v.now.Head.Stores; len(stores) > 1 {
		page.Further = stores[1:]
	}
	var err error
	if page.Versions, err = v.Client.Versions(ctx, maxVersionsShown); err != nil {
		return nil, err
	}
	if len(page.Versions) == 0 {
		return page, nil
	}
	page.To = page.Versions[0].Number
	if len(page.Versions) > 1 {
		page.From = page.Versions[1].Number
	}
	for _, one := range []struct {
		name string
		to   *uint64
	}{{"from", &page.From}, {"to", &page.To}} {
		if text := v.URL.Query().Get(one.name); text != "" {
			if *one.to, err = strconv.ParseUint(text, 10, 64); err != nil {
				return nil, api.Errorf(api.BadRequest, "%q is not the number of a version.", text)
			}
		}
	}
	after, err := v.Client.Version(ctx, page.To)
	if err != nil {
		return nil, err
	}
	var before api.ConfigVersion
	if page.From != 0 {
		if before, err = v.Client.Version(ctx, page.From); err != nil {
			return nil, err
		}
	}
	page.SignedBy, page.At = after.SignedBy, after.Document.GeneratedAt
	page.Changes = slices.DeleteFunc(diffConfigs(before.Document, after.Document), func(c productChange) bool {
		return !v.person.Sees(c.Product)
	})
	return page, nil
}

// diffConfigs returns the differences between two versions of the published config, by product.
func diffConfigs(before, after publish.Document) []productChange {
	names := map[string]bool{}
	for name := range before.Products {
		names[name] = true
	}
	for name := range after.Products {
		names[name] = true
	}
	var out []productChange
	for _, name := range slices.Sorted(maps.Keys(names)) {
		old, was := before.Products[name]
		now, is := after.Products[name]
		change := productChange{Product: name}
		switch {
		case !was:
			change.Fields = append(change.Fields, fieldChange{"product", "not there", "added"})
		case !is:
			change.Fields = append(change.Fields, fieldChange{"product", "there", "removed"})
		}
		for i, field := range comparedFields(now) {
			if before := comparedFields(old)[i].After; before != field.After {
				change.Fields = append(change.Fields, fieldChange{field.What, cmp.Or(before, "–"), cmp.Or(field.After, "–")})
			}
		}
		if len(change.Fields) > 0 {
			out = append(out, change)
		}
	}
	return out
}

// comparedFields returns the fields of a published product that the comparison of versions shows, the most important first. Each has its
// name in What and its value in After; Before is empty.
func comparedFields(p publish.Product) []fieldChange {
	addr := func(s *publish.Server) string {
		if s == nil {
			return ""
		}
		return fmt.Sprintf("%s:%d", s.Host, s.Port)
	}
	var readers []string
	for _, r := range p.Readers {
		readers = append(readers, addr(&r))
	}
	protected := ""
	if p.Epoch > 0 {
		protected = map[bool]string{true: "yes", false: "no"}[p.Protected]
	}
	epoch := ""
	if p.Epoch > 0 {
		epoch = strconv.FormatUint(p.Epoch, 10)
	}
	return []fieldChange{{What: "writer", After: addr(p.Writer)}, {What: "readers", After: strings.Join(readers, ", ")},
		{What: "epoch", After: epoch},
		{What: "state", After: p.State}, {What: "protected", After: protected},
		{What: "candidate", After: addr(p.Candidate)}, {What: "slave", After: addr(p.Slave)}, {What: "dump", After: addr(p.Dump)}}
}
