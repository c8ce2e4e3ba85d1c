package topology

import "strings"

// Spell rewrites the variable names in advice, such as SQL to run, to the names that this server uses (the old semi-sync plugins differ).
func (f *Facts) Spell(text string) string { return applyAliases(text, f.Aliases) }

// Spell rewrites the semi-sync variable names in text to those that the named server used when it was last seen. For a server that was
// never seen, the text keeps the new names (source, replica).
func (f *Fitness) Spell(server, text string) string {
	if e := f.byName(server); e != nil {
		return applyAliases(text, e.lasting.aliases)
	}
	return text
}

// applyAliases replaces each variable name in text with its alias.
func applyAliases(text string, aliases map[string]string) string {
	for name, alias := range aliases {
		text = strings.ReplaceAll(text, name, alias)
	}
	return text
}

// oldPluginRemark is appended to SQL advice for a server whose semi-sync plugins are not known.
const oldPluginRemark = ". The old semi-sync plugins have master for source, and slave for replica, in their variables"

// SpellingHint returns a hint about the old semi-sync variable names if the named server was never seen, and "" otherwise.
func (f *Fitness) SpellingHint(server string) string {
	if f.version(server) == "" {
		return oldPluginRemark
	}
	return ""
}
