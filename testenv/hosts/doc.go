// Package hosts runs four Debian hosts under their own systemd, with the stock mysql-server and the package of this tree. They are
// containers of systemd-nspawn on a subnet without a way out. It needs Linux and root; "make test-hosts" runs its tests. It must not
// install failoverd on the machine that runs the containers.
package hosts
