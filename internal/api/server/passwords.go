package server

import "net/http"

// passwordsHeader is set to 1 in responses to other watchers, to say that this one supports per-product passwords.
const passwordsHeader = "Failoverd-Passwords"

// UsesProductPasswords reports whether the watcher that sent header supports the per-product MySQL passwords in the journal.
func UsesProductPasswords(header http.Header) bool { return header.Get(passwordsHeader) == "1" }
