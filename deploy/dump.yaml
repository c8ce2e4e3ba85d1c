# /etc/failoverd/dump.yaml of the machine beside the dump slave of shop. Relative
# paths are relative to this file. Check it with: failoverd backup run --check
# The stores remember retention, recipients, object lock and each other. What is left out here continues, and a
# weaker value needs "failoverd backup run --weaken PART" once.
product: shop
server: {name: shop-4, addr: "127.0.0.1:3306"}   # the name is the inventory's

# failoverd grants --dump prints the SQL that creates the account.
mysql: {user: failoverd_dump, password: {credential: mysql}}
# With ca: mysql-ca.pem in it TLS is required and verified.

# The service reports to the watchers, and pauses during failovers. Without them
# it goes on by the clock.
watchers:
  endpoints:
    - https://10.0.0.11:7480
    - https://10.0.1.11:7480
    - https://10.0.2.11:7480
  # failoverd tls cert --role dump --name shop-4-dump --product shop
  tls: {ca: ca.crt, cert: shop-4-dump.crt, key: shop-4-dump.key}

# Every snapshot is taken into the first of these that answers and brought to the others; each gets the
# binary log by itself. Use one that is not where the servers are.
stores:
  - name: aws
    url: s3://example-backups/shop?region=eu-central-1
    s3: {accessKey: {credential: aws-access-key}, secretKey: {credential: aws-secret-key}}
    # For a bucket with versions and object lock: no one, not even this service, can remove a
    # backup for so long (governance: but with a special permission). Give the bucket the lifecycle
    # rule that "failoverd store check" prints, or what retention sweeps away is kept for ever.
    # objectLock: {mode: compliance, days: 30}
  - name: local
    url: file:///var/lib/failoverd-dump/copies

# The backups hold everything, password hashes included, so a new store gets none without a key. "failoverd backup run --encrypt"
# makes one, or name your own here. Keep a copy of the identity elsewhere: without it no backup can be read.
# Backups in clear need a choice: encryption: {plain: true}
# encryption:
#   recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]
#   identity: identity.txt

every: 15m              # on the wall clock, a little later for some products than for others
workers: 2              # sessions that read side by side
bytesPerSecond: 0       # what is read of the server; 0 is no bound
retention: {all: 24h, hourly: 168h, daily: 720h}   # m means minutes: six months are 4320h
ship: {every: 5s, bytes: 16777216}   # what is lost when everything is

# By default, a restore drill runs after the first snapshot and then once a week, and rows of 5 GB or more get a physical base
# each day. Both need room for a copy of the data below /var/lib/failoverd-dump, and are left out without. To use another disk:
# drill: {dir: /srv/failoverd/drill}
# base: {dir: /srv/failoverd/base}
# All rows are read again each day, and stored again each week. The stores are read in turns.
scrub: {every: 24h, copyEvery: 168h}

# A server of shop that lost its data is restored from these backups when no other server is left to clone. The
# account may do everything: failoverd grants --product shop --init-file FILE --restore puts it on a new server.
# restore: {user: failoverd_fill, password: {credential: restore}}

log: {level: info, json: true}
