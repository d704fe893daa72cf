---
# Runs all steps in order. Use it in a play with `serial: 1`, because managers must join one at a time.
# site.yml runs the steps separately, so that workers can join in parallel.
- name: Gather host facts for the cluster
  warren.core.warren_preflight:
    advertise_address: "{{ warren_advertise_address | default(ansible_host) }}"
    runtime: "{{ warren_runtime | default('auto') }}"
    allow_fips: "{{ warren_preflight_allow_fips | default(false) }}"
    foreign_firewalls: ignore
  when: __preflight_answer is not defined

- name: Create the cluster and set up access from the control node
  ansible.builtin.include_tasks: exist.yml

- name: Join the host to the cluster
  ansible.builtin.include_tasks: join.yml

- name: Configure the node and wait until it is ready
  ansible.builtin.include_tasks: ready.yml

- name: Configure notifications
  ansible.builtin.import_tasks: notifications.yml
