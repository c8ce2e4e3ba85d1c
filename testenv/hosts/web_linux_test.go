package hosts

import (
	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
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
define('DB_HOST', '`+proxy+`'); define('DB_NAME', 'shop'); define('DB_USER', 'shop'); define('DB_PASSWORD', 'shop-secret');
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
