#!/bin/bash
# root.sh DIR MIRROR DEBOOTSTRAP makes DIR/base, a Debian that all hosts share, and a layer above it for each host.
# Debian's stable releases have no MySQL, so it is the unstable one. The caller gives it mounts and processes of its own.
set -euo pipefail
cd "$1"
mirror=$2 debootstrap=$3
within() { chroot "$1" env -i PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive sh -ec "$2"; }

mkdir -p base/etc/dpkg/dpkg.cfg.d
echo force-unsafe-io >base/etc/dpkg/dpkg.cfg.d/test-hosts
sh "$debootstrap" --variant=minbase sid base "$mirror"
# apt there reaches the mirror the way the machine's own does.
apt-config dump | grep -E '^Acquire::(Check-|https?::Proxy)' >base/etc/apt/apt.conf.d/test-hosts || true
echo 'Acquire::Languages "none"; APT::Install-Recommends "false"; APT::Keep-Downloaded-Packages "true";' >>base/etc/apt/apt.conf.d/test-hosts
cp /etc/hosts base/etc/hosts
printf '#!/bin/sh\nexit 101\n' >base/usr/sbin/policy-rc.d
chmod +x base/usr/sbin/policy-rc.d
mountpoint -q base/proc || mount -t proc proc base/proc
within base '
  apt-get update
  apt-get install -y systemd systemd-sysv dbus ca-certificates iproute2 procps psmisc bsdutils jq curl mysql-server-core mysql-client
  apt-get clean
  apt-get install -y --download-only mysql-server nginx php-fpm php-mysql php-cli
  apt-get install -y --download-only mysql-server nginx php-fpm php-mysql php-cli wordpress wordpress-theme-twentytwentyfive
  systemctl mask apt-daily.timer apt-daily-upgrade.timer fstrim.timer console-getty.service
  systemctl mask systemd-sysctl.service systemd-binfmt.service systemd-firstboot.service'
umount base/proc
: >base/etc/machine-id
echo 'nameserver 127.0.0.1' >base/etc/resolv.conf
mkdir -p base/etc/systemd/system.conf.d base/var/log/journal
printf '[Manager]\nDefaultEnvironment=AWS_EC2_METADATA_DISABLED=true\n' >base/etc/systemd/system.conf.d/test-hosts.conf

# Each host installs mysql-server itself, and so has a UUID, keys and a password of debian-sys-maint of its own.
layer() {
  mkdir "$1" "$1.work" "$1.root"
  mount -t overlay overlay -o "lowerdir=base,upperdir=$1,workdir=$1.work" "$1.root"
  mount -t proc proc "$1.root/proc"
  hostname "$1"
  echo "$1" >"$1.root/etc/hostname"
  printf '127.0.0.1 localhost\n127.0.1.1 %s\n::1 localhost\n' "$1" >"$1.root/etc/hosts"
  ip link set lo up
  within "$1.root" "apt-get install -y --no-download $2; rm /usr/sbin/policy-rc.d; while pgrep -x mysqld; do sleep 1; done"
}
export -f within layer
pids=()
for host in db1 db2 db3 db4; do
  packages=mysql-server
  [[ $host != db4 ]] || packages+=' nginx php-fpm php-mysql php-cli'
  unshare --mount --net --uts --pid --fork --kill-child bash -euc 'layer "$@"' bash $host "$packages" &
  pids+=($!)
done
for pid in "${pids[@]}"; do wait "$pid"; done
rm -r db?.work db?.root
