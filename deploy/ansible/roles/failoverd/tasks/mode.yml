- name: Mode of the product
  delegate_to: "{{ failoverd_first_watcher }}"
  vars:
    failoverd_status_command: [failoverd, status, "{{ failoverd_product }}", --output=json]
    failoverd_mode_differs: "{{ failoverd_before.rc != 0 or (failoverd_before.stdout | from_json).products[0].mode != failoverd_mode }}"
  block:
    - name: The mode now
      ansible.builtin.command:
        argv: "{{ failoverd_status_command }}"
      register: failoverd_before
      check_mode: false
      changed_when: false
      # In check mode the installation or the product may not exist yet.
      failed_when: failoverd_before.rc != 0 and not (ansible_check_mode and failoverd_hosts | selectattr('lacks') | list | length > 0)

    - name: failoverd mode would run
      ansible.builtin.debug:
        msg: "The mode of {{ failoverd_product }} becomes {{ failoverd_mode }}."
      changed_when: true
      when: ansible_check_mode and failoverd_mode_differs | bool

    - name: failoverd mode
      ansible.builtin.command:
        argv: [failoverd, mode, "{{ failoverd_product }}", "{{ failoverd_mode }}", --yes]
      changed_when: true
      when: not ansible_check_mode and failoverd_mode_differs | bool
