---
- name: Describe the host's part of the bundle
  warren.core.warren_component:
    name: bundle
    validate: host
    steps:
      # Without a bundle, a host keeps its runtime as it keeps its packages, whatever the control node has cached.
      - runtime: "{{ __bundle_source }}"
        update: "{{ warren_bundle | length > 0 or __bundle_refreshes_runtime }}"
        when: "{{ __bundle_is_portable }}"
      - bundle: "{{ __bundle_source }}"
        path: "{{ warren_bundle_host_dir }}"
        worker_only: "{{ __bundle_for_worker | default(false) }}"
        when: "{{ warren_bundle | length > 0 or __bundle_is_portable }}"
  register: __bundle_component
