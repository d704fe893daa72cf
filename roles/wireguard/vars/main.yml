---
__wireguard_driver: >-
  {{ ansible_facts.warren_host.wireguard if warren_wireguard_driver == 'auto'
     else warren_wireguard_driver }}
