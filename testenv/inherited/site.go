package inherited

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Variable is the environment variable that chooses another site than a test's own, in the words of [Pick].
const Variable = "FAILOVERD_SITE"

// Bed is what a test does with its servers. Without Hosts and Adopts it knows nothing of the site, and needs a healthy chain.
type Bed struct {
	// Version is MySQL's, such as 8.4.2.
	Version string
	// Hosts says that it enrolls Debian hosts, and Adopts that it runs the cures of doctor in a chain.
	Hosts, Adopts bool
	// Quiet says that it needs servers that are alike, that a new server can join, and of which doctor notes nothing.
	Quiet bool
}

// Site is some traits that fit together, in the order of the table.
type Site []Trait

// Pick returns the site of a choice: a seed, "all", or names of traits with commas between them.
// A seed takes about every second trait, and keeps its others when the table grows.
func Pick(choice string, bed Bed) (Site, error) {
	fitting := Site(Traits).where(func(t Trait) bool { return t.fits(bed) })
	if seed, err := strconv.ParseUint(choice, 10, 64); err == nil {
		lot := func(t Trait) []byte { sum := sha256.Sum256(fmt.Append(nil, seed, " ", t.Name)); return sum[:] }
		drawn := fitting.where(func(t Trait) bool { return lot(t)[0]%2 == 0 && t.Scope != Costly })
		return drawn.oneOfEachGroup(func(a, b Trait) int { return bytes.Compare(lot(a), lot(b)) }), nil
	}
	inOrder := func(Trait, Trait) int { return 0 }
	if choice == "all" {
		return fitting.oneOfEachGroup(inOrder), nil
	}
	names := strings.Split(choice, ",")
	site := fitting.where(func(t Trait) bool { return slices.Contains(names, t.Name) }).oneOfEachGroup(inOrder)
	for _, name := range names {
		if !slices.Contains(site.Names(), name) {
			return nil, fmt.Errorf(`site %q: %q is no seed, not "all", and no trait that fits this test and the others`, choice, name)
		}
	}
	return site, nil
}

func (s Site) oneOfEachGroup(prefer func(a, b Trait) int) Site {
	return s.where(func(t Trait) bool {
		return t.Group == "" || slices.MinFunc(s.where(func(other Trait) bool { return other.Group == t.Group }), prefer).Name == t.Name
	})
}

func (s Site) where(holds func(Trait) bool) Site {
	return slices.DeleteFunc(slices.Clone(s), func(t Trait) bool { return !holds(t) })
}

// Without returns the site without the named traits.
func (s Site) Without(names ...string) Site {
	return s.where(func(t Trait) bool { return !slices.Contains(names, t.Name) })
}

// Data returns the traits that a backup holds.
func (s Site) Data() Site { return s.where(func(t Trait) bool { return len(t.SQL) > 0 }) }

// Names returns the names of the traits.
func (s Site) Names() []string { return s.collect(func(t Trait) []string { return []string{t.Name} }) }

// Config returns the first server's lines for the section [mysqld].
func (s Site) Config() []string { return s.collect(func(t Trait) []string { return t.Config }) }

// Initialize returns those of them that must be there when the data directory is made.
func (s Site) Initialize() []string {
	return s.where(func(t Trait) bool { return t.Initialize }).Config()
}

func (s Site) collect(of func(Trait) []string) (all []string) {
	for _, t := range s {
		all = append(all, of(t)...)
	}
	return all
}

// Query runs a query of one value in a session that has the server's present settings.
type Query func(query string) (string, error)

// Check returns an error that names each trait of which something does not hold at a server. The session must be root's.
func (s Site) Check(query Query) (failed error) {
	for _, t := range s {
		for _, condition := range t.Holds {
			if answer, err := query("SELECT (" + condition + ") IS TRUE"); err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s: %s: %w", t.Name, condition, err))
			} else if strings.TrimSpace(answer) != "1" {
				failed = errors.Join(failed, fmt.Errorf("%s: not true: %s", t.Name, condition))
			}
		}
	}
	return failed
}
