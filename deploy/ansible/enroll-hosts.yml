# Four stock hosts: ansible-playbook -i enroll-hosts.yml enroll.yml
failoverd:
  vars:
    failoverd_store: s3://example-failoverd/prod?region=eu-central-1
    failoverd_product: shop
    failoverd_mode: auto
    # On the control machine. No backup can be read without this file: move it to your password manager.
    failoverd_identity_copy: ~/failoverd-identity.txt
  hosts:
    db1: {ansible_host: 10.0.0.11, failoverd_zone: a, failoverd_parts: [watcher, database]}
    db2: {ansible_host: 10.0.1.11, failoverd_zone: b, failoverd_parts: [watcher, database]}
    db3: {ansible_host: 10.0.2.11, failoverd_zone: c, failoverd_parts: [watcher, database]}
    web1: {ansible_host: 10.0.2.12, failoverd_zone: c, failoverd_parts: [dump, web]}
