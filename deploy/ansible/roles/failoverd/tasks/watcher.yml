- name: Configuration of the watcher
  ansible.builtin.copy:
    content: "{{ failoverd_watcher | to_nice_yaml(indent=2, sort_keys=false) }}"
    dest: /etc/failoverd/watcher.yaml
    owner: root
    group: failoverd
    mode: "0640"
  notify: Restart watcher

- name: Whether the watcher has data
  ansible.builtin.stat:
    path: "{{ failoverd_watcher.data | default('/var/lib/failoverd') }}/raft.db"
  register: failoverd_raft

# Only the three that begin an installation found a cluster. The drop-in is gone with the next boot, and right after the start.
- name: The very first start
  when: failoverd_start and failoverd_bootstrap and not failoverd_raft.stat.exists and not failoverd_missing
  block:
    - name: Directory of the drop-in
      ansible.builtin.file:
        path: /run/systemd/system/failoverd-watcher.service.d
        state: directory
        mode: "0755"
    - name: Found the cluster at this start
      ansible.builtin.copy:
        content: |
          [Service]
          ExecStart=
          ExecStart=failoverd serve --config /etc/failoverd/watcher.yaml --bootstrap
        dest: /run/systemd/system/failoverd-watcher.service.d/first.conf
        mode: "0644"
    - name: Start it
      ansible.builtin.systemd:
        name: failoverd-watcher
        state: started
        daemon_reload: true
  always:
    - name: Found no other
      ansible.builtin.file:
        path: /run/systemd/system/failoverd-watcher.service.d/first.conf
        state: absent
      notify: Reload systemd

- name: Watcher runs
  ansible.builtin.systemd:
    name: failoverd-watcher
    enabled: true
    state: "{{ 'started' if failoverd_start else omit }}"
  when: not failoverd_missing
