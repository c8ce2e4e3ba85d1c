# /etc/failoverd/follow.yaml of a web server. See what it would do with:
# failoverd follow --noop
store: s3://example-failoverd/prod?region=eu-central-1
# The watchers tell of a change at once, and while the store is away.
endpoints:
  - https://10.0.0.11:7480
  - https://10.0.1.11:7480
  - https://10.0.2.11:7480

publicKeys: [/etc/failoverd/publish.pub]
# failoverd tls cert --role follower --name web1
tls: {ca: /etc/failoverd/ca.crt, cert: /etc/failoverd/web1.crt, key: /etc/failoverd/web1.key}
cacheDir: /var/lib/failoverd-follow

# {} is the new file in check, and the file in its place in reload.
targets:
  - template: /etc/failoverd/shop-db.json.tmpl
    path: /etc/shop/db.json
    # The web server must read it, and it has no secret. A file that exists keeps its owner and group.
    mode: 0644
    check: jq --exit-status .writer {}
    reload: systemctl reload shop.service
    timeout: 10s
