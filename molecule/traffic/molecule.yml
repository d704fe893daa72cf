---
# Sends requests while tasks, agents, runtimes, managers and hosts fail, and accounts for every request. `make
# traffic` runs this on the hosts of the `cluster` scenario. It is not part of `make test`.
scenario:
  test_sequence: [verify]
verifier:
  options:
    s: true  # The tests print their measurements.
