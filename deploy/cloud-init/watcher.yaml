#cloud-config
# A watcher. Every program on the machine can read user data, so the secrets come from elsewhere: an archive with
# ca.crt, w1.crt, w1.key, publish.key and secrets/ (docs/manual-setup.md), which only this machine may fetch.
# It joins watchers that run. The first three of an installation need --bootstrap once, which a person gives.
package_update: true
packages: [curl]

write_files:
  - path: /etc/failoverd/watcher.yaml
    content: |
      id: w1
      data: /var/lib/failoverd
      raft: {bind: 10.0.0.11:7481}
      api: {bind: 10.0.0.11:7480}
      watchers:
        - {id: w1, raft: 10.0.0.11:7481, api: "https://10.0.0.11:7480"}
        - {id: w2, raft: 10.0.1.11:7481, api: "https://10.0.1.11:7480"}
        - {id: w3, raft: 10.0.2.11:7481, api: "https://10.0.2.11:7480"}
      tls: {ca: ca.crt, cert: w1.crt, key: w1.key}
      mysql:
        probe: {user: failoverd_probe, password: {credential: probe}}
        control: {user: failoverd, password: {credential: control}}
        replication: {user: failoverd_repl, password: {credential: replication}}
      store: s3://example-failoverd/prod?region=eu-central-1
      signing: {key: publish.key}
      log: {level: info, json: true}

runcmd:
  - set -eu
  - curl -fsSo /run/failoverd.deb https://packages.example.net/failoverd_1.0.0_amd64.deb
  - echo "0000000000000000000000000000000000000000000000000000000000000000  /run/failoverd.deb" | sha256sum -c   # from SHA256SUMS
  - apt-get install -y /run/failoverd.deb
  - (umask 077 && curl -fsSo /run/secrets.tar https://secrets.example.net/w1.tar)
  - tar -xf /run/secrets.tar --no-same-owner -C /etc/failoverd
  - rm /run/secrets.tar
  - chown root:failoverd /etc/failoverd/*.key
  - chmod 640 /etc/failoverd/*.key
  - chmod -R go= /etc/failoverd/secrets
  - failoverd serve --check
  - systemctl enable --now failoverd-watcher
