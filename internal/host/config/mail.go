package config

import (
	"cmp"
	"errors"
	"net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// FormatEmail is the format of a receiver that gets its messages by SMTP.
const FormatEmail = "email"

// Mail is what the URL of an e-mail receiver says.
type Mail struct {
	Host           string
	Port           int
	User, Password string
	// The connection begins with TLS if ImplicitTLS is true, has none if NoTLS is, and otherwise needs STARTTLS.
	ImplicitTLS, NoTLS bool
	// CA is the path of the server's authority, on every watcher. Without it the system's are trusted.
	CA   string
	From string
	To   []string
}

// ParseMail reads smtp://USER:PASSWORD@HOST:PORT?from=ADDRESS&to=ADDRESS. No error quotes it, because it is a secret.
func ParseMail(address string) (m Mail, err error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "smtp" && u.Scheme != "smtps" || u.Hostname() == "" || u.Fragment != "" {
		return m, errors.New("the secret is not a URL like smtp://USER:PASSWORD@HOST:587?from=ADDRESS&to=ADDRESS. " +
			"In the password, write / as %2F, ? as %3F, # as %23 and % as %25")
	}
	query, err := url.ParseQuery(strings.ReplaceAll(u.RawQuery, "+", "%2B")) // a plus is part of many addresses
	if err != nil {
		return m, errors.New("the URL's parameters cannot be read: separate them by &, and addresses by commas")
	}
	for name := range query {
		if !slices.Contains([]string{"from", "to", "ca", "tls"}, name) {
			return m, errors.New("the URL has a parameter that is none of from, to, ca and tls")
		}
	}
	m = Mail{Host: u.Hostname(), User: u.User.Username(), ImplicitTLS: u.Scheme == "smtps", NoTLS: query.Has("tls"), CA: query.Get("ca"),
		From: query.Get("from")}
	m.Password, _ = u.User.Password()
	port := "587"
	if m.ImplicitTLS {
		port = "465"
	} else if m.NoTLS {
		port = "25"
	}
	if m.Port, _ = strconv.Atoi(cmp.Or(u.Port(), port)); m.Port < 1 || m.Port > 65535 {
		return m, errors.New("the URL's port is not between 1 and 65535")
	}
	if m.NoTLS && (query.Get("tls") != "off" || m.ImplicitTLS || m.User != "" || m.CA != "") {
		return m, errors.New("tls takes only the value off, for a relay at smtp:// without a login and without ca")
	}
	if _, err := mail.ParseAddress(m.From); err != nil {
		return m, errors.New("the URL needs from=ADDRESS")
	}
	to, err := mail.ParseAddressList(strings.Join(query["to"], ","))
	if err != nil {
		return m, errors.New("the URL needs to=ADDRESS, or several with commas between them")
	}
	for _, one := range to {
		m.To = append(m.To, one.String())
	}
	return m, nil
}
