- name: Certificate of the guard
  ansible.builtin.copy:
    src: "{{ failoverd_guard[item.key] }}"
    dest: "/etc/failoverd/{{ item.value }}"
    owner: root
    group: root
    mode: "0600"
  loop: "{{ {'ca': 'guard-ca.crt', 'cert': 'guard.crt', 'key': 'guard.key'} | dict2items }}"
  loop_control:
    label: "{{ item.value }}"
  diff: false
  notify: Restart guard

- name: How guard and rewind reach the watchers
  ansible.builtin.copy:
    content: |
      FAILOVERD_ENDPOINTS={{ failoverd_guard.endpoints if failoverd_guard.endpoints is string else failoverd_guard.endpoints | join(',') }}
      FAILOVERD_CA=/etc/failoverd/guard-ca.crt
      FAILOVERD_CERT=/etc/failoverd/guard.crt
      FAILOVERD_KEY=/etc/failoverd/guard.key
    dest: /etc/failoverd/guard.env
    mode: "0644"
  notify: [Reload MySQL, Restart guard]

- name: Another data directory
  when: failoverd_mysql_data != '/var/lib/mysql'
  block:
    - name: Directory of the guard's drop-in
      ansible.builtin.file:
        path: /etc/systemd/system/failoverd-guard.service.d
        state: directory
        mode: "0755"
    - name: The guard knows the data directory
      ansible.builtin.copy:
        content: |
          [Service]
          ExecStart=
          ExecStart=failoverd guard --datadir "{{ failoverd_mysql_data }}"
        dest: /etc/systemd/system/failoverd-guard.service.d/datadir.conf
        mode: "0644"
      notify: [Reload systemd, Restart guard]

- name: Guard runs
  ansible.builtin.systemd:
    name: failoverd-guard
    enabled: true
    state: "{{ 'started' if failoverd_start else omit }}"
  when: not failoverd_missing
