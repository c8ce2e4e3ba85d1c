package hosts

import (
	"context"
	"errors"
	"os"
	"path/filepath"
)

// webServer is the name of the host that BootWebServer adds.
const webServer = "web"

// BootWebServer boots a fifth host, which runs no MySQL and has no package of failoverd yet. It is not among the Hosts.
func (s *Site) BootWebServer(ctx context.Context) (*Host, error) {
	h := &Host{Name: webServer, Address: s.Subnet.Address(webServer), site: s, stock: s.Hosts[0].stock}
	s.others = append(s.others, h)
	etc := filepath.Join(s.dir, h.Name, "changes/etc")
	units := filepath.Join(etc, "systemd/system")
	err := errors.Join(os.MkdirAll(units, 0o755),
		os.Symlink(os.DevNull, filepath.Join(units, s.Platform.Unit+".service")),
		os.WriteFile(filepath.Join(etc, "hostname"), []byte(h.Name+"\n"), 0o644),
		os.WriteFile(filepath.Join(etc, "hosts"), []byte("127.0.0.1 localhost\n127.0.1.1 "+h.DNSName()+" "+h.Name+"\n"), 0o644))
	if err != nil {
		return nil, err
	}
	return h, h.Boot(ctx)
}
