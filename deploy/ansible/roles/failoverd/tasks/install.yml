- name: Package from a file (Debian)
  ansible.builtin.apt:
    deb: "{{ failoverd_package }}"
  register: failoverd_deb
  when: failoverd_package.endswith('.deb')

- name: Package
  ansible.builtin.package:
    name: "{{ failoverd_package }}"
    state: present
  register: failoverd_other_package
  when: not failoverd_package.endswith('.deb')

- name: Certificates, keys and templates
  ansible.builtin.copy:
    src: "{{ item.value }}"
    dest: "/etc/failoverd/{{ item.key }}"
    owner: root
    group: failoverd
    mode: "0640"
  loop: "{{ failoverd_files | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  no_log: true

- name: Secrets
  ansible.builtin.copy:
    content: "{{ item.value }}"
    dest: "/etc/failoverd/secrets/{{ item.key }}"
    owner: root
    group: root
    mode: "0600"
  loop: "{{ failoverd_secrets | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  no_log: true
