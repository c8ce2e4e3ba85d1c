#!/bin/bash
# vm.sh DIR LOWER TOOLS ADDRESS runs the host whose files are in DIR, above the layers LOWER, as a virtual machine. TOOLS has qemu and a
# kernel, which needs no initrd for an NVMe disk. The caller gives it the host's network, and mounts of its own.
set -euo pipefail
cd "$1"
lower=$2 tools=$3 address=$4
mount -t overlay overlay -o "redirect_dir=on,lowerdir=$lower,upperdir=changes,workdir=work" root
kernel=$(ls "$tools/lib/modules")
mkdir -p root/usr/lib/modules
cp -r "$tools/lib/modules/$kernel" root/usr/lib/modules
chroot root depmod "$kernel"
cp ../resolv.conf root/etc
echo 'tmpfs /tmp tmpfs size=32m 0 0' >root/etc/fstab

units=root/etc/systemd/system
cat >$units/address.service <<END
[Unit]
Before=network-online.target
[Service]
Type=oneshot
ExecStart=modprobe -a virtio_pci virtio_net
ExecStart=ip address add $address/24 dev eth0
ExecStart=ip link set eth0 up
END
# The way in for the tests: each connection sends one line, and gets the output and then the exit status.
printf '[Socket]\nListenStream=22\nAccept=yes\n' >$units/commands.socket
cat >$units/commands@.service <<'END'
[Service]
StandardInput=socket
KillMode=process
ExecStart=-bash --norc -c 'read -r line; eval "$$line" </dev/null 2>&1 | sed "$$ a\\\\"; echo $$PIPESTATUS'
END
ln -s -t $units/multi-user.target.wants ../address.service ../commands.socket
ln -s /dev/null $units/serial-getty@.service
rm $units/apparmor.service
mkfs.ext4 -q -d root disk 20G
umount root

ip address flush dev eth0
ip link add guest up type bridge
ip tuntap add tap0 mode tap
for link in eth0 tap0; do ip link set $link up master guest; done
QEMU_MODULE_DIR=$(echo "$tools"/usr/lib/*/qemu) LD_LIBRARY_PATH=$(echo "$tools"{/usr,}/lib/*-linux-gnu | tr ' ' :) \
  exec nice -n -8 "$tools/usr/bin/qemu-system-x86_64" -L "$tools/usr/share/qemu" -L "$tools/usr/share/seabios" \
  -accel tcg -smp 2 -m 3G -nodefaults \
  -display none -serial stdio -kernel "$tools/boot/vmlinuz-$kernel" -append 'root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet mitigations=off' \
  -drive id=disk,file=disk,format=raw,if=none,cache=unsafe -device nvme,drive=disk,serial=disk \
  -netdev tap,id=net,ifname=tap0,script=no,downscript=no -device virtio-net-pci,netdev=net,romfile= </dev/null
