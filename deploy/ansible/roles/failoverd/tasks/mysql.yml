- name: MySQL
  ansible.builtin.package:
    name: "{{ failoverd_mysql_packages }}"
    state: present
  register: failoverd_mysql_package

- name: Directory of the settings
  ansible.builtin.file:
    path: "{{ failoverd_mysql_conf | dirname }}"
    state: directory
    mode: "0755"

# The /etc/my.cnf of Oracle's RPMs includes no directory.
- name: MySQL reads that directory
  ansible.builtin.lineinfile:
    path: /etc/my.cnf
    regexp: '^\s*!includedir\s+/etc/my\.cnf\.d/?\s*$'
    line: "!includedir /etc/my.cnf.d"
    create: true
  when: failoverd_mysql_conf | dirname == '/etc/my.cnf.d'

- name: Root can log in
  when: failoverd_start and not failoverd_mysql_missing
  block:
    # RPMs start nothing. A server of a chain that somebody stopped stays stopped.
    - name: A new server runs
      ansible.builtin.systemd:
        name: "{{ failoverd_mysql_unit }}"
        state: "{{ 'started' if failoverd_mysql_new else omit }}"
        enabled: "{{ true if failoverd_mysql_new else omit }}"
      register: failoverd_mysql_service

    - name: Log in as the drop-ins do
      ansible.builtin.shell: HOME=~root timeout 30 mysql --connect-timeout=10 --execute='SELECT 1'
      register: failoverd_login
      check_mode: false
      changed_when: false
      failed_when: false
      when: failoverd_mysql_service.status.ActiveState == 'active' or (failoverd_mysql_new and not ansible_check_mode)

    - name: The login works
      ansible.builtin.fail:
        msg: >-
          root cannot log in to MySQL on {{ inventory_hostname }}: {{ failoverd_login.stderr }}.
          Without that login every stop of MySQL is a kill. Write user and password into the section [client] of ~root/.my.cnf
          (mode 0600), and run this again. Oracle's RPMs write a temporary password to /var/log/mysqld.log: change it first, with
          ALTER USER.
      when: failoverd_login.rc | default(0) != 0
