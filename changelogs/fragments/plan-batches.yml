---
bugfixes:
  - The plan of a rollout in a full cluster chooses the same batches as the rollout does.
