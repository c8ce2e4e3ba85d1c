package hosts

import (
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
)

// servePHP has nginx serve a directory of db4 on a port.
func (t *trial) servePHP(port, dir string) {
	t.run(t.desk(), `cat >/etc/nginx/conf.d/`+port+`.conf <<END
server {
	listen `+port+`; root `+dir+`; index index.php;
	location ~ \.php$ { include snippets/fastcgi-php.conf; fastcgi_pass unix:$(echo /run/php/php?*-fpm.sock); }
}
END
systemctl restart nginx`)
}

func wordPressFollows(t *trial) {
	t.run(t.desk(), `apt-get install -y --no-download wordpress wordpress-theme-twentytwentyfive
cat >/etc/wordpress/config-default.php <<'END'
<?php
define('DB_HOST', '`+proxy+`'); define('DB_NAME', 'shop'); define('DB_USER', 'shop'); define('DB_PASSWORD', 'Shop-secret-1');
define('WP_CONTENT_DIR', '/var/lib/wordpress/wp-content'); define('WP_HTTP_BLOCK_EXTERNAL', true); define('DISABLE_WP_CRON', true);
END`)
	t.servePHP("8081", "/usr/share/wordpress")
	const curl = "curl --silent --show-error --fail-with-body http://localhost:8081"
	assert.Contains(t, t.run(t.desk(), curl+"/wp-admin/install.php?step=2 -d weblog_title=Shop -d user_name=admin "+
		"-d admin_password=secret -d admin_password2=secret -d pw_weak=1 -d admin_email=admin@example.net"), "Success!")
	t.switchover()
	t.run(t.desk(), curl+"/wp-comments-post.php -d comment_post_ID=1 -d author=Ann -d email=ann@example.net -d comment=afterwards")
	assert.Equal(t, "afterwards", t.sql(t.master(), "SELECT comment_content FROM shop.wp_comments WHERE comment_author = 'Ann'"))
	assert.Contains(t, t.run(t.desk(), curl), "Hello world!")
	t.assertPromotions(promote.Switchover)
}

// webTokenEnrolls makes db4 a web server with a token for many hosts, and boots a second one from its image.
func webTokenEnrolls(t *trial) {
	t.chain = t.site.Hosts[:3]
	t.run(t.db(1), initCommand+" --no-tokens")
	for _, h := range t.chain[1:] {
		t.run(h, "failoverd enroll --yes "+t.token("--role watcher,database"))
	}
	t.run(t.db(1), modeAuto)
	t.shareOperator(t.db(1))
	t.awaitHealthy()
	t.createShop(t.db(1))

	enroll := func(h *Host, token string) {
		t.Log(t.run(h, asRoot+"echo "+token+" >token.txt; failoverd enroll --yes --token-file token.txt"))
	}
	reachMaster := func(hosts ...*Host) {
		for _, h := range hosts {
			t.awaitScript(h, "mysql -ushop -pShop-secret-1 -h 127.0.0.1 -P 6446 -Ne 'SELECT @@hostname' | grep -x "+t.master().Name)
			assert.Empty(t, t.run(h, "systemctl list-units --no-legend --failed 'failoverd*'"))
		}
	}
	web, text := t.db(4), t.token("--role web --many")
	enroll(web, text)
	reachMaster(web)
	require.NoError(t, web.ShutDown(t.Context()))
	second, err := web.Copy(t.Context())
	require.NoError(t, err)
	require.NoError(t, Each([]*Host{web, second}, func(h *Host) error { return h.Boot(t.Context()) }))
	reachMaster(web, second)
	t.awaitScript(web, "failoverd followers -o json >listed; grep -F '\""+web.Address+"\"' listed; grep -F '\""+second.Address+"\"' listed")

	t.app = startApplication(t.site, proxy)
	t.awaitWrites()
	t.mark()
	t.switchover()
	reachMaster(web, second)

	// The second scales down while it has a client.
	stop := t.background(second, "mysql -ushop -pShop-secret-1 -h 127.0.0.1 -P 6446 -e 'SELECT SLEEP(900)'")
	t.awaitAt(web, "both proxies' clients", func(p api.Product) bool {
		return p.Application != nil && p.Application.Proxies != nil && p.Application.Proxies.WebServers == 2
	})
	require.NoError(t, second.PowerOff(t.Context()))
	stop()
	t.pause(25 * time.Second)
	assert.Empty(t, t.product().Problems().Of(summary.WebServerGone, summary.ApplicationFails))
	require.NoError(t, second.Boot(t.Context()))
	reachMaster(second)

	// Only the host that has got the next token outlasts the first.
	enroll(web, t.token("--role web --many"))
	token, err := api.ParseToken(text)
	require.NoError(t, err)
	t.run(t.db(1), "failoverd token revoke "+token.ID())
	t.awaitScript(second, "test $(systemctl show -P NRestarts failoverd-follow) -gt 1")
	_, err = t.try(second, "mysql -ushop -pShop-secret-1 -h 127.0.0.1 -P 6446 --connect-timeout 3 -e 'DO 1'")
	assert.Error(t, err)
	reachMaster(web)
	t.assertPromotions(promote.Switchover)
}

// poolLeavesFormerMaster has the application connect past the proxy, by a name that first follows the master and then does not.
func poolLeavesFormerMaster(t *trial) {
	former, app := t.master(), t.app
	t.Cleanup(func() { app.resolved.Store(nil) })
	resolve := func(h *Host) { app.resolved.Store(new(h.Address + ":3306")) }
	resolve(former)
	app.behave(pooled)
	t.awaitWrites()
	const reader = "SELECT COUNT(*) FROM performance_schema.processlist WHERE INFO = 'SELECT SLEEP(900)'"
	defer t.background(t.desk(), "mysql -ushop -pShop-secret-1 -h "+former.Address+" -e 'SELECT SLEEP(900)'")()
	t.switchover()
	t.awaitAt(t.desk(), "the account that stays", func(p api.Product) bool {
		refused := p.Problems().Of(summary.WritesRefused)
		return len(refused) == 1 && strings.Contains(refused[0].Text, " of shop@")
	})
	resolve(t.master())
	moved := time.Now()
	t.awaitWrites()
	assert.Less(t, time.Since(moved), 15*time.Second)
	assert.Equal(t, "1", t.sql(former, reader))
	t.awaitGreen()
	app.resolved.Store(nil)
	app.behave(pooled)
	t.assertPromotions(promote.Switchover)
}
