#!/bin/bash
# root.sh DIR MIRROR DEBOOTSTRAP SUITE makes DIR/base, a Debian that hosts share. The caller gives it mounts and processes of its own.
set -euo pipefail
cd "$1"
mirror=$2 debootstrap=$3 suite=$4
within() { chroot "$1" env -i PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive sh -ec "$2"; }

mkdir -p base/etc/dpkg/dpkg.cfg.d
echo force-unsafe-io >base/etc/dpkg/dpkg.cfg.d/test-hosts
sh "$debootstrap" --variant=minbase "$suite" base "$mirror"
# apt there reaches the mirror the way the machine's own does.
apt-config dump | grep -E '^Acquire::(Check-|https?::Proxy)' >base/etc/apt/apt.conf.d/test-hosts || true
echo 'Acquire::Languages "none"; APT::Install-Recommends "false"; APT::Keep-Downloaded-Packages "true";' >>base/etc/apt/apt.conf.d/test-hosts
cp /etc/hosts base/etc/hosts
printf '#!/bin/sh\nexit 101\n' >base/usr/sbin/policy-rc.d
chmod +x base/usr/sbin/policy-rc.d
mountpoint -q base/proc || mount -t proc proc base/proc
packages='patchelf libcap2-bin apparmor kmod'
[[ $suite != sid ]] || packages='mysql-server-core mysql-client'
within base "
  apt-get update
  apt-get install -y systemd systemd-sysv dbus ca-certificates iproute2 procps psmisc bsdutils jq curl nginx php-fpm php-mysql php-cli $packages
  apt-get clean
  [ $suite != sid ] || apt-get install -y --download-only mysql-server
  [ $suite != sid ] || apt-get install -y --download-only mysql-server wordpress wordpress-theme-twentytwentyfive
  rm /etc/systemd/system/*.wants/nginx* /etc/systemd/system/*.wants/php*
  systemctl mask apt-daily.timer apt-daily-upgrade.timer fstrim.timer console-getty.service
  systemctl mask systemd-sysctl.service systemd-binfmt.service systemd-firstboot.service systemd-modules-load.service apparmor.service"
umount base/proc
: >base/etc/machine-id
echo 'nameserver 127.0.0.1' >base/etc/resolv.conf
mkdir -p base/etc/systemd/system.conf.d base/var/log/journal
printf '[Manager]\nDefaultEnvironment=AWS_EC2_METADATA_DISABLED=true\n' >base/etc/systemd/system.conf.d/test-hosts.conf
