---
minor_changes:
  - The federation guide has a recipe for global load balancing, in which gdnsd steers clients to the clusters that are
    ready.
