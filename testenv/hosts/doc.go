// Package hosts runs four hosts under their own systemd, with MySQL as one of the Platforms has it, and the package of this tree. They are
// containers of systemd-nspawn with a firewall, DNS names and a small /tmp, on a subnet without a way out. It needs Linux and root; "make
// test-hosts" runs its tests. It must not install failoverd on the machine that runs the containers.
package hosts
