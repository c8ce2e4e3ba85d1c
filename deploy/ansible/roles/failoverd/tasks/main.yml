- name: Install failoverd
  ansible.builtin.include_tasks: install.yml

- name: Set up the host with init or enroll
  ansible.builtin.include_tasks: enroll.yml
  when: failoverd_store | length > 0

- name: Set up each part with files
  ansible.builtin.include_tasks: "{{ part }}.yml"
  loop: "{{ failoverd_parts }}"
  loop_control:
    loop_var: part
  when: failoverd_store | length == 0
