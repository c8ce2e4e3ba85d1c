- name: Mode of the product
  delegate_to: "{{ failoverd_first_watcher }}"
  vars:
    failoverd_status_command: [failoverd, status, "{{ failoverd_product }}", --output=json]
    failoverd_mode_differs: "{{ failoverd_before.rc != 0 or (failoverd_before.stdout | from_json).products[0].mode != failoverd_mode }}"
    failoverd_copy_path: "{{ failoverd_identity_copy | expanduser | realpath }}"
    failoverd_shows_copy: >-
      {{ not ansible_check_mode and failoverd_mode == 'auto' and failoverd_mode_differs | bool and failoverd_identity_copy | length > 0
      and (failoverd_before.stdout | from_json).products[0].summary.problems | default([], true)
      | selectattr('kind', 'eq', 'identity-not-kept') | list | length > 0 }}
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

    - name: Fetch the identity of the backups
      when: failoverd_shows_copy | bool and failoverd_copy_path is not exists
      block:
        - name: Read the identity
          ansible.builtin.slurp:
            src: /etc/failoverd/identity.txt
          register: failoverd_identity
          no_log: true

        - name: Write your copy on the control machine
          ansible.builtin.copy:
            content: "{{ failoverd_identity.content | b64decode }}"
            dest: "{{ failoverd_copy_path }}"
            mode: "0600"
            force: false
          delegate_to: localhost
          become: false
          vars:
            ansible_become: false
          diff: false
          no_log: true

    - name: failoverd mode
      ansible.builtin.command:
        argv: "{{ ['failoverd', 'mode', failoverd_product, failoverd_mode, '--yes'] + (['--identity=-'] if failoverd_shows_copy | bool else []) }}"
        stdin: "{{ lookup('ansible.builtin.file', failoverd_copy_path) if failoverd_shows_copy | bool else '' }}"
      register: failoverd_mode_set
      changed_when: true
      failed_when: false
      no_log: true
      when: not ansible_check_mode and failoverd_mode_differs | bool

    - name: The mode is set
      ansible.builtin.fail:
        msg: "failoverd mode failed. Mend the cause, and run this again. Here, --identity is the variable failoverd_identity_copy.\n\
          {{ failoverd_mode_set.stderr | default('') }}"
      when: failoverd_mode_set is not skipped and failoverd_mode_set.rc | default(1) != 0
