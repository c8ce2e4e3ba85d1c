package promote

import "github.com/failoverd/failoverd/internal/topology"

// ForNewPassword plans reconnecting the replicas of a source whose replication password has changed. It returns nil if there are no
// replicas.
func ForNewPassword(p *topology.Assessment, source topology.Server, actor string) *Plan {
	var steps []Step
	for _, s := range p.Chain.Servers {
		if ReceivesFrom(p, s.Name, source) {
			steps = append(steps, Step{Goal: Reconnected, Server: s.Name})
		}
	}
	if len(steps) == 0 {
		return nil
	}
	if facts, _ := p.Facts(source.Name); facts != nil && facts.Source.Enabled && source.Seat == topology.Master {
		steps = append(steps, Step{Goal: Released, Server: source.Name, Lenient: true})
	}
	return &Plan{Product: p.Chain.Product, Kind: Mend, Epoch: p.Chain.Epoch, Rule: topology.RuleOperator, Actor: actor,
		Why: "the replicas of " + source.Name + " log in with the new password", Steps: steps, Commit: len(steps)}
}

// ReceivesFrom reports whether the named server answers, and its IO thread is connected to the source or is trying to connect.
func ReceivesFrom(p *topology.Assessment, name string, source topology.Server) bool {
	facts, _ := p.Facts(name)
	if facts == nil || !p.Up(name) || facts.Link == nil || facts.Link.IO == topology.Off {
		return false
	}
	return facts.Link.SourceAddr == source.Addr() || facts.Link.IO == topology.On && source.UUID != "" && facts.Link.SourceUUID == source.UUID
}
