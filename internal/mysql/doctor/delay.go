package doctor

import (
	"fmt"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/topology"
)

// checkDelay compares the server's SOURCE_DELAY with the inventory.
func (e *serverState) checkDelay() Finding {
	at, link := e.place, e.Facts.Link
	switch want := at.server.Delay; {
	case want == 0:
		return at.met(topology.ReqDelay, "none")
	case link != nil && link.Delay != want:
		return at.warning(topology.ReqDelay, fmt.Sprintf("SOURCE_DELAY = %s, and the inventory says %s", link.Delay, want)).
			withRemedy("failoverd sets it in mode auto, while the server is in rotation and no acker")
	}
	return at.met(topology.ReqDelay, "delay: "+at.server.Delay.String())
}

// checkBinlogExpiry checks that each possible source keeps its binary logs for longer than the chain's longest replica delay.
func checkBinlogExpiry(examinations []Examination) (out []Finding) {
	replica, longest := "", topology.Duration(0)
	for _, x := range examinations {
		if delay := x.delay(); delay > longest {
			replica, longest = x.Server.Name, delay
		}
	}
	for _, x := range examinations {
		if longest == 0 || x.Facts == nil || x.Server.Seat == topology.Dump || x.delay() > 0 {
			continue
		}
		kept, setting := binlogRetention(x.gathered.Boot)
		found := fmt.Sprintf("%s, and %s has a delay of %s", setting, replica, longest)
		if kept == 0 || kept > longest.Std() {
			out = append(out, x.at.met("binlog-expiry", found))
			continue
		}
		twice := fmt.Sprintf("%s = %d", expireSeconds, 2*longest.Std()/time.Second)
		mend := "my.cnf: " + twice + ", then SET PERSIST " // without a guard, a start of MySQL before 8.4.8 purges by my.cnf
		if x.gathered.Boot[expireSeconds].Now == "0" {     // 8.0 refuses the two together
			mend += expireDays + " = 0; SET PERSIST "
		}
		out = append(out, x.at.unmet("binlog-expiry", found).withRemedy(mend+twice))
	}
	return out
}

// delay returns the server's replication delay: the longer of the one in the inventory and its SOURCE_DELAY. The master has none.
func (x Examination) delay() topology.Duration {
	switch {
	case x.at.isMaster:
		return 0
	case x.Facts == nil || x.Facts.Link == nil:
		return x.Server.Delay
	}
	return max(x.Server.Delay, x.Facts.Link.Delay)
}

// The variables that set the binary log retention. expire_logs_days exists only in MySQL 8.0, and applies while the other is 0.
const expireSeconds, expireDays = "binlog_expire_logs_seconds", "expire_logs_days"

// binlogRetention returns how long a server keeps its binary logs (0 means forever), and the setting that decides it.
func binlogRetention(values mysql.BootValues) (time.Duration, string) {
	const autoPurge = "binlog_expire_logs_auto_purge"
	seconds, _ := strconv.Atoi(values[expireSeconds].Now)
	days, _ := strconv.Atoi(values[expireDays].Now)
	switch {
	case values[autoPurge].Now == "OFF":
		return 0, autoPurge + " = OFF"
	case seconds == 0 && days > 0:
		return time.Duration(days) * 24 * time.Hour, fmt.Sprintf("%s = %d", expireDays, days)
	}
	return time.Duration(seconds) * time.Second, fmt.Sprintf("%s = %d", expireSeconds, seconds)
}
