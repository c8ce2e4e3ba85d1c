- name: Reload systemd
  ansible.builtin.systemd:
    daemon_reload: true
  when: failoverd_start

# "doctor" sees from then on that the server is made read-only before it stops.
- name: Reload MySQL
  ansible.builtin.systemd:
    name: "{{ failoverd_mysql_unit }}"
    state: reloaded
  when: failoverd_start and not failoverd_mysql_missing

- name: Restart watcher
  ansible.builtin.systemd:
    name: failoverd-watcher
    state: restarted
  when: failoverd_start and not failoverd_missing
  throttle: 1

- name: Restart dump service
  ansible.builtin.systemd:
    name: failoverd-dump
    state: restarted
  when: failoverd_start and not failoverd_missing

- name: Restart follower
  ansible.builtin.systemd:
    name: failoverd-follow
    state: restarted
  when: failoverd_start and not failoverd_missing

- name: Restart guard
  ansible.builtin.systemd:
    name: failoverd-guard
    state: restarted
  when: failoverd_start and not failoverd_missing
