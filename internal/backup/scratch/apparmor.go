package scratch

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// appArmorDir holds AppArmor's profiles, each named after its program's path.
const appArmorDir = "/etc/apparmor.d"

// passingDir matches the end of a path that is another for the next temporary server.
var passingDir = regexp.MustCompile(`/(failoverd-(drill|restore)|check)-[0-9a-f]+(/.*)?$`)

// appArmorHint returns advice if an AppArmor profile may keep mysqld out of dir, and otherwise "". Debian and Ubuntu confine
// /usr/sbin/mysqld to its own directories, and it then exits without any log message. profiles is the directory of the profiles, and mysqld
// the path of the binary.
func appArmorHint(profiles, mysqld, dir string) string {
	name := strings.ReplaceAll(strings.TrimPrefix(mysqld, "/"), "/", ".")
	dir = passingDir.ReplaceAllString(dir, "")
	profile := filepath.Join(profiles, name)
	if _, err := os.Stat(profile); err != nil || strings.HasPrefix(dir, "/var/lib/mysql/") {
		return ""
	}
	return fmt.Sprintf("AppArmor confines %s (%s). To allow this directory, add the lines \"%s/ r,\" and \"%s/** rwk,\" to %s and run "+
		"\"apparmor_parser -r %s\"",
		mysqld, profile, dir, dir, filepath.Join(profiles, "local", name), profile)
}
