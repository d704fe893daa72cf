"""Predicts what happens if nodes are lost, by running the leader's controllers on a copy.

- `domains`: which nodes are lost together
- `simulation`: the state in which the cluster ends up
- `effects`: the differences that users notice, with their remedies
- `planner`: the predictions for several outages, and the verdict
- `margin`: the warnings of a dry run, for the setting `survive_loss_of`
"""
