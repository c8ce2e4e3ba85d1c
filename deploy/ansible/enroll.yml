# "failoverd init" on the first watcher, "failoverd enroll" on the others: ansible-playbook -i enroll-hosts.yml enroll.yml
- name: Hosts of failoverd
  hosts: failoverd
  any_errors_fatal: true
  roles: [failoverd]
