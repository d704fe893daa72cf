---
# The worker would start keepalived again while it has the settings. The unit goes last, so that the next run
# finishes an interrupted removal.
- name: Remove the floating addresses from the host
  ansible.builtin.shell:
    cmd: |
      set -e
      rm -f {{ __ingress_settings }}
      systemctl try-restart warren-worker.service || [ ! -e /etc/systemd/system/warren-worker.service ]
      systemctl stop warren-keepalived.service 'warren-takeover@*.service'
      systemctl reset-failed 'warren-keepalived*' 'warren-takeover@*'
      rm -rf {{ __ingress_run }} {{ __ingress_hook }} {{ __ingress_hook_unit }} {{ __ingress_keepalived_unit }}
      systemctl daemon-reload
    removes: "{{ __ingress_keepalived_unit }}"
