package testenv

import (
	"context"

	"github.com/go-sql-driver/mysql"
)

// RootLogin returns how root reaches a server at this moment.
type RootLogin func() (socket, password string, err error)

// Attach returns a server that somebody else runs, such as a host's systemd. It has a name, an address and SQL, but no process and no
// directory. The caller closes its DB.
func Attach(name, host string, port int, in Install, login RootLogin) (*Server, error) {
	db, err := openRoot("", nil, mysql.BeforeConnect(func(_ context.Context, config *mysql.Config) (err error) {
		config.Addr, config.Passwd, err = login()
		return err
	}))
	return &Server{Name: name, Host: host, Port: port, db: db, config: serverConfig{install: in}}, err
}
