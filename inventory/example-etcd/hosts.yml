---
# A cluster that stores its state in an etcd that Warren installs. See docs/operate/storage-engines.md.
#
# With etcd, any number of managers works, and one surviving manager is enough.
warren_managers:
  hosts:
    m1:
      ansible_host: 203.0.113.11
    m2:
      ansible_host: 203.0.113.12
warren_workers:
  hosts:
    w1:
      ansible_host: 203.0.113.21
    w2:
      ansible_host: 203.0.113.22
# Use 3 or 5 members. They can be managers, workers, or hosts that are not nodes, like e1.
warren_etcd:
  hosts:
    m1:
    m2:
    e1:
      ansible_host: 203.0.113.31
