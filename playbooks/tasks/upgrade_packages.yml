---
# Upgrades the packages of a drained host for upgrade_os.yml. Locally modified configuration files are kept.
- name: Upgrade the packages
  warren.core.warren_os_upgrade:
    refresh: false
  become: true
  delegate_to: "{{ inventory_hostname }}"
  register: upgrade_os_done

- name: Reboot the host after the upgrade
  ansible.builtin.reboot:
  become: true
  delegate_to: "{{ inventory_hostname }}"
  when: >-
    upgrade_os_answers.upgrade_os_reboot == 'always'
    or (upgrade_os_done.reboot_required and upgrade_os_answers.upgrade_os_reboot == 'needed')
