#cloud-config
# A web server that follows the master. The secrets come from elsewhere, as those of a watcher: an archive with ca.crt,
# web1.crt, web1.key and publish.pub. To the store on S3 the machine's role gives access.
package_update: true
packages: [curl, jq]

write_files:
  - path: /etc/failoverd/follow.yaml
    content: |
      store: s3://example-failoverd/prod?region=eu-central-1
      endpoints: ["https://10.0.0.11:7480", "https://10.0.1.11:7480", "https://10.0.2.11:7480"]
      publicKeys: [/etc/failoverd/publish.pub]
      tls: {ca: /etc/failoverd/ca.crt, cert: /etc/failoverd/web1.crt, key: /etc/failoverd/web1.key}
      cacheDir: /var/lib/failoverd-follow
      targets:
        - template: /etc/failoverd/shop-db.json.tmpl
          path: /etc/shop/db.json
          mode: 0640
          check: jq --exit-status .writer {}
          reload: systemctl reload shop.service
  - path: /etc/failoverd/shop-db.json.tmpl
    content: |
      {{with product "shop"}}{"epoch": {{.Epoch}}, "writer": {{json (addr .Writer)}}, "readers": {{json (addrs .Readers)}}}{{end}}

runcmd:
  - set -eu
  - curl -fsSo /run/failoverd.deb https://packages.example.net/failoverd_1.0.0_amd64.deb
  - echo "0000000000000000000000000000000000000000000000000000000000000000  /run/failoverd.deb" | sha256sum -c   # from SHA256SUMS
  - apt-get install -y /run/failoverd.deb
  - (umask 077 && curl -fsSo /run/secrets.tar https://secrets.example.net/web1.tar)
  - tar -xf /run/secrets.tar --no-same-owner -C /etc/failoverd
  - rm /run/secrets.tar
  - chmod 600 /etc/failoverd/*.key
  - mkdir -p /etc/shop
  - systemctl enable --now failoverd-follow
