- name: Configuration of the follower
  ansible.builtin.copy:
    content: "{{ failoverd_follow | to_nice_yaml(indent=2, sort_keys=false) }}"
    dest: /etc/failoverd/follow.yaml
    owner: root
    group: failoverd
    mode: "0640"
  notify: Restart follower

- name: Follower runs
  ansible.builtin.systemd:
    name: failoverd-follow
    enabled: true
    state: "{{ 'started' if failoverd_start else omit }}"
  when: not failoverd_missing
