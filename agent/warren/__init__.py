"""Warren turns an Ansible inventory into a container cluster.

The packages, from the bottom up, are `model` (domain types), `state` (the replicated state as pure
data), `core` (decision logic), `api` (wire schema), `client` and `cli` (for users), `store` (the
replicated log), `manager` and `worker` (the daemons' loops), and `drivers` (host integration).
"""

__version__ = "0.3.0"
