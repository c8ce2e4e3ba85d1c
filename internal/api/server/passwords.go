package server

import "net/http"

// passwordsHeader is 1 in the answers to other watchers: see KeepsPasswords.
const passwordsHeader = "Failoverd-Passwords"

// KeepsPasswords reports whether the watcher that sent header uses the passwords that products have in the journal.
func KeepsPasswords(header http.Header) bool { return header.Get(passwordsHeader) == "1" }
