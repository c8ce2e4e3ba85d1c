package soak

import (
	"context"
	"fmt"
	"strings"
)

// reportsPassword begins each password that the DBA gives the account reports.
const reportsPassword = "Reports-secret-"

// shortestSecret keeps a file with next to nothing in it from matching every log.
const shortestSecret = 12

// checkSecrets looks for the site's passwords and keys in the logs of its hosts, and in what the commands have printed.
func (r *round) checkSecrets(ctx context.Context) {
	logs := map[string]string{"the output of a command": r.printed.String()}
	for _, h := range r.hosts.allHosts() {
		text, err := h.Run(ctx, fmt.Sprintf("journalctl --no-pager --since @%d; cat $ERROR_LOG", r.began.Unix()))
		if err != nil {
			r.findf(secretsKept, "the logs cannot be read: %.300s", oneLine(err.Error()))
		}
		logs["a log of "+h.Name] = text
	}
	for _, secret := range r.secrets(ctx) {
		secret = strings.TrimSpace(secret)
		for where, text := range logs {
			if len(secret) >= shortestSecret && strings.Contains(text, secret) {
				r.findf(secretsKept, "%s has a secret that begins with %.4q", where, secret)
			}
		}
	}
}

func (r *round) secrets(ctx context.Context) []string {
	g := r.hosts
	all := []string{"AGE-SECRET-KEY-1", "PRIVATE KEY-----", g.site.Store.SecretKey, dba.Password, reportsPassword}
	for _, m := range g.machines {
		if dir, err := m.Path("/etc/failoverd/secrets"); err == nil {
			all = append(all, readAll(dir+"/*")...)
		}
	}
	rotated, _ := r.client.Passwords(ctx, product) // without an answer, the others are looked for
	for _, password := range rotated.Own {
		all = append(all, password)
	}
	return all
}
