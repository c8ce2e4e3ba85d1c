package topology

// stableFacts are the facts that no plan changes, such as the version. They count however old the probe is, so a dead master still has
// them.
type stableFacts struct {
	version               string
	aliases               map[string]string
	logins                *Logins // watchers of earlier releases do not tell them
	versionAge, loginsAge Duration
}

// add merges in the facts of a probe of this age, where they are newer.
func (l *stableFacts) add(f *Facts, age Duration) {
	if f == nil {
		return
	}
	if l.version == "" || age < l.versionAge {
		l.version, l.aliases, l.versionAge = f.Version, f.Aliases, age
	}
	if f.Logins != nil && (l.logins == nil || age < l.loginsAge) {
		l.logins, l.loginsAge = f.Logins, age
	}
}
