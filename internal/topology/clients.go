package topology

// Clients counts the sessions of one user from one host at a server. It is only displayed: no decision depends on it.
type Clients struct {
	// Host is an IP address, or "localhost" for the server's socket. It is a name if the server has forgotten the address.
	User, Host string
	Sessions   int
}
