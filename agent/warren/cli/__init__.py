"""The `warren` command (alias `wrn`), built on `warren.client`.

Commands import the client, and with it gRPC, only when they run. Shell completion must be fast, and
`--help` must work on a broken installation.

- `commands`: one module for each command; `resources.py` supplies the verbs that all kinds have
- `options`: groups of options that commands share
- `output`: lists, progress, rollouts and logs, and the escaping of terminal output
"""
