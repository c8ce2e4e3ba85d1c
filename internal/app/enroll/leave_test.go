package enroll

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/local"
)

func TestLeaveCommandKeepsOnlyAConfirmedMasterWritable(t *testing.T) {
	const open, closed = "OFF", "ON"
	named, other, unknown := &api.LeaveReply{Server: "db1", Master: "db1"}, &api.LeaveReply{Server: "db1", Master: "db2"}, &api.LeaveReply{}
	for name, c := range map[string]struct {
		readOnly, source  string
		replicas, insists bool
		word              *api.LeaveReply
		master            bool
		refusal           string
	}{
		"the leader names it":                {readOnly: open, word: named, master: true},
		"it is alone in its product":         {readOnly: open, word: unknown, master: true},
		"a replica follows it":               {readOnly: open, replicas: true, master: true},
		"a person opens a restarted master":  {readOnly: closed, insists: true, master: true},
		"a replica":                          {readOnly: closed, source: "db2:3306", replicas: true},
		"a former master that is fenced":     {readOnly: closed, replicas: true, word: other},
		"a removed server":                   {readOnly: closed},
		"a former master that is writable":   {readOnly: open, replicas: true, word: other, refusal: "have db2 as the master"},
		"a person contradicts the leader":    {readOnly: closed, insists: true, word: other, refusal: "have db2 as the master"},
		"a person takes a replica for it":    {readOnly: closed, source: "db2:3306", insists: true, refusal: "is not the master"},
		"a writable replica":                 {readOnly: open, source: "db2:3306", replicas: true, refusal: "replicates from db2"},
		"nobody confirms a writable server":  {readOnly: open, refusal: "neither a watcher nor a replica"},
		"a restarted master, with a leader":  {readOnly: closed, word: named, refusal: "seems to be the master"},
		"a restarted master, with a replica": {readOnly: closed, replicas: true, refusal: "seems to be the master"},
	} {
		f := local.Facts{Variables: map[string]string{"read_only": c.readOnly}, Source: c.source, HasReplicas: c.replicas}
		master, err := staysMaster(f, c.word, c.insists, "db1")
		assert.Equal(t, c.master, master, name)
		if c.refusal == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, c.refusal, name)
		}
	}
}

func TestLeaveCommandListsClientsConnectedToTheProxy(t *testing.T) {
	const follower = ` users:(("failoverd",pid=7,fd=3))` + "\n"
	connected, lately := proxyClients("tcp LISTEN 0 4096 127.0.0.1:6446 0.0.0.0:*"+follower+
		"tcp LISTEN 0 4096 *:6447 *:*"+follower+
		"tcp ESTAB 0 0 127.0.0.1:6446 127.0.0.1:50001"+follower+
		`tcp ESTAB 0 0 127.0.0.1:50001 127.0.0.1:6446 users:(("php-fpm",pid=9,fd=3))`+"\n"+
		"tcp ESTAB 0 0 10.0.0.4:6447 10.0.0.9:50002"+follower+
		"tcp ESTAB 0 0 10.0.0.4:6447 10.0.0.9:50003"+follower+
		"tcp ESTAB 0 0 10.0.0.4:50004 10.0.0.1:3306"+follower+
		"tcp TIME-WAIT 0 0 127.0.0.1:50005 127.0.0.1:6446\n"+
		"u_str LISTEN 0 4096 /run/failoverd/shop.sock 100 * 0"+follower+
		"u_str ESTAB 0 0 /run/failoverd/shop.sock 101 * 102"+follower+
		`u_str ESTAB 0 0 * 102 * 101 users:(("puma worker",pid=11,fd=3))`+"\n"+
		"u_str ESTAB 0 0 * 103 * 104"+follower, "7")
	assert.Equal(t, []string{"10.0.0.9 at *:6447 (2)", "php-fpm at 127.0.0.1:6446 (1)", "puma worker at /run/failoverd/shop.sock (1)"},
		connected)
	assert.Equal(t, []string{"127.0.0.1:6446"}, lately)
}

func TestEnrollRefusesSystemdWithoutLoadCredential(t *testing.T) {
	assert.ErrorContains(t, checkSystemd("systemd 246 (246.6-1)\n+PAM"), "LoadCredential")
	assert.NoError(t, checkSystemd("systemd 247 (247.3-7+deb11u5)\n+PAM"))
}
