package doctor

import (
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/topology"
)

// policyAdvice returns a finding for each recommended policy setting that the chain lacks. Their level is OK, because the policy is the
// operator's choice. probe is the account that would write the heartbeats.
func policyAdvice(chain topology.Chain, probe mysql.Account) (out []Finding) {
	has, wants := chain.Policy, chain.Policy.Recommended()
	var all serverContext
	advise := func(f Finding, first, keys string) {
		out = append(out, f.withRemedy(fmt.Sprintf(
			`%ssave "failoverd inventory" as products.yaml, add %s to %s, and run "failoverd apply -f products.yaml"`, first, keys, chain.Product)))
	}
	if has.WriteProbe != wants.WriteProbe {
		keys := fmt.Sprintf(`"writeProbe: %s"`, wants.WriteProbe)
		if has.HangAfter != wants.HangAfter {
			keys += fmt.Sprintf(` and "hangAfter: %s"`, wants.HangAfter)
		}
		advise(all.met("write-probe", "there is no write probe: a master whose disk is full or stuck is replaced only by a person"),
			heartbeatRemedy(chain, probe)+"; then ", keys)
	}
	if has.MaxApplyLag != wants.MaxApplyLag {
		advise(all.met("flow-control", "there is no flow control: the longer the master is saturated, the longer a failover takes"), "",
			fmt.Sprintf(`"maxApplyLag: %s"`, wants.MaxApplyLag))
	}
	if has.VerifyEvery != wants.VerifyEvery {
		advise(all.met("scheduled-verify", "the data of the servers is compared only on request"), "",
			fmt.Sprintf(`"verifyEvery: %s"`, wants.VerifyEvery))
	}
	if has.PurgeLogs != wants.PurgeLogs {
		advise(all.met("purge-logs", "binary logs are not purged when a disk gets low"), "", `"purgeLogs: true"`)
	}
	if has.WarmCandidate != wants.WarmCandidate {
		advise(all.met("warm-candidate", "the candidate's buffer pool is not kept warm"), "", `"warmCandidate: true"`)
	}
	return out
}

// heartbeatRemedy returns the instructions for creating the heartbeat table, which write probes use.
func heartbeatRemedy(chain topology.Chain, probe mysql.Account) string {
	statements := mysql.HeartbeatTableSQL(mysql.Credentials{Probe: probe})
	if chain.Standby() {
		return fmt.Sprintf("as root on the master of %s: %s", chain.Site.Peer, strings.Join(statements, "; "))
	}
	return fmt.Sprintf("as root on the master %s: %s", chain.Master(), strings.Join(statements, "; "))
}
