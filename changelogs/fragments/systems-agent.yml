---
minor_changes:
  - >-
    Load balancer - hosts with an old nft, such as 0.9.8, use the new rule layout ``linear``. The agent selects it
    automatically, and it distributes connections like the other layouts.
