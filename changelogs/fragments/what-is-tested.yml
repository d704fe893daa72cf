---
minor_changes:
  - Documentation - the page "What is tested" lists the tested systems, cluster sizes and integrations. The benchmarks
    page shows the main results and says which to plan with, and the cost of each feature is on that feature's page.
