---
__mesh_python: /opt/warren/venv/bin/python
# The hosts of the group that are not in this run. They are queried but not changed.
__mesh_others: "{{ groups[warren_mesh_group] | default([]) | difference(ansible_play_hosts_all) }}"
__mesh_driver: >-
  {{ ansible_facts.warren_host.wireguard if warren_wireguard_driver == 'auto'
     else warren_wireguard_driver }}
# The port of hosts that have none in the inventory. This host's own inventory value does not apply to them.
__mesh_default_port: "{{ 51820 if 'warren_mesh_port' in hostvars[inventory_hostname] else warren_mesh_port }}"
__mesh_own: "{{ __mesh_all.members[inventory_hostname] | default({}) }}"
__mesh_peers: >-
  {{ __mesh_all.members | dict2items | rejectattr('key', 'eq', inventory_hostname)
     | map(attribute='value') | rejectattr('public_key', 'eq', '') }}
