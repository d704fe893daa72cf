"""Ends this host's membership locally. Removing the node from the cluster is a separate step."""

import shutil

from warren.bootstrap import node_files
from warren.bootstrap.node_files import DEMOTED_LOG, RESTORED_MARK
from warren.config import Config


def leave(config: Config) -> bool:
    """Removes the membership files and the in-memory secrets. Returns True if the host was a
    member.

    The daemons must be stopped. node.json is removed first, so that a host is no longer a member if
    this is interrupted.
    """
    path = node_files.membership_path(config)
    was_member = path.exists()
    path.unlink(missing_ok=True)
    (config.state_dir / RESTORED_MARK).unlink(missing_ok=True)
    node_files.remove_store_files(config)
    for name in (".joining", "pki", "raft", DEMOTED_LOG, "worker"):
        shutil.rmtree(config.state_dir / name, ignore_errors=True)
    for name in ("files", "tasks"):
        shutil.rmtree(config.run_dir / name, ignore_errors=True)
    return was_member
