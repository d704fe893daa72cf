---
bugfixes:
  - If a volume move fails during a rollout, its tasks no longer wait for the old node to pull the new image.
