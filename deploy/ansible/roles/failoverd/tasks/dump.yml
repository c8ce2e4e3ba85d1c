- name: Configuration of the dump service
  ansible.builtin.copy:
    content: "{{ failoverd_dump | to_nice_yaml(indent=2, sort_keys=false) }}"
    dest: /etc/failoverd/dump.yaml
    owner: root
    group: failoverd
    mode: "0640"
  notify: Restart dump service

- name: Dump service runs
  ansible.builtin.systemd:
    name: failoverd-dump
    enabled: true
    state: "{{ 'started' if failoverd_start else omit }}"
  when: not failoverd_missing
