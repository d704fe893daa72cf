---
__dns_wanted: "{{ lookup('warren.core.answers', warren_dns=true).warren_dns }}"
# The same on every host, so that it can be written down before the host is a node.
__dns_address: 169.254.86.53
__dns_directory: /var/lib/unbound/warren
__dns_unit: warren-dns.service
__dns_paths: "{{ ansible_facts.warren_host.paths }}"
__dns_has_resolved: "{{ '/run/systemd/resolve/stub-resolv.conf' in __dns_paths }}"
# Whether programs of the host ask systemd-resolved, which then asks for names of services.
__dns_is_resolved: >-
  {{ __dns_has_resolved and '/run/systemd/resolve/' in __dns_paths['/etc/resolv.conf'].target | default('') }}
