---
# Drains, reboots and reconfigures nodes under stateful, host-networked and autoscaled services. The stage
# `workloads` of `make test-full` runs this on the hosts of the `cluster` scenario, and `make bench-workloads`
# runs `benchmarks/` there.
scenario:
  test_sequence: [verify]
