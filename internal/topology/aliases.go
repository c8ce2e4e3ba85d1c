package topology

import "strings"

// Spell returns a text for a person, such as SQL to run at the server, with the variables named as the server has them.
func (f *Facts) Spell(text string) string { return spell(text, f.Aliases) }

// Spell is Facts.Spell for the named server as it was last seen. For one that never was, the text keeps the new names: see SpellingDoubt.
func (f *Fitness) Spell(server, text string) string {
	if e := f.of(server); e != nil {
		return spell(text, e.lasting.aliases)
	}
	return text
}

func spell(text string, aliases map[string]string) string {
	for name, alias := range aliases {
		text = strings.ReplaceAll(text, name, alias)
	}
	return text
}

// oldPluginRemark follows a statement for a server whose semi-sync plugins are not known.
const oldPluginRemark = ". The old semi-sync plugins have master for source, and slave for replica, in their variables"

// SpellingDoubt is a sentence to append to advice with Spell, if the named server was never seen. Otherwise it is empty.
func (f *Fitness) SpellingDoubt(server string) string {
	if f.version(server) == "" {
		return oldPluginRemark
	}
	return ""
}
