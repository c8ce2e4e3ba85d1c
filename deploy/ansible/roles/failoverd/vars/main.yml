# In check mode a package that would be installed has no units and no programs yet.
failoverd_missing: "{{ ansible_check_mode and (failoverd_deb is changed or failoverd_other_package is changed) }}"
failoverd_mysql_missing: "{{ ansible_check_mode and failoverd_mysql_package is changed }}"

# Ansible's "environment" becomes part of a command line. So the keys for S3 are the first two lines of standard input.
failoverd_with_keys:
  - /bin/sh
  - -c
  - read -r id; read -r key; [ -z "$id" ] || export AWS_ACCESS_KEY_ID="$id" AWS_SECRET_ACCESS_KEY="$key"; exec "$@"
  - sh

# A flag that ends with "=" has no value, and is left out.
failoverd_host_flags: ["--name={{ failoverd_name }}", "--address={{ failoverd_address }}", "--zone={{ failoverd_zone }}", --yes]
failoverd_part_flags:
  watcher: []
  database: []
  dump: ["--backup-store={{ failoverd_backup_store }}"]
  web: "{{ ['--proxy=' ~ failoverd_proxy] + failoverd_targets | dictsort | map('join', '=') | map('regex_replace', '^', '--target=') | list }}"

failoverd_hosts: "{{ ansible_play_batch | map('extract', hostvars) | map(attribute='failoverd_host') | list }}"
