// Package sites tests a product at two sites, and a migration from a foreign peer. It must not hold anything but tests.
package sites
