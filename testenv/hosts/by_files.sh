#!/bin/bash
# by_files.sh STAGE is a host's part in a set-up by files, from the examples of the installed package. It uses the spellings of 0.2.0,
# so it works with that release and with later ones. The hosts exchange files through /mnt/files.
set -euo pipefail
examples=/usr/share/doc/failoverd/examples files=/mnt/files
name=$(hostname) number=$(hostname | tr -dc 0-9)
variable=DB$number address=${!variable}
endpoints="[\"https://$DB1:7480\", \"https://$DB2:7480\", \"https://$DB3:7480\"]"
# shellcheck disable=SC2086 # two assignments
export $KEYS
secret() { (umask 077; echo "$2" >"/etc/failoverd/secrets/$1"); }
take() { for file; do install -g failoverd -m 640 "$files/$file" /etc/failoverd; done; }

keys() {
  mkdir $files && cd $files
  failoverd tls ca
  failoverd key generate
  for n in 1 2 3; do variable=DB$n; failoverd tls cert --role watcher --name w$n --host "${!variable}"; done
  for n in 1 2 3 4; do failoverd tls cert --role guard --name db$n; done
  failoverd tls cert --role dump --name db4-dump --product shop
  failoverd tls cert --role follower --name web1
  failoverd tls cert --role operator --name alice
  echo "export FAILOVERD_ENDPOINTS=$DB1:7480,$DB2:7480,$DB3:7480 FAILOVERD_CA=$files/ca.crt" \
    "FAILOVERD_CERT=$files/alice.crt FAILOVERD_KEY=$files/alice.key" >/mnt/operator.env
}

database() {
  take ca.crt "$name.crt" "$name.key"
  printf '%s\n' "FAILOVERD_ENDPOINTS=$DB1:7480,$DB2:7480,$DB3:7480" FAILOVERD_CA=/etc/failoverd/ca.crt \
    "FAILOVERD_CERT=/etc/failoverd/$name.crt" "FAILOVERD_KEY=/etc/failoverd/$name.key" >/etc/failoverd/guard.env
  if [[ $(mysql -Ne "SELECT @@version") == 8.0.* ]]; then mysql -e "RESET MASTER"; else mysql -e "RESET BINARY LOGS AND GTIDS"; fi
  systemctl stop mysql
  sed "s/^server_id = .*/server_id = $number/; s/^report_host = .*/report_host = $address/; /^\[mysqld\]/a bind_address = 0.0.0.0" \
    $examples/my.cnf >/etc/mysql/mysql.conf.d/zz-failoverd.cnf
  install -D -m 644 $examples/mysqld-stop.conf /etc/systemd/system/mysql.service.d/failoverd.conf
  install -D -m 644 $examples/mysqld-rewind.conf /etc/systemd/system/mysql.service.d/failoverd-rewind.conf
  systemctl daemon-reload
  systemctl start mysql
  mysql -e "SET PERSIST_ONLY super_read_only = ON; SET PERSIST_ONLY rpl_semi_sync_replica_enabled = OFF"
  accounts
  mysql </etc/failoverd/accounts.sql
  rm /etc/failoverd/accounts.sql
}

accounts() {
  FAILOVERD_PROBE_PASSWORD=probe-secret FAILOVERD_CONTROL_PASSWORD=control-secret FAILOVERD_REPLICATION_PASSWORD=replication-secret \
    FAILOVERD_DUMP_PASSWORD=dump-secret failoverd grants --dump --init-file /etc/failoverd/accounts.sql
}

link() {
  local source=$DB1
  [[ $name != db3 ]] || source=$DB2
  if [[ $name == db1 ]]; then
    mysql -e "SET GLOBAL read_only = OFF"
  else
    mysql -e "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '$source', SOURCE_USER = 'failoverd_repl', SOURCE_PASSWORD = 'replication-secret',
      SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1, SOURCE_HEARTBEAT_PERIOD = 0.5, SOURCE_CONNECT_RETRY = 1; START REPLICA"
  fi
}

watcher_files() {
  take ca.crt "w$number.crt" "w$number.key" publish.key
  sed -e "/^id:/s/w1/w$number/; /^tls:/s/w1/w$number/g; /bind:/s/10.0.0.11/$address/; s|^store: .*|store: ${STORE//&/\\&}|" \
    -e "/{id: w1/s/10.0.0.11/$DB1/g; /{id: w2/s/10.0.1.11/$DB2/g; /{id: w3/s/10.0.2.11/$DB3/g" \
    $examples/watcher.yaml >/etc/failoverd/watcher.yaml
  for account in probe control replication; do secret $account $account-secret; done
  secret s3-access-key "$AWS_ACCESS_KEY_ID"
  secret s3-secret-key "$AWS_SECRET_ACCESS_KEY"
}

watcher() {
  watcher_files
  local first=/run/systemd/system/failoverd-watcher.service.d/first.conf
  printf '[Service]\nExecStart=\nExecStart=failoverd serve --bootstrap\n' | install -D -m 644 /dev/stdin $first
  systemctl daemon-reload
  systemctl enable --now failoverd-watcher
  rm $first
  systemctl daemon-reload
}

inventory() {
  . /mnt/operator.env
  for _ in {1..100}; do failoverd status -o json | jq -e .leads >/dev/null && break || sleep 0.3; done
  failoverd adopt "$DB1:3306" --product shop >adopted.yaml
  for server in "$DB1" "$DB2" "$DB3" "$DB4"; do grep -qF "$server" adopted.yaml; done
  cat >shop.yaml <<END
products:
  shop:
    servers:
      - {name: db1, host: $DB1, zone: a, seat: master}
      - {name: db2, host: $DB2, zone: b, seat: candidate}
      - {name: db3, host: $DB3, zone: c, seat: slave}
      - {name: db4, host: $DB4, zone: c, seat: dump}
END
  failoverd apply -f shop.yaml --yes
  failoverd mode shop auto --yes
}

guard() { systemctl enable --now failoverd-guard; }

dump_and_web() {
  take db4-dump.crt db4-dump.key web1.crt web1.key publish.pub
  cat >/etc/failoverd/dump.yaml <<END
product: shop
server: {name: db4, addr: "127.0.0.1:3306"}
mysql: {user: failoverd_dump, password: {credential: mysql}}
watchers: {endpoints: $endpoints, tls: {ca: ca.crt, cert: db4-dump.crt, key: db4-dump.key}}
stores:
  - {name: s3, url: "${STORE/\?//backups?}", s3: {accessKey: {credential: aws-access-key}, secretKey: {credential: aws-secret-key}}}
END
  echo 'encryption: {plain: true}' >>/etc/failoverd/dump.yaml
  cat >/etc/failoverd/follow.yaml <<END
store: $STORE
endpoints: $endpoints
publicKeys: [/etc/failoverd/publish.pub]
tls: {ca: /etc/failoverd/ca.crt, cert: /etc/failoverd/web1.crt, key: /etc/failoverd/web1.key}
cacheDir: /var/lib/failoverd-follow
proxies: [{product: shop, writer: "127.0.0.1:6446"}]
END
  secret mysql dump-secret
  secret aws-access-key "$AWS_ACCESS_KEY_ID"
  secret aws-secret-key "$AWS_SECRET_ACCESS_KEY"
  secret aws "$(printf '[default]\naws_access_key_id = %s\naws_secret_access_key = %s' "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY")"
  systemctl enable --now failoverd-dump failoverd-follow
}

"$1"
