---
bugfixes:
  - preflight - no longer report the mesh as healthy if it could not be tested.
