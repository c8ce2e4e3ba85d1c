- name: Whether MySQL has data
  ansible.builtin.stat:
    path: "{{ failoverd_mysql_data }}/auto.cnf"
  register: failoverd_mysql_uuid

# The drop-in empties it once the server has the accounts.
- name: Accounts for a new server
  ansible.builtin.command:
    argv:
      # Ansible's "environment" would put the passwords into a command line.
      - /bin/sh
      - -c
      - for of in PROBE CONTROL REPLICATION; do IFS= read -r it; export "FAILOVERD_${of}_PASSWORD=$it"; done; exec "$@"
      - sh
      - failoverd
      - grants
      - --init-file=/etc/failoverd/accounts.sql
      - "--probe-user={{ failoverd_accounts.probe.user }}"
      - "--control-user={{ failoverd_accounts.control.user }}"
      - "--replication-user={{ failoverd_accounts.replication.user }}"
    creates: /etc/failoverd/accounts.sql
    stdin: |-
      {{ failoverd_accounts.probe.password }}
      {{ failoverd_accounts.control.password }}
      {{ failoverd_accounts.replication.password }}
  no_log: true
  when: not failoverd_mysql_uuid.stat.exists

- name: Whether the server still waits for them
  ansible.builtin.stat:
    path: /etc/failoverd/accounts.sql
  register: failoverd_accounts_file

- name: Install MySQL
  ansible.builtin.include_tasks: mysql.yml
  vars:
    failoverd_mysql_new: "{{ failoverd_accounts_file.stat.size | default(0) > 0 }}"

- name: Set up the guard
  ansible.builtin.include_tasks: guard.yml
  when: failoverd_guard | length > 0

- name: Whether rewind can reach the watchers
  ansible.builtin.stat:
    path: /etc/failoverd/guard.env
  register: failoverd_guard_file

- name: Directory of the drop-ins
  ansible.builtin.file:
    path: "/etc/systemd/system/{{ failoverd_mysql_unit }}.service.d"
    state: directory
    mode: "0755"

- name: A clean stop acknowledges nothing, and a new server gets the accounts
  ansible.builtin.copy:
    src: "{{ item.file }}"
    dest: "/etc/systemd/system/{{ failoverd_mysql_unit }}.service.d/{{ item.name }}"
    mode: "0644"
  loop:
    - {file: mysqld-stop.conf, name: failoverd.conf}
    - {file: mysqld-accounts.conf, name: failoverd-accounts.conf}
  loop_control:
    label: "{{ item.name }}"
  notify: [Reload systemd, Reload MySQL]

- name: A crashed master is rewound
  ansible.builtin.copy:
    src: mysqld-rewind.conf
    dest: "/etc/systemd/system/{{ failoverd_mysql_unit }}.service.d/failoverd-rewind.conf"
    mode: "0644"
  when: failoverd_guard | length > 0 or failoverd_guard_file.stat.size | default(0) > 0
  register: failoverd_rewind
  notify: Reload systemd

- name: No rewind without a certificate
  ansible.builtin.file:
    path: "/etc/systemd/system/{{ failoverd_mysql_unit }}.service.d/failoverd-rewind.conf"
    state: absent
  when: failoverd_rewind is skipped
  notify: Reload systemd

- name: Settings of MySQL
  ansible.builtin.copy:
    content: |
      {{ lookup('ansible.builtin.file', 'my.cnf')
         | regex_replace('(?m)^server_id = .*$', 'server_id = ' ~ failoverd_mysql_server_id | trim)
         | regex_replace('(?m)^report_host = .*$', 'report_host = ' ~ failoverd_mysql_host) }}
      [mysqld]
      {% for name, value in failoverd_mysql_settings | dictsort %}
      {{ name }} = {{ value }}
      {% endfor %}
    dest: "{{ failoverd_mysql_conf }}"
    mode: "0644"

- name: Drop-ins are known
  ansible.builtin.meta: flush_handlers

# Only a new server is restarted. One of a chain may be the master: switch over, then restart it yourself.
- name: A new server starts with its settings and gets the accounts
  ansible.builtin.systemd:
    name: "{{ failoverd_mysql_unit }}"
    state: restarted
  when: failoverd_start and failoverd_accounts_file.stat.exists and failoverd_accounts_file.stat.size > 0 and not failoverd_mysql_missing

# Data, replication and rotation. It returns when the server serves.
- name: Server enters its chain
  ansible.builtin.command:
    argv:
      - failoverd
      - server
      - add
      - "{{ failoverd_product }}"
      - "{{ failoverd_name }}"
      - "{{ failoverd_mysql_host }}"
      - "--seat={{ failoverd_seat }}"
      - "--zone={{ failoverd_zone }}"
      - --reason=ansible
      - --yes
      - --output=json
  environment: "{{ failoverd_operator_environment }}"
  delegate_to: "{{ failoverd_operator }}"
  register: failoverd_added
  changed_when: (failoverd_added.stdout | from_json).changed
  when: failoverd_start and failoverd_product | length > 0
  throttle: 1
