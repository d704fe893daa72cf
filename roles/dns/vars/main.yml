---
__dns_enabled: "{{ lookup('warren.core.answers', warren_dns=true).warren_dns }}"
# The address is the same on every host, so it can be configured before the host joins.
__dns_address: 169.254.86.53
__dns_runtime: "{{ ansible_facts.warren_host.runtime }}"
__dns_directory: "{{ __dns_runtime.dns_dir }}"
__dns_user: "{{ __dns_runtime.dns_user }}"
__dns_paths: "{{ ansible_facts.warren_host.paths }}"
__dns_has_resolved: "{{ '/run/systemd/resolve/stub-resolv.conf' in __dns_paths }}"
# True if programs on the host resolve names through systemd-resolved, which then forwards service names.
__dns_is_resolved: >-
  {{ __dns_has_resolved and '/run/systemd/resolve/' in __dns_paths['/etc/resolv.conf'].target | default('') }}
