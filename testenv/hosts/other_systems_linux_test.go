package hosts

import (
	"os"
	"path/filepath"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
)

// ownPasswords gives root a password as Oracle's packages do, and debian-sys-maint one as Ubuntu's do. Each host has others.
const ownPasswords = `mysql -e "ALTER USER 'debian-sys-maint'@localhost IDENTIFIED WITH caching_sha2_password BY 'Maint-1-$HOSTNAME';
	ALTER USER root@localhost IDENTIFIED WITH caching_sha2_password BY 'Root''s #1 $HOSTNAME'"
sed -i "/^user/a password = Maint-1-$HOSTNAME" /etc/mysql/debian.cnf
printf '[client]\nuser = root\npassword = "%s"\n' "Root's #1 $HOSTNAME" >~/.my.cnf`

func tarballAndOtherLogins(t *trial) {
	tarballs, _ := filepath.Glob(filepath.Dir(t.thisPackage()) + "/*.tar.gz")
	require.Len(t, tarballs, 1)
	content, err := os.ReadFile(tarballs[0])
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(t.site.Share, filepath.Base(tarballs[0])), content, 0o644))
	t.each(t.site.Hosts, "apt-get purge -y failoverd; test ! -e /etc/failoverd; cp /mnt/*.tar.gz .\n"+
		codeBlock(t.TB, "../../docs/packages.md", "sh", "tar ")+ownPasswords)

	first := t.db(1)
	t.refused(first, `mkdir old; printf '#!/bin/sh\necho "systemd 239 (239-82.el8)"\n' >old/systemctl; chmod +x old/systemctl
		PATH=$PWD/old:$PATH; `+initCommand, "this host has systemd 239, and failoverd's units need 247")
	t.sql(first, "ALTER USER root@localhost PASSWORD EXPIRE")
	t.refused(first, initCommand, "--connect-expired-password")
	t.run(first, `mysql --connect-expired-password -e "ALTER USER USER() IDENTIFIED BY 'Root''s #1 db1'"; test ! -e /etc/failoverd`)

	t.setUpWithShop()
	assertLogins := func() {
		for _, h := range t.site.Hosts {
			_, err := t.try(h, `mysql -e 'DO 0'; mysql --defaults-file=/etc/mysql/debian.cnf -e 'DO 0'; ! ls /etc/mysql/*/*logins*`)
			assert.NoError(t, err)
		}
	}
	assertLogins()
	cloned := t.lastClone(t.db(3))
	t.sql(t.db(3), "SET GLOBAL super_read_only = OFF; INSERT INTO shop.ledger VALUES ('errant'); SET GLOBAL super_read_only = ON")
	t.awaitScript(t.db(3), `test -z "$(mysql -Ne "SELECT id FROM shop.ledger WHERE id = 'errant'" || echo down)"`)
	t.awaitHealthy()
	assertLogins()
	assert.NotEqual(t, cloned, t.lastClone(t.db(3)))
	t.restartsMySQL(func() { t.run(first, "systemctl restart mysql") }, first)
	t.assertPromotions(promote.Switchover)
}
