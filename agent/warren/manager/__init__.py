"""The manager daemon: serves the API, replicates the log, and sends assignments to workers.

The loops and handlers here move data between the store, the decision functions in `core/` and the
network. The decisions themselves are made in `core/` and `state/`.
"""
