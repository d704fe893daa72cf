"""The synchronous client of the cluster API, used by the CLI and by the Ansible modules.

`connection` decides where to connect, and `contexts` stores endpoints and credentials on the
control node. `client` makes the calls and fails over between managers. The other modules at this
level are operations of several calls, such as `drains`. Most of their paths are released.

- `calls`: the methods of `Client`, in one mixin for each subject
- `login`: signs in with OpenID Connect, for a context without a key
- `readiness`: waits until an object has taken effect
"""

import os

# Without this, gRPC logs its own error for a failed handshake next to ours. It reads the variable
# at import time.
os.environ.setdefault("GRPC_VERBOSITY", "NONE")

from warren.client.client import Client, connect

__all__ = ["Client", "connect"]
