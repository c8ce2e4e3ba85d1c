package clients

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/freeport"
	"github.com/failoverd/failoverd/testenv/stage"
)

// settle is the time between two events. The proxy takes a connection for a pool's when it is 3 s old.
const settle = 3500 * time.Millisecond

// overTLS is an account that cannot log in without TLS, so that the table's column is true.
var overTLS = testenv.Account{User: "app_tls", Password: "app-tls-secret"}

// deployment is a stage with a follower that is a proxy, at a port and at a socket.
type deployment struct {
	*stage.Stage
	proxy  *testenv.Program
	port   *net.TCPAddr
	socket string
	broken chan error // why the run cannot go on
}

func deploy(ctx context.Context, o options) (*deployment, error) {
	s, err := stage.New(ctx, stage.Options{Binary: o.binary, Webs: -1, Dir: o.dir, Progress: harness.Say,
		Chain: testenv.Options{Config: []string{"max_connections=500"}}})
	if err != nil {
		return nil, err
	}
	d := &deployment{Stage: s, socket: filepath.Join(s.Dir, "shop.sock"), broken: make(chan error, 1)}
	if err := errors.Join(d.prepare(ctx), d.startProxy(ctx, o.binary)); err != nil {
		return nil, errors.Join(err, d.close())
	}
	return d, nil
}

func (d *deployment) prepare(ctx context.Context) error {
	for _, statement := range []string{
		"CREATE TABLE shop.orders (id VARCHAR(40) PRIMARY KEY)", "CREATE TABLE shop.counters (id INT PRIMARY KEY, n BIGINT)",
		"CREATE TABLE shop.posts (number BIGINT AUTO_INCREMENT PRIMARY KEY, id VARCHAR(40))", // a repeated write makes a second row
		fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s' REQUIRE SSL", overTLS.User, overTLS.Password), "GRANT ALL ON shop.* TO " + overTLS.User,
	} {
		if err := d.Chain.At(testenv.Master).Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// addCounter makes the row that all transactions of one application update.
func (d *deployment) addCounter(ctx context.Context, id int) error {
	return d.Chain.At(testenv.Master).Exec(ctx, "INSERT INTO shop.counters VALUES (?, 0)", id)
}

func (d *deployment) startProxy(ctx context.Context, binary string) error {
	port, err := freeport.Reserve("127.0.0.1")
	if err != nil {
		return err
	}
	d.port = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}
	var endpoints []string
	for _, w := range d.Watchers {
		endpoints = append(endpoints, w.API)
	}
	config := filepath.Join(d.Dir, "proxy.yaml")
	text := fmt.Appendf(nil, "endpoints: [%s]\npublicKeys: [%[2]s/publish.pub]\n"+
		"tls: {ca: %[2]s/ca.pem, cert: %[2]s/follower.pem, key: %[2]s/follower.key}\n", strings.Join(endpoints, ", "), d.Dir)
	if err := os.WriteFile(config, text, 0o600); err != nil {
		return err
	}
	if d.proxy, err = testenv.StartProgram("proxy", filepath.Join(d.Dir, "proxy.log"), binary, "follow", "--config", config,
		"--proxy", d.port.String(), "--proxy", d.socket); err != nil {
		return err
	}
	for range 600 {
		if all, err := d.Client.Followers(ctx, ""); err == nil && len(all.Followers) == 1 && all.Followers[0].Runs(d.Product, 1) {
			return nil
		}
		retry.Sleep(ctx, 100*time.Millisecond)
	}
	return fmt.Errorf("the proxy does not run: %s", d.proxy.Output())
}

func (d *deployment) settingsFor(t transport) settings {
	s := settings{Host: d.port.IP.String(), Port: d.port.Port, User: testenv.Accounts.App.User, Password: testenv.Accounts.App.Password}
	switch t {
	case encrypted:
		s.TLS, s.User, s.Password = true, overTLS.User, overTLS.Password
	case unixSocket:
		s.Socket = d.socket
	}
	return s
}

// abort ends the run at its next rest.
func (d *deployment) abort(why error) {
	select {
	case d.broken <- why:
	default:
	}
}

// play makes the switchovers and then the kills.
func (d *deployment) play(ctx context.Context, apps []*application, o options) (events []event, err error) {
	if err := d.rest(ctx, apps, 1); err != nil {
		return nil, err
	}
	for i := range o.switchovers + o.kills {
		e, script := event{name: fmt.Sprintf("switchover %d", i+1), began: time.Now()}, stage.Switchover
		if i >= o.switchovers {
			e.name, e.kill, script = fmt.Sprintf("kill %d", i+1-o.switchovers), true, stage.KillMaster
		}
		harness.Say(e.name)
		epoch := uint64(i + 2)
		old, _, err := script.Break(ctx, d.Stage)
		if err == nil {
			err = d.Await(ctx, "the new master", func(p api.Product) bool { return p.Epoch >= epoch && p.Open == nil })
		}
		if err == nil && script.Mend != nil {
			err = script.Mend(ctx, d.Stage, old)
		}
		if err == nil {
			err = d.rest(ctx, apps, epoch)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.name, err)
		}
		e.ended = time.Now()
		events = append(events, e)
	}
	return events, nil
}

// rest waits until the chain is whole in this epoch, and every busy application has worked for a while. The idle ones are
// called first, so that they are idle for that while before the next event.
func (d *deployment) rest(ctx context.Context, apps []*application, epoch uint64) error {
	began := time.Now()
	for _, app := range apps {
		if app.idle {
			continue
		}
		if err := app.awaitCommit(ctx, began); err != nil {
			return err
		}
	}
	var waking sync.WaitGroup
	errs := make([]error, len(apps))
	for i, app := range apps {
		if app.idle {
			waking.Go(func() { errs[i] = app.wake(ctx) })
		}
	}
	waking.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	select {
	case err := <-d.broken:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(settle):
	}
	return d.Await(ctx, "a whole chain", func(p api.Product) bool {
		in := !slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Standing != topology.In })
		return in && p.Epoch == epoch && p.Verdict.Rule == "healthy" && p.Protected && p.Open == nil
	})
}

// stored returns how many rows the master has with each ID.
func (d *deployment) stored(ctx context.Context) (map[string]int, error) {
	master := d.Master(ctx)
	if master == nil {
		return nil, errors.New("the watchers name no master")
	}
	rows, err := master.DB().QueryContext(ctx, "SELECT id FROM shop.orders UNION ALL SELECT id FROM shop.posts")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	ids := map[string]int{}
	for rows.Next() {
		var id string
		if err := rows.Scan(&id); err != nil {
			return nil, err
		}
		ids[id]++
	}
	return ids, rows.Err()
}

func (d *deployment) close() error {
	if d.proxy != nil {
		d.proxy.Kill()
	}
	return d.Close()
}
