---
# The worker notices these changes by itself, so nothing is restarted.
- name: Check the volume drivers of the inventory
  ansible.builtin.assert:
    that:
      - __agent_drivers is mapping
      - __agent_drivers | map('string') | reject('match', '[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$') | list == []
      - __agent_drivers | intersect(['local', 'nfs']) == []
      - __agent_drivers.values() | reject('none') | reject('mapping') | list == []
      - __agent_drivers.values() | select | map('list') | flatten | difference(['src']) == []
      - >-
        __agent_drivers | dict2items | rejectattr('value.src', 'defined') | map(attribute='key')
        | difference(__agent_shipped_drivers) == []
    fail_msg: >-
      warren_volume_drivers must map each name to {src: PATH}, or to {} for a driver that ships with Warren
      ({{ __agent_shipped_drivers | join(', ') }}); a name is a DNS label other than local and nfs
    quiet: true

- name: Require the volume drivers that are no longer listed to be unused
  ansible.builtin.assert:
    that: __agent_needed_drivers | length == 0
    fail_msg: >-
      {{ inventory_hostname }} has mounted volumes of {{ __agent_needed_drivers | join(', ') }}, which
      warren_volume_drivers no longer lists: list it again, or stop the services that use it first
    quiet: true
  vars:
    __agent_needed_drivers: "{{ __agent_stale_drivers | intersect(__agent_host.volume_drivers.mounted) }}"

# The marker is written first and removed last, so that an interrupted run leaves no driver without one.
- name: Describe the volume drivers to install and to remove
  warren.core.warren_component:
    name: volume drivers
    steps:
      - file: "{{ __agent_drivers | map('regex_replace', '^(.+)$', __agent_driver_marker) | list }}"
        content: "Installed by warren_volume_drivers.\n"
      - copy: >-
          {% set files = {} %}
          {%- for name, driver in __agent_drivers.items() %}
          {%- set src = driver.src | default(__agent_shipped_drivers_dir ~ '/' ~ name) %}
          {%- set _ = files.update({__agent_drivers_dir ~ '/' ~ name: src}) %}
          {%- endfor %}{{ files }}
        mode: "0755"
      - absent: "{{ __agent_stale_drivers | map('regex_replace', '^', __agent_drivers_dir ~ '/') | list }}"
      - absent: "{{ __agent_stale_drivers | map('regex_replace', '^(.+)$', __agent_driver_marker) | list }}"
  vars:
    __agent_driver_marker: '{{ __agent_drivers_dir }}/.\1.managed'
  register: __agent_drivers_component
