package api

import "github.com/failoverd/failoverd/internal/topology/gtidset"

// GrantServer is a server that the product has already, as an enrolling host must know it to judge its own before any change.
type GrantServer struct {
	Name     string `json:"name"`
	Addr     string `json:"addr,omitempty"`
	Master   bool   `json:"master,omitempty"`
	UUID     string `json:"uuid"`
	ServerID uint32 `json:"serverID"`
	Version  string `json:"version"`
	// Executed is the master's gtid_executed.
	Executed gtidset.Set `json:"executed,omitzero"`
	// ForeignTables are some of the tables whose rows CLONE would not copy.
	ForeignTables []string `json:"foreignTables,omitempty"`
}
