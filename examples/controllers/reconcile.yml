---
# A controller that runs a service for each custom resource of the kind `website`:
#
#   warren playbook reconcile.yml -i localhost.yml
#
# Each run reads all websites and ignores the event that started it, so it also catches up on missed events.
- name: Reconcile the websites
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
  tasks:
    - name: Take the lease, so that runs do not overlap
      warren.core.warren_lease: {name: controller-website, valid: 10m, wait_timeout: 600}
      register: lease
      changed_when: false

    - name: Reconcile under the lease
      block:
        - name: Read the websites
          warren.core.warren_custom_resource_info: {kind: website}
          register: sites

        # A deleted website declares no service, so its service is pruned.
        - name: Apply the service of each website
          warren.core.warren_apply:
            services: "{{ [] if item.removing else [service] }}"
            owner: website/{{ item.name }}
            prune: true
            prune_keys: true
            allow_empty: true
            wait_timeout: 60
            lease: "{{ lease.claim }}"
          vars:
            service:
              name: site-{{ item.name }}
              image: "{{ item.spec.image }}"
              replicas: "{{ item.spec.replicas | default(1) }}"
          loop: "{{ sites.custom_resources }}"
          loop_control: {label: "{{ item.name }}"}
          register: applied
          ignore_errors: true  # The status reports the error, and the other websites continue.

        - name: Report the status of each website
          warren.core.warren_custom_resource_status:
            kind: website
            name: "{{ outcome.item.name }}"
            status:
              observed_version: "{{ outcome.item.version }}"
              ready: "{{ outcome is not failed }}"
              message: "{{ outcome.msg if outcome is failed else '' }}"
              # The data describes what was applied, so a failure keeps the stored data.
              data: "{{ outcome.item.status.data if outcome is failed else {'service': 'site-' ~ outcome.item.name} }}"
            lease: "{{ lease.claim }}"
          loop: "{{ applied.results }}"
          loop_control: {loop_var: outcome, label: "{{ outcome.item.name }}"}
          when: outcome is failed or not outcome.item.removing

        - name: Finish the deletion of each website whose service is gone
          warren.core.warren_custom_resource_status:
            kind: website
            name: "{{ outcome.item.name }}"
            finish_deletion: true
            expected_version: "{{ outcome.item.version }}"
            lease: "{{ lease.claim }}"
          loop: "{{ applied.results }}"
          loop_control: {loop_var: outcome, label: "{{ outcome.item.name }}"}
          when: outcome is not failed and outcome.item.removing
      always:
        - name: Release the lease
          warren.core.warren_lease: {name: controller-website, state: released, claim: "{{ lease.claim }}"}
          changed_when: false
          when: lease.claim | length > 0
