---
minor_changes:
  - The command ``warren image prune``, ``warren_image`` with ``state=pruned`` and ``POST /pushed-images/prune`` remove
    old pushed images that nothing needs. They keep the newest images of each repository, and recently pushed ones.
  - Successive versions of a pushed image spread over the nodes, instead of all going to the same two.
bugfixes:
  - A pushed image is no longer removed while a task that has outlived its revision or run still uses it.
  - Removed images no longer count toward the limit of 1,000 pushed images while one of their holders is down.
