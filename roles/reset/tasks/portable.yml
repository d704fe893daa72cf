---
# The label marks a pushed image that the node has run without holding it.
- name: Check that the portable containerd has no pushed image
  ansible.builtin.shell:
    cmd: |
      set -- {{ __reset_runtime.ctr }} --address {{ __reset_runtime.containerd_socket }}
      held=$("$@" --namespace warren images ls --quiet) && [ -z "$held" ] || exit 1
      blobs=$("$@" --namespace k8s.io content ls) || exit 1
      case $blobs in *distribution.source.warren=*) exit 1 ;; esac
  register: __reset_nothing_pushed
  check_mode: false
  changed_when: false
  failed_when: false

- name: Stop the portable containerd
  ansible.builtin.systemd_service:
    name: "{{ __reset_runtime.containerd_unit }}"
    state: stopped
    enabled: false
  register: __reset_stopped
  failed_when:
    - __reset_stopped is failed
    - "'Could not find the requested service' not in __reset_stopped.msg"

- name: Find containers that still have mounts
  ansible.builtin.command:
    argv: [grep, --fixed-strings, " {{ __reset_runtime.containerd_state }}/", /proc/self/mounts]
  register: __reset_mounts
  changed_when: false
  failed_when: __reset_mounts.rc > 1

- name: Require all containers to be gone before their files are removed
  ansible.builtin.assert:
    that: __reset_mounts.stdout | length == 0
    fail_msg: >-
      containers that are not tasks of this node are still running in Warren's containerd
      ({{ __reset_mounts.stdout.split()[1] | default('') }} is mounted): reboot the host, and run reset.yml again
    quiet: true
  when: not ansible_check_mode

- name: Remove the files of the portable containerd and of the DNS server
  warren.core.warren_files:
    absent:
      - /etc/systemd/system/{{ __reset_runtime.containerd_unit }}
      - /etc/systemd/system/{{ __reset_runtime.containerd_unit }}.d
      - "{{ __reset_runtime.containerd_state }}"
      - "{{ __reset_runtime.dns_dir }}"
    assume_unmounted: [/run]  # Removing the tasks removes their mounts.
    follow: true
  notify: Reload systemd after removing the units

- name: Remove the users of the DNS server and the ingress proxy
  ansible.builtin.user:
    name: "{{ item }}"
    state: absent
  loop: ["{{ __reset_runtime.dns_user }}", "{{ __reset_runtime.edge_user }}"]
