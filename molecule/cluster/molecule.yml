---
# Creates a cluster on bare Debian 12 and 13 hosts, deploys a service, takes a database through its life cycle,
# and cuts the power of a manager.
scenario:
  test_sequence:
    - converge
    - verify
    - verify lifecycle/
    - side_effect
    - verify after_failure/
