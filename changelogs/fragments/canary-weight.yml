---
minor_changes:
  - "``warren rollout promote --weight N`` raises or lowers the share of a running canary, and holds it there until the
    next promotion. ``warren_rollout`` has the option ``weight``, ``promote.yml`` the variable ``promote_weight``, and
    the dashboard a button."
