"""Runs restic. `repository` and `volumes` block, and the daemons use them through `process`."""
