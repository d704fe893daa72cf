---
# Rolls out good and bad revisions under load, with and without a leader. `make rollouts` runs this on the
# hosts of the `cluster` scenario. It is not part of `make test`.
scenario:
  test_sequence: [verify]
verifier:
  options:
    s: true  # The tests print their measurements.
