# /etc/failoverd/watcher.yaml of watcher w1. Relative paths are relative to this
# file. Check it with: failoverd serve --check
id: w1
data: /var/lib/failoverd

raft: {bind: 10.0.0.11:7481}
api: {bind: 10.0.0.11:7480}

# The same list on every watcher, one per zone.
watchers:
  - {id: w1, raft: 10.0.0.11:7481, api: "https://10.0.0.11:7480"}
  - {id: w2, raft: 10.0.1.11:7481, api: "https://10.0.1.11:7480"}
  - {id: w3, raft: 10.0.2.11:7481, api: "https://10.0.2.11:7480"}

# failoverd tls ca; failoverd tls cert --role watcher --name w1 --host 10.0.0.11
tls: {ca: ca.crt, cert: w1.crt, key: w1.key}

# failoverd grants prints the SQL that creates the accounts.
mysql:
  probe: {user: failoverd_probe, password: {credential: probe}}
  control: {user: failoverd, password: {credential: control}}
  replication: {user: failoverd_repl, password: {credential: replication}}
  # ca: mysql-ca.pem        # with it, connections to the servers are verified
  # verify: ca              # the name in a server's certificate may be any, as in those that mysqld makes for itself
  # replicationTLS: true    # with it, replicas refuse a source without TLS
  # What the rebuild of a server may take from the one it is cloned from, MiB/s.
  # clone: {dataRate: 200, networkRate: 100}

# Where the signed config goes. MinIO and the like: &endpoint=https://HOST:9000&pathStyle=true
store: s3://example-failoverd/prod?region=eu-central-1
s3: {accessKey: {credential: s3-access-key}, secretKey: {credential: s3-secret-key}}

# Further stores get the same (docs/object-stores.md). Name them in follow.yaml too.
# stores:
#   - {name: dir, url: "file:///srv/failoverd"}

# failoverd key generate; the same key on every watcher.
signing: {key: publish.key}

log: {level: info, json: true}

# Messages and commands around a failover or a switchover (docs/notifications.md).
# notify:
#   - {name: chat, format: slack, url: {credential: slack-url}}
# hooks:
#   - {name: warm-caches, moment: after, command: [/usr/local/bin/warm-caches]}
