- name: The parts are known
  ansible.builtin.fail:
    msg: failoverd_parts must list some of watcher, database, dump and web. It is {{ failoverd_parts | to_json }}.
  when: failoverd_parts | length == 0 or failoverd_parts | difference(failoverd_part_flags | list) | length > 0

- name: The product is known
  ansible.builtin.fail:
    msg: Set failoverd_product to the name of the database that {{ inventory_hostname }} belongs to, such as shop.
  when: failoverd_product | length == 0 and failoverd_parts | difference(['watcher']) | length > 0

- name: The first watcher is known
  ansible.builtin.fail:
    msg: >-
      No host of the inventory has the part "watcher" and this failoverd_store.
      Set both in the inventory, or list the watchers in failoverd_watchers.
  when: failoverd_first_watcher | length == 0

- name: The mode is known
  ansible.builtin.fail:
    msg: failoverd_mode must be auto, observe or empty. It is {{ failoverd_mode | to_json }}.
  when: failoverd_mode not in ['', 'auto', 'observe']

- name: What the host is already
  ansible.builtin.shell: test ! -e /etc/failoverd/enrolled || cat /etc/failoverd/enrolled
  register: failoverd_enrolled
  check_mode: false
  changed_when: false

# A fact, so that the other hosts see it.
- name: What it is to become
  ansible.builtin.set_fact:
    failoverd_host:
      name: "{{ inventory_hostname }}"
      product: "{{ failoverd_product if failoverd_parts | intersect(['database', 'dump']) | length > 0 else '' }}"
      mode: "{{ failoverd_mode }}"
      lacks: "{{ failoverd_parts | reject('in', failoverd_enrolled.stdout_lines) | list }}"
      founds: "{{ inventory_hostname == failoverd_first_watcher and 'watcher' not in failoverd_enrolled.stdout_lines }}"

- name: Install MySQL
  ansible.builtin.include_tasks: mysql.yml
  vars:
    failoverd_mysql_new: "{{ failoverd_host.lacks | intersect(['database', 'dump']) | length > 0 }}"
  when: failoverd_parts | intersect(['database', 'dump']) | length > 0

- name: Found the installation
  ansible.builtin.include_tasks: init.yml
  when: failoverd_host.founds | bool

# A token is created just before its use: the clone of the host before may take longer than a token lasts.
- name: Enroll one host after the other, the watchers first
  ansible.builtin.include_tasks: enroll_host.yml
  vars:
    failoverd_waiting: "{{ failoverd_hosts | selectattr('lacks') | map(attribute='name') | list }}"
  loop: "{{ failoverd_waiting | select('in', failoverd_watchers) | list + failoverd_waiting | reject('in', failoverd_watchers) | list }}"
  loop_control:
    loop_var: failoverd_turn

# Last, so that the chain is whole. One host does it for each product.
- name: Set the mode
  ansible.builtin.include_tasks: mode.yml
  when:
    - failoverd_mode | length > 0 and failoverd_host.product | length > 0
    - inventory_hostname == (failoverd_hosts | selectattr('mode') | selectattr('product', 'eq', failoverd_product) | first).name
