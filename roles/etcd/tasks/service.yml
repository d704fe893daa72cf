---
- name: Open the firewall for etcd
  ansible.builtin.import_role:
    name: warren.core.firewall
    tasks_from: etcd

- name: Write etcd's systemd units
  warren.core.warren_files:
    files:
      /etc/systemd/system/warren-etcd.service: "{{ __etcd_unit }}"
      /etc/systemd/system/warren-etcd-defrag.service: "{{ lookup('ansible.builtin.template', 'defrag.service.j2') }}"
      /etc/systemd/system/warren-etcd-defrag.timer: "{{ lookup('ansible.builtin.template', 'defrag.timer.j2') }}"
  register: __etcd_written

- name: Write the warren-etcdctl command
  warren.core.warren_files:
    files:
      /usr/local/bin/warren-etcdctl: "{{ lookup('ansible.builtin.template', 'warren-etcdctl.j2') }}"
    mode: "0755"

- name: Schedule the defragmentation of etcd
  warren.core.warren_units:
    names: [warren-etcd-defrag.timer]
    daemon_reload: "{{ __etcd_written is changed }}"
