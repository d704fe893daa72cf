---
minor_changes:
  - >-
    ``make bench-scale`` measures three real managers with 100, 300 and 1,000 simulated workers on one machine, and
    writes the results to the page "Large clusters".
