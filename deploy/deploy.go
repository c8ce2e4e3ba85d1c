// Package deploy has the files that "failoverd enroll" installs. They are the same that people copy by hand. The package must not install
// anything itself.
package deploy

import "embed"

// MyCnf has the settings of a MySQL server.
//
//go:embed my.cnf
var MyCnf string

// StopDropIn is the drop-in for mysqld's unit that makes a stop safe.
//
//go:embed mysqld-stop.conf
var StopDropIn string

// RewindDropIn is the drop-in for mysqld's unit that rolls back unacknowledged transactions before a start.
//
//go:embed mysqld-rewind.conf
var RewindDropIn string

// LoginsDropIn is the drop-in for mysqld's unit that keeps the host's logins after a clone.
//
//go:embed mysqld-logins.conf
var LoginsDropIn string

// OptionsDropIn is the drop-in for mysqld's unit that lets it read failoverd's settings.
//
//go:embed mysqld-options.conf
var OptionsDropIn string

// Templates has the follower's templates for the product "shop", as templates/shop.KIND.tmpl.
//
//go:embed templates
var Templates embed.FS
