package topology

import (
	"fmt"
	"slices"
)

// Warning is a weakness in a chain's layout that an operator should know of, and may have chosen. It triggers no action.
type Warning struct {
	Check  string `json:"check"` // the name of the check that warns
	Server string `json:"server,omitempty"`
	Text   string `json:"text"`
}

// Warnings returns all warnings that apply to the chain.
func (f *Fitness) Warnings() []Warning {
	var out []Warning
	master, _ := f.chain.At(Master)
	for _, o := range f.Outsiders() {
		if f.aheadOfAckers(o.Source) {
			out = append(out, Warning{"outside-replica", o.Source, fmt.Sprintf("%s is not in the inventory, and may keep rows that a "+
				"failover takes back: let it read from the candidate or its slave", o)})
		}
	}
	if channels := f.OutsideChannels(); channels != "" {
		out = append(out, Warning{"outside-source", master.Name, fmt.Sprintf("master %s replicates from outside the chain (%s): "+
			"a switchover is refused, and a failover does not take the channel along", master.Name, channels)})
	}
	if text := f.LockedOutAtMaster(); text != "" {
		out = append(out, Warning{ReqLogins, master.Name, text})
	}
	out = append(out, f.accountWarnings()...)
	var near []string
	for _, s := range f.chain.Servers {
		if s.Name != master.Name && s.Zone != "" && s.Zone == master.Zone && f.chain.IsAcker(s.Name) {
			near = append(near, s.Name)
		}
	}
	if need := f.chain.AcksAtMaster(); need > 0 && len(near) >= need {
		out = append(out, Warning{"acker-zone", near[0], fmt.Sprintf("%s can acknowledge within zone %s of master %s: "+
			"the loss of that zone can lose acknowledged writes", joinNames(near), master.Zone, master.Name)})
	}
	return out
}

// CheckMissingAccounts names the warning that a server lacks accounts of the master.
const CheckMissingAccounts = "missing-accounts"

// accountWarnings returns a warning for each promotable server that lacks accounts of the master. Accounts that log in from the
// master's own host are named only at a promotion: packages and monitoring create them there.
func (f *Fitness) accountWarnings() (out []Warning) {
	for _, s := range f.chain.Servers {
		if s.Seat == Dump || s.Promote == PromoteNever || s.Delay > 0 {
			continue
		}
		if text := f.describeMissing(s.Name, slices.DeleteFunc(f.missingAccounts(s.Name), isLocalAccount)); text != "" {
			out = append(out, Warning{CheckMissingAccounts, s.Name, text})
		}
	}
	return out
}
