package topology

import (
	"net/url"
	"path"
	"strings"
)

// SourceProof says by which CA file MySQL at one server can verify the certificate that another, its source or donor, presents now.
type SourceProof struct {
	// Pin is that of the source's certificate, or "" if the watcher has admitted none.
	Pin string
	// SameIssuer is true if the server's own ssl_ca is worth a try. SameCA is true if that is known to verify the source.
	SameIssuer, SameCA bool
	// Filed is true if the server's guard has put the source's CA into its AuthorityFile.
	Filed bool
	// Named is true if the source's name is to be verified too: its CA may sign for anybody.
	Named bool
}

// AuthorityFiles matches the names of all files of AuthorityFile.
const AuthorityFiles = "failoverd-ca-*.pem"

// AuthorityFile is the name of the file, in a server's data directory, with the CA of the source at addr. Each source needs its own: the
// CAs that MySQL makes for itself all have one name, and OpenSSL tries only the first.
func AuthorityFile(addr string) string {
	return strings.Replace(AuthorityFiles, "*", url.PathEscape(strings.ReplaceAll(addr, ":", "_")), 1)
}

// A link has no place for a note. So the path of a CA that failoverd has chosen begins as no person would write it.
const chosenRelative, chosenAbsolute = "././", "/./"

// ChosenCAPattern is a regular expression for the paths of LinkTLS.VerifiedBy, other than OwnCA.
const ChosenCAPattern = `^[.]?/[.]/`

// VerifiedBy returns t with a CA file that failoverd has chosen by itself. With named, the source's name is verified too.
func (t LinkTLS) VerifiedBy(file string, named bool) LinkTLS {
	file = path.Clean(file)
	t.Verify = named
	switch {
	case "./"+file == OwnCA && !named:
		t.CA = OwnCA
	case path.IsAbs(file):
		t.CA = chosenAbsolute + file[1:]
	default:
		t.CA = chosenRelative + file
	}
	return t
}

// HasChosenCA reports whether failoverd has chosen the link's CA by itself, and so may choose another.
func (t LinkTLS) HasChosenCA() bool {
	return (t.CA == OwnCA && !t.Verify) || strings.HasPrefix(t.CA, chosenRelative) || strings.HasPrefix(t.CA, chosenAbsolute)
}

// Verifies reports whether the link sends its password only to a source whose certificate it has verified.
func (t LinkTLS) Verifies() bool { return t.On && (t.CA != "" || t.Verify) }
