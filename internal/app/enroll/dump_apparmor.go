package enroll

import (
	"context"
	"os"
	"strings"
)

const (
	// dumpData is the dump service's directory, in which drills and restores start their servers.
	dumpData = "/var/lib/failoverd-dump"
	// mysqldProfile confines every start of /usr/sbin/mysqld. It includes localProfile, which is for the site's own rules.
	mysqldProfile = "/etc/apparmor.d/usr.sbin.mysqld"
	localProfile  = "/etc/apparmor.d/local/usr.sbin.mysqld"
)

// planAppArmor adds the step that lets mysqld work in dumpData, if it has a profile.
func (p *Plan) planAppArmor() {
	if !exists(mysqldProfile) {
		return
	}
	p.addStep("let AppArmor allow mysqld "+dumpData+", in "+localProfile, func(ctx context.Context) error {
		const rules = dumpData + "/ r,\n" + dumpData + "/** rwk,\n"
		present, err := os.ReadFile(localProfile)
		if os.IsNotExist(err) || err == nil && !strings.Contains(string(present), rules) {
			err = file{localProfile, string(present) + "\n# For the drills and restores of failoverd.\n" + rules, public}.write()
		}
		// A profile that is disabled, or only logs, stays so.
		loaded, _ := os.ReadFile("/sys/kernel/security/apparmor/profiles")
		if err == nil && strings.Contains(string(loaded), "mysqld (enforce)") {
			_, err = runCommand(ctx, "apparmor_parser", "--replace", mysqldProfile)
		}
		return err
	})
}
