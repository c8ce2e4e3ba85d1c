#!/bin/bash
# boot.sh NAME DIR ROOT CGROUP NSPAWN LIBRARIES STOCK runs a host until it powers off. Killing this process kills all of the host.
# STOCK names the layer below its disk: NAME, the original of a copy, or a layer that a web server shares.
set -euo pipefail
name=$1 dir=$2 root=$3 cgroup=$4 nspawn=$5 libraries=$6 stock=$7
if [[ $$ != 1 ]]; then
  mkdir -p "$cgroup" "$dir/$name"/{changes,work,root}
  echo $$ >"$cgroup/cgroup.procs"
  exec unshare --mount --cgroup --pid --fork --kill-child --mount-proc bash "$0" "$@"
fi

# The host sees a unified hierarchy of cgroups, also where the machine has a hybrid one.
mount -t tmpfs tmpfs /sys/fs/cgroup
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
cd "$dir/$name"
# MySQL renames directories after a clone.
mount -t overlay overlay -o "redirect_dir=on,lowerdir=$root/$stock:$root/platform:$root/base/,upperdir=changes,workdir=work" root
# For "make cover". Even a service with ProtectSystem=strict may write below /dev/shm.
cover=()
[[ -z ${FAILOVERD_COVER:-} ]] || cover=(--bind="$FAILOVERD_COVER:/dev/shm/cover" systemd.setenv=GOCOVERDIR=/dev/shm/cover)
machine=${stock#db}
[[ $name != web ]] || machine=f
status=133 # is how systemd-nspawn reports a reboot
while ((status == 133)); do
  find /sys/fs/cgroup -mindepth 1 -depth -type d -delete
  status=0
  env -i LD_LIBRARY_PATH="$libraries" SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 "$nspawn" --directory=root --machine="$name" --boot \
    --register=no --keep-unit --console=pipe --link-journal=no --resolv-conf=off --timezone=off \
    --tmpfs=/tmp:mode=1777,size=32m --bind-ro="$dir/resolv.conf:/etc/resolv.conf" \
    --uuid="0000000000004000800000000000000$machine" --bind="$dir/share:/mnt" "${cover[@]}" </dev/null || status=$?
done
