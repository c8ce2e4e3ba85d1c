#!/bin/bash
# platform.sh DIR BASE MYSQL makes the layers above the Debian BASE: DIR/platform, which all hosts share, and one for each host. The
# environment has the platform's row, and MYSQL is a prefix of conda-forge. The caller gives it mounts and processes of its own.
set -euo pipefail
cd "$1"
ln -s "$2" base
conda=$3
export PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive HOME=/root

# layer NAME LOWER mounts NAME.root.
layer() {
  mkdir "$1" "$1.work" "$1.root"
  mount -t overlay overlay -o "lowerdir=$2,upperdir=$1,workdir=$1.work" "$1.root"
  mount -t proc proc "$1.root/proc"
}

# programs USR copies what a package has, and the libraries that it was linked with.
programs() {
  install -D "$conda/bin/mysqld" "$1${PROGRAM#/usr}"
  install -t "$1/bin" "$conda"/bin/{mysql,mysqladmin,mysqlbinlog,mysqldump,mysql_config_editor,mysql_tzinfo_to_sql,my_print_defaults}
  find "$conda/lib/plugin" -maxdepth 1 -name '*.so' -not -name '*test*' -exec install -Dt "$1/lib/mysql/plugin" {} +
  ldd "$conda"/bin/{mysqld,mysql} | grep -o "$conda/[^ ]*\.so[^ ]*" | sort -u | xargs install -Dt "$1/lib/mysql/private"
  cp -r "$conda/share/mysql" "$1/share"
}

# The functions from here on run inside a root.
package() {
  useradd --system --uid 306 --home-dir /nonexistent mysql
  install -d -o mysql -g mysql -m 750 /var/lib/mysql /var/log/mysql
  install -o mysql -g mysql -m 640 /dev/null "$ERROR_LOG"
  ln -s mysql/plugin /usr/lib/plugin
  for file in "$PROGRAM" /usr/bin/my{sql*,_print_defaults}; do patchelf --force-rpath --set-rpath /usr/lib/mysql/private "$file"; done
  [[ -e /usr/sbin/mysqld ]] || ln -s "$PROGRAM" /usr/sbin
  [[ -z $CAPABILITY ]] || setcap "$CAPABILITY" "$PROGRAM"
  if [[ $UNIT == mysqld ]]; then mkdir /etc/my.cnf.d; else mkdir -p /etc/mysql/{,mysql.}conf.d && echo '!includedir /etc/mysql/conf.d/' >"$MY_CNF"; fi
  [[ $OPTIONS == "$MY_CNF" ]] || echo "!includedir ${OPTIONS%/*}" >>"$MY_CNF"
  cat >"$OPTIONS" <<END
[mysqld]
datadir = /var/lib/mysql
socket = $MYSQL_UNIX_PORT
log-error = $ERROR_LOG
$SETTINGS
# No vendor sets this. These threads spin, and starve the other hosts of a small machine.
innodb_log_writer_threads = OFF
END
  cat >"/usr/lib/systemd/system/$UNIT.service" <<END
[Service]
ExecStart=$PROGRAM
Type=notify
User=mysql
Environment=MYSQLD_PARENT_PID=1
Restart=on-failure
RuntimeDirectory=mysqld
LimitNOFILE=10000
$SERVICE

[Install]
WantedBy=multi-user.target
END
  $DISABLED || systemctl enable "$UNIT"
  echo "DefaultEnvironment=MYSQL_UNIX_PORT=$MYSQL_UNIX_PORT" >>/etc/systemd/system.conf.d/test-hosts.conf
}

first_start() {
  install -d -o mysql /run/mysqld
  "$PROGRAM" --initialize-insecure --user=mysql
  [[ -n $ACCOUNTS ]] || return 0
  "$PROGRAM" --user=mysql --daemonize --skip-log-bin
  mysql --execute "${ACCOUNTS//HOST/$1}"
  pkill -x mysqld
  [[ $ACCOUNTS != *debian-sys-maint* ]] || (umask 077 && printf '[client]\nuser = debian-sys-maint\npassword = Maint-of-%s\n' "$1" >/etc/mysql/debian.cnf)
}

# Each host makes its own data directory, and so has a UUID and keys of its own.
host() {
  hostname "$1"
  echo "$1" >/etc/hostname
  printf '127.0.0.1 localhost\n127.0.1.1 %s.shop.test %s\n::1 localhost\n' "$1" "$1" >/etc/hosts
  ip link set lo up
  if [[ -n $SERIES ]]; then first_start "$1"; else apt-get install -y --no-download mysql-server; fi
  [[ $1 != db4 ]] || systemctl enable nginx /lib/systemd/system/php*-fpm.service
  rm /usr/sbin/policy-rc.d
  while pgrep -x mysqld; do sleep 1; done
}
export -f package first_start host

layer platform base/
if [[ -n $SERIES ]]; then
  programs platform.root/usr
  chroot platform.root bash -euc package
fi
umount -R platform.root
pids=()
for name in db1 db2 db3 db4; do
  layer $name platform:base/
  unshare --mount --net --uts --pid --fork --kill-child --mount-proc=$name.root/proc chroot $name.root bash -euc "host $name; :" &
  pids+=($!)
done
for pid in "${pids[@]}"; do wait "$pid" || { tail db?"$ERROR_LOG" && exit 1; }; done
umount -R db?.root
rm -r ./*.work ./*.root
