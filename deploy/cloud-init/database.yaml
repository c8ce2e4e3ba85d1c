#cloud-config
# An empty MySQL server, ready to enter a chain, on Ubuntu (Debian's stable releases have no MySQL). The secrets come from
# elsewhere, as those of a watcher: accounts.sql of "failoverd grants --product shop --init-file", and an archive with ca.crt,
# shop-5.crt and shop-5.key of "failoverd tls cert --role guard --name shop-5". When the server runs, one command gives it data,
# replication and rotation: failoverd server add shop shop-5 10.0.0.25 --seat slave --zone a
package_update: true
packages: [curl, mysql-server]

write_files:
  # Read after zz-failoverd.cnf.
  - path: /etc/mysql/mysql.conf.d/zz-server.cnf
    content: |
      [mysqld]
      server_id = 5
      report_host = 10.0.0.25
      bind_address = *
  - path: /etc/failoverd/guard.env
    content: |
      FAILOVERD_ENDPOINTS=10.0.0.11:7480,10.0.1.11:7480,10.0.2.11:7480
      FAILOVERD_CA=/etc/failoverd/ca.crt
      FAILOVERD_CERT=/etc/failoverd/shop-5.crt
      FAILOVERD_KEY=/etc/failoverd/shop-5.key

runcmd:
  - set -eu
  - curl -fsSo /run/failoverd.deb https://packages.example.net/failoverd_1.0.0_amd64.deb
  - echo "0000000000000000000000000000000000000000000000000000000000000000  /run/failoverd.deb" | sha256sum -c   # from SHA256SUMS
  - apt-get install -y /run/failoverd.deb
  - (umask 077 && curl -fsSo /run/secrets.tar https://secrets.example.net/shop-5.tar)
  - tar -xf /run/secrets.tar --no-same-owner -C /etc/failoverd
  - rm /run/secrets.tar
  - chmod 600 /etc/failoverd/shop-5.key
  - cp /usr/share/doc/failoverd/examples/my.cnf /etc/mysql/mysql.conf.d/zz-failoverd.cnf
  - install -D -m 644 /usr/share/doc/failoverd/examples/mysqld-stop.conf /etc/systemd/system/mysql.service.d/failoverd.conf
  - install -m 644 /usr/share/doc/failoverd/examples/mysqld-rewind.conf /etc/systemd/system/mysql.service.d/failoverd-rewind.conf
  - systemctl daemon-reload
  - systemctl restart mysql
  - (umask 077 && curl -fsSo /run/accounts.sql https://secrets.example.net/accounts.sql)
  - mysql </run/accounts.sql
  - rm /run/accounts.sql
  - systemctl enable --now failoverd-guard
