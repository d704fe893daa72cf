---
# Sends the logs of all tasks to a collector with rsyslog, as JSON lines over TCP. See docs/monitor/log-shipping.md.
# warren playbook examples/log-shipping/ship-logs.yml -e log_host=logs.example -e log_port=5170
- name: Ship the logs of tasks
  hosts: warren_managers:warren_workers
  become: true
  gather_facts: false
  tasks:
    - name: Install rsyslog
      warren.core.warren_packages:
        names: [rsyslog]

    - name: Install the program that adds the metadata
      ansible.builtin.copy:
        src: add-metadata.py
        dest: /usr/local/bin/warren-log-metadata
        mode: "0755"
      notify: Restart rsyslog

    - name: Configure rsyslog
      ansible.builtin.template:
        src: warren.conf.j2
        dest: /etc/rsyslog.d/warren.conf
        mode: "0644"
      notify: Restart rsyslog

  handlers:
    # rsyslog would start with an invalid configuration, and skip the invalid parts.
    - name: Check the configuration of rsyslog
      ansible.builtin.command: /usr/sbin/rsyslogd -N1
      changed_when: false
      listen: Restart rsyslog

    - name: Apply the configuration of rsyslog
      ansible.builtin.systemd_service:
        name: rsyslog
        state: restarted
        enabled: true
      when: not ansible_check_mode
      listen: Restart rsyslog
