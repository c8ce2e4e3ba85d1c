package topology

// Clients are the sessions of one user from one host at a server. They are for people to read, and no verdict depends on them.
type Clients struct {
	// Host is an IP address, or "localhost" for the server's socket. It is a name if the server has forgotten the address.
	User, Host string
	Sessions   int
}
