# What the machine is: watcher, database, dump, web. One may be several.
failoverd_parts: []

# The package: its name in a repository of yours, or the path of a .deb or .rpm on the machine.
failoverd_package: failoverd

# The packages of MySQL, and the names that its packages use.
failoverd_mysql_packages: [mysql-server]
failoverd_mysql_unit: "{{ 'mysqld' if ansible_facts.os_family == 'RedHat' else 'mysql' }}"
failoverd_mysql_conf: "{{ '/etc/my.cnf.d' if ansible_facts.os_family == 'RedHat' else '/etc/mysql/mysql.conf.d' }}/zz-failoverd.cnf"
failoverd_mysql_data: /var/lib/mysql

# The chain that the server belongs to. With files it may be empty: the server is then only prepared, as the first of a product are.
failoverd_product: ""
failoverd_name: "{{ inventory_hostname_short }}"
failoverd_zone: ""

## With init and enroll (enroll.yml)

# The object store for the published config. Setting it chooses this way.
failoverd_store: ""
# The watchers' keys for S3, from a vault. Only the first watcher is given them. Empty: the machines' own role gives access.
failoverd_s3: {id: "", key: ""}
# dump and web: keys of this host's own, for its backups or for reading the config. Empty: see docs/enroll.md.
failoverd_host_s3: {id: "", key: ""}
# All watchers, also those outside of this run: the hosts of the inventory that have this store and the part "watcher".
failoverd_watchers: >-
  {{ groups.all | map('extract', hostvars) | selectattr('failoverd_store', 'defined') | selectattr('failoverd_parts', 'defined')
  | selectattr('failoverd_store', 'eq', failoverd_store) | selectattr('failoverd_parts', 'contains', 'watcher')
  | map(attribute='inventory_hostname') | list }}
# It runs "failoverd init", and creates the tokens. If it is a database too, its MySQL becomes the master, with its data.
failoverd_first_watcher: "{{ failoverd_watchers | first | default('') }}"
# The address by which others reach the host. Empty: failoverd finds it.
failoverd_address: ""
# dump: the object store for backups. Empty: the watchers' store.
failoverd_backup_store: ""
# web: where the proxy listens (empty: failoverd's default), and files to keep up to date, such as {php: /etc/shop/db.php}.
failoverd_proxy: ""
failoverd_targets: {}
# auto or observe: every run sets the product's mode to this. Empty: the mode stays as it is.
failoverd_mode: ""
# The path of your copy of the backups' identity, on the control machine. The first mode auto needs it. If there is no such file, the
# first watcher's is fetched there. Keep it out of Git, unless ansible-vault has encrypted it.
failoverd_identity_copy: ""

## With files (site.yml)

# false for an image or a root without systemd: everything is written, nothing is started.
failoverd_start: true

# Files in /etc/failoverd, by name: the path of each on the control machine. Those that ansible-vault encrypted are
# decrypted on the way. Certificates, keys, templates.
failoverd_files: {}
# Passwords in /etc/failoverd/secrets, by name. Let the values come from a vault or a lookup.
failoverd_secrets: {}

# The configurations, as in docs/configuration.md.
failoverd_watcher: {}
failoverd_dump: {}
failoverd_follow: {}

# true at the very first start of all watchers, and never again.
failoverd_bootstrap: false

# database: guard and rewind. "endpoints" lists the watchers. "ca", "cert" and "key" are paths on the control machine, of a
# certificate from "failoverd tls cert --role guard --name NAME". Empty: neither is set up, unless the host has a guard.env of yours.
failoverd_guard: {}

# Of this server alone. The number is made of its IPv4 address.
failoverd_mysql_host: "{{ ansible_host | default(inventory_hostname) }}"
failoverd_mysql_address: "{{ (ansible_facts.default_ipv4 | default({})).address | default('0.0.0.1') }}"
failoverd_mysql_server_id: >-
  {{ failoverd_mysql_address.split('.')[0] | int * 16777216 + failoverd_mysql_address.split('.')[1] | int * 65536
  + failoverd_mysql_address.split('.')[2] | int * 256 + failoverd_mysql_address.split('.')[3] | int }}
# Further lines of my.cnf, such as innodb_buffer_pool_size.
failoverd_mysql_settings: {bind_address: "*"}

# The accounts of a new server: names, and passwords from a vault. If the product has its own, "failoverd passwords show" prints them.
failoverd_accounts:
  probe: {user: failoverd_probe, password: ""}
  control: {user: failoverd, password: ""}
  replication: {user: failoverd_repl, password: ""}

failoverd_seat: slave
# Where "failoverd server add" runs, and how it reaches the watchers.
failoverd_operator: localhost
failoverd_operator_environment: {}
