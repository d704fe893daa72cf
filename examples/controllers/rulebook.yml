---
# Runs reconcile.yml whenever a website changes:
#
#   cd examples/controllers && ansible-rulebook -r rulebook.yml -i localhost.yml
#
# Events can be lost, so also run reconcile.yml from a schedule.
- name: Control the websites
  hosts: localhost
  gather_facts: false
  sources:
    - name: Receive cluster events
      warren.core.events:
        state_file: website-events.json
  rules:
    # A new status is a different kind of event, so the playbook does not trigger itself.
    - name: Reconcile when a website is created, changed or deleted
      condition: >-
        event.resource_kind == "website" and
        event.kind in ["custom_resource_created", "custom_resource_changed", "custom_resource_removing"]
      action:
        run_playbook:
          name: reconcile.yml
