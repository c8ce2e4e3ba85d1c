package mysql

import (
	"context"
	"database/sql"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// ReadClients returns who is connected to a server, other than failoverd and replicas. It uses a connection of its own.
func ReadClients(ctx context.Context, login conn.Login) (all []topology.Clients, err error) {
	s := conn.Open(ctx, login, conn.ForReading)
	defer s.Close()
	err = s.Do(ctx, "read the clients", func(ctx context.Context, cn *sql.Conn) error {
		var one topology.Clients
		return conn.EachRow(ctx, cn, clientHostsSQL, []any{&one.User, &one.Host, &one.Sessions}, func() { all = append(all, one) })
	})
	return all, err
}
