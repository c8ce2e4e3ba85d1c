package api

import (
	"context"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
)

// CARequest asks for the CA file whose hash is in an enrollment token. A host sends it before it trusts the watcher, so it has no secret.
type CARequest struct {
	Pin string `json:"pin"` // the hash of the CA file
}

// CAReply has the installation's ca.crt. The host must check that the file's hash matches the hash in its enrollment token.
type CAReply struct {
	CA string `json:"ca"`
}

// EnrollRequest redeems an enrollment token for a host. The same host may repeat the request.
type EnrollRequest struct {
	// Secret, Product and Roles come from the token. Roles may be a subset of the token's roles.
	Secret  string             `json:"secret"`
	Product string             `json:"product,omitempty"`
	Roles   []journal.HostRole `json:"roles"`
	// Name, Address and Zone describe the host. They go into the inventory and its certificates.
	Name    string `json:"name"`
	Address string `json:"address"`
	Zone    string `json:"zone,omitempty"`
	// Requests has a certificate signing request in DER for each role of CertificateRoles. A dry run needs none for an unused token.
	Requests map[string][]byte `json:"requests,omitempty"`
	// DryRun leaves the token unused, and gets a Grant without certificates and secrets.
	DryRun bool `json:"dryRun,omitempty"`
	// OwnStoreKeys is true if the host has keys of its own for the store.
	OwnStoreKeys bool `json:"ownStoreKeys,omitempty"`
}

// Grant is the reply to an EnrollRequest: the certificates, accounts and settings that a host needs for its roles, and no more.
type Grant struct {
	Watchers []Watcher `json:"watchers"`
	// Master names the product's master, or its first server. It is empty when there is none.
	Master string `json:"master,omitempty"`
	// First is true if the host's MySQL server becomes the master of a new product. Known is true if the inventory has that server already.
	First bool `json:"first,omitempty"`
	Known bool `json:"known,omitempty"`
	// Replaces is the name of the host that this one replaces, and which it must take. FormerUUID is the old host's server_uuid.
	Replaces   string `json:"replaces,omitempty"`
	FormerUUID string `json:"formerUUID,omitempty"`
	// Servers are those of the product's servers that answer.
	Servers []GrantServer `json:"servers,omitempty"`
	// Certificates has a PEM certificate chain for each signing request, by role.
	Certificates map[string]string `json:"certificates,omitempty"`
	// Passwords are the product's own passwords, for the host's MySQL server. Settings has those for a watcher's files. See ForProduct.
	Passwords journal.PasswordSet `json:"passwords,omitempty"`
	// Blocked has, in a dry run, the usual ports at which a firewall keeps the leader from the host.
	Blocked []string `json:"blocked,omitempty"`
	// Model is for a host with a MySQL server that is not the first.
	Model *Model `json:"model,omitempty"`
	Settings
}

// The ports of an enrolled watcher: that of this API, and Raft's.
const WatcherPort, RaftPort = "7480", "7481"

// Settings are the parts of a watcher's configuration that an enrolling host receives.
type Settings struct {
	// The MySQL accounts. A web server gets none.
	Probe       Account `json:"probe,omitzero"`
	Control     Account `json:"control,omitzero"`
	Replication Account `json:"replication,omitzero"`
	Dump        Account `json:"dump,omitzero"`
	// Store is the URL of the primary object store. StoreHasKeys is true if the watchers use access keys for it, not a machine role.
	Store        string `json:"store"`
	StoreHasKeys bool   `json:"storeHasKeys,omitempty"`
	// StoreCA is the store's private CA, as PEM. Store does not name its file: each host has its own copy.
	StoreCA string `json:"storeCA,omitempty"`
	// PeerCA is the content of the leader's PeerCAFile. A web server gets none.
	PeerCA string `json:"peerCA,omitempty"`
	// PeerCAs has the content of PeerCAFileOf, by product.
	PeerCAs map[string]string `json:"peerCAs,omitempty"`
	// StoreKeys are for watchers and dump servers.
	StoreKeys StoreKeys `json:"storeKeys,omitzero"`
	// Identity is the file with the private keys of the backups, and Recipients are its public keys. Both are for watchers and dump servers.
	// An installation that 0.7.0 or earlier has founded has none.
	Identity   string   `json:"identity,omitempty"`
	Recipients []string `json:"recipients,omitempty"`
	// PublicKeys verify the published config.
	PublicKeys string `json:"publicKeys,omitempty"`
	// SigningKeys are for watchers alone.
	SigningKeys SigningKeys `json:"signingKeys,omitzero"`
	// Shared is for watchers alone.
	Shared *SharedSettings `json:"shared,omitempty"`
}

// Account is a MySQL account.
type Account struct {
	User     string `json:"user"`
	Password string `json:"password,omitempty"`
}

// StoreKeys are the access keys of an S3 store.
type StoreKeys struct {
	Access string `json:"access"`
	Secret string `json:"secret"`
}

// SigningKeys are the keys that all watchers of an installation share, in PEM.
type SigningKeys struct {
	// Publish signs the published config.
	Publish string `json:"publish"`
	// IssuerCert and IssuerKey are the intermediate CA, which signs the certificates of hosts.
	IssuerCert string `json:"issuerCert"`
	IssuerKey  string `json:"issuerKey"`
}

// EnrollServerRequest brings the MySQL server of an enrolled host into its product. Repeat it while it gets AdmissionWaiting.
type EnrollServerRequest struct {
	Port int `json:"port"`
	// Empty is true if the server has no data and no replication source.
	Empty bool `json:"empty,omitempty"`
	// Policy is the product's policy, read from a backup. Only the first server of a new product may set it.
	Policy *topology.Policy `json:"policy,omitempty"`
	// Settings are the MySQL variables of the product's inventory, likewise.
	Settings map[string]string `json:"settings,omitempty"`
	// Site makes the new product a standby. Only its first server may set it.
	Site *topology.Site `json:"site,omitempty"`
	// Pin is that of the server's certificate.
	Pin string `json:"pin,omitempty"`
}

// RefreshReply answers an enrolled host's periodic refresh with the current watchers and, when due, a renewed certificate.
type RefreshReply struct {
	Watchers []Watcher `json:"watchers"`
	// Certificate is the caller's renewed certificate chain, in PEM. It is empty until a renewal is due.
	Certificate string `json:"certificate,omitempty"`
	// MySQL is set for a guard whose server's certificate is about to end, or is refused.
	MySQL *MySQLRenewal `json:"mysql,omitempty"`
	// PeerCAs is that of Settings, for a watcher or a guard.
	PeerCAs map[string]string `json:"peerCAs,omitempty"`
}

// CertificateRoles returns the roles of the certificates that a host with these roles gets.
func CertificateRoles(roles []journal.HostRole) (all []string) {
	needs := map[journal.HostRole][]string{journal.WatcherHost: {pki.RoleWatcher}, journal.DatabaseHost: {pki.RoleGuard},
		journal.DumpHost: {pki.RoleGuard, pki.RoleDump}, journal.WebHost: {pki.RoleFollower}}
	for _, role := range roles {
		all = append(all, needs[role]...)
	}
	return all
}

// CertificateFor returns the request for an enrolled host's certificate. A watcher's certificate names the host's address. Certificates of
// other roles are limited to the product.
func CertificateFor(role, product, name, address string) pki.Request {
	request := pki.Request{Role: role, Name: name}
	if role == pki.RoleWatcher {
		request.Hosts = []string{address}
	} else if product != "" {
		request.Products = []string{product}
	}
	return request
}

// CA returns the CA file whose hash is pin.
func (c *Client) CA(ctx context.Context, pin string) (CAReply, error) {
	return call[CAReply](ctx, c, "/v1/enroll/ca", CARequest{Pin: pin}, false)
}

// Enroll redeems an enrollment token, and returns the host's certificates and settings. It is safe to retry.
func (c *Client) Enroll(ctx context.Context, ask EnrollRequest) (Grant, error) {
	path := "/v1/enroll?sites=known" // a leader of 0.7.0 refuses a watcher without it, where a product has a peer
	if ask.OwnStoreKeys {
		path, ask.OwnStoreKeys = path+"&storeKeys=own", false
	}
	return call[Grant](ctx, c, path, ask, false)
}

// EnrollServer takes the next step that brings the caller's MySQL server into its product. It is safe to retry.
func (c *Client) EnrollServer(ctx context.Context, ask EnrollServerRequest) (Admission, error) {
	path := "/v1/enroll/server?pin=" + ask.Pin
	ask.Pin = ""
	return call[Admission](ctx, c, path, ask, false)
}

// Refresh returns the present watchers, and a new certificate for the caller when it needs one.
func (c *Client) Refresh(ctx context.Context, report HostReport) (RefreshReply, error) {
	return call[RefreshReply](ctx, c, "/v1/refresh", report, false)
}
