---
- name: Get a certificate from Warren's etcd
  when: __store_has_group and not (ansible_check_mode and __store_etcd.creates)
  block:
    - name: Require a reachable etcd member
      ansible.builtin.fail:
        msg: no reachable host in warren_etcd is an etcd member; start the hosts, and run etcd.yml without --limit
      when: not __store_etcd.admin

    - name: Create the manager's etcd user and certificate
      warren.core.warren_etcd_user:
        cluster: "{{ warren_cluster_name }}"
        node: "{{ __store_node }}"
        public_key: "{{ __store_host.manager.public_key }}"
        certificate: "{{ __store_host.manager.certificate }}"
        prefix: "{{ __store_prefix }}"
        days: "{{ warren_etcd_certificate_days }}"
        endpoints: "{{ __store_etcd.endpoints }}"
        wait_timeout: "{{ warren_etcd_wait_timeout }}"
      delegate_to: "{{ __store_etcd.admin | default(inventory_hostname, true) }}"
      throttle: 1
      register: __store_user

    - name: Write the manager's etcd certificate
      warren.core.warren_files:
        files:
          /etc/warren/etcd/ca.crt: "{{ __store_etcd.hosts[__store_etcd.admin].ca }}"
          /etc/warren/etcd/manager.crt: "{{ __store_user.certificate }}"
        mode: "0600"
      diff: false

# One call replaces all files, because a running manager needs a key and a certificate that match.
- name: Copy the certificates for the existing etcd
  warren.core.warren_files:
    files: "{{ dict(__store_sources | map('extract', __store_paths) | zip(__store_contents)) }}"
    mode: "0600"
  vars:
    __store_contents: >-
      {{ query('ansible.builtin.file', rstrip=false,
               *(__store_sources.values() | map('expanduser') | map('realpath'))) }}
  diff: false
  no_log: true
  when: __store_sources | length > 0

# The manager rereads these files, so it needs no restart.
- name: Write the manager's etcd settings
  warren.core.warren_files:
    files:
      /etc/warren/etcd.toml: "{{ lookup('ansible.builtin.template', 'etcd.toml.j2') }}"
    absent: "{{ [] if warren_etcd_key_file else ['/etc/warren/etcd/client.crt', '/etc/warren/etcd/client.key'] }}"
    mode: "0600"
  vars:
    __store_is_secret: "{{ warren_etcd_username | string | length > 0 or __store_host.manager.has_password }}"
  diff: "{{ ansible_diff_mode and not __store_is_secret }}"
  no_log: "{{ __store_is_secret }}"
