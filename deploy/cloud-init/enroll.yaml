#cloud-config
# A host of any role, on Ubuntu (Debian's stable releases have no MySQL). On the first watcher, just before the machine starts:
#   failoverd token create --role database --product shop
# Every program on the machine can read user data. The token works once, so it is worthless when this has run. A token that was
# not used stays valid for an hour: "failoverd token revoke" ends it sooner.
package_update: true
packages: [curl, mysql-server]   # mysql-server for the roles database and dump

write_files:
  - path: /etc/failoverd/token
    permissions: "0600"
    content: TOKEN

runcmd:
  - set -eu
  - curl -fsSo /run/failoverd.deb https://packages.example.net/failoverd_1.0.0_amd64.deb
  - echo "0000000000000000000000000000000000000000000000000000000000000000  /run/failoverd.deb" | sha256sum -c   # from SHA256SUMS
  - apt-get install -y /run/failoverd.deb
  - failoverd enroll --token-file /etc/failoverd/token --zone a --yes
  - rm /etc/failoverd/token
