---
# The tasks are delegated, because a removed member may already have left the group.
- name: Delete etcd with its data
  run_once: true
  any_errors_fatal: true
  block:
    - name: Check that no other cluster uses etcd
      warren.core.warren_etcd_user:
        state: exclusive
        cluster: "{{ warren_cluster_name }}"
        endpoints: "{{ __etcd_plan.endpoints }}"
        wait_timeout: "{{ warren_etcd_wait_timeout }}"
      delegate_to: "{{ __etcd_plan.admin or inventory_hostname }}"
      when: __etcd_plan.destroys and __etcd_plan.admin | length > 0 and not __etcd_options.etcd_force

    - name: Stop etcd
      ansible.builtin.command:
        argv: [systemctl, disable, --now, warren-etcd-defrag.timer, warren-etcd.service]
        removes: /etc/systemd/system/warren-etcd-defrag.timer
      delegate_to: "{{ item }}"
      loop: "{{ __etcd_plan.uninstall }}"

    # On a node, the next run of site.yml closes the ports.
    - name: Close etcd's ports on hosts that are not nodes
      warren.core.warren_firewall:
        state: absent
      delegate_to: "{{ item }}"
      loop: "{{ __etcd_plan.uninstall }}"
      when: not (__etcd_answers.results | selectattr('item', 'eq', item) | first).manager.has_agent

    - name: Remove etcd's system user
      ansible.builtin.user:
        name: warren-etcd
        state: absent
      delegate_to: "{{ item }}"
      loop: "{{ __etcd_plan.uninstall }}"

    - name: Remove etcd's data, keys and programs
      warren.core.warren_files:
        absent:
          - /etc/systemd/system/warren-etcd-defrag.timer
          - /etc/systemd/system/warren-etcd-defrag.service
          - /etc/systemd/system/warren-etcd.service
          - /usr/local/bin/warren-etcdctl
          - /var/lib/warren-etcd
          - /etc/warren-etcd
          - /opt/warren-etcd
        follow: true
      delegate_to: "{{ item }}"
      loop: "{{ __etcd_plan.uninstall }}"
