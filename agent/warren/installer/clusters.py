"""Selects the cluster and the inventory for a command that operates an existing cluster.

The context decides, as for every other command. If it has no inventory, the inventory of another
cluster is never used in its place.
"""

import os
from dataclasses import dataclass
from pathlib import Path

from warren.client import contexts
from warren.installer import inventories, plans
from warren.installer.playbooks import Ansible
from warren.model.errors import FailedPrecondition, InvalidInput

DEFAULT_NAME = "warren"


@dataclass(frozen=True, slots=True, kw_only=True)
class Cluster:
    """A cluster as this control node knows it."""

    name: str
    context: str
    """The context to connect with, or empty if WARREN_ENDPOINTS selects the cluster."""
    inventory: Path | None

    def require_inventory(self) -> None:
        """Raises FailedPrecondition if the cluster has no inventory."""
        if not self.context:
            raise FailedPrecondition("WARREN_ENDPOINTS names no inventory: pass --inventory")
        if not self.inventory:
            raise FailedPrecondition(
                f"cluster {self.name} has no inventory in {default_directory(self.name)}: pass "
                "yours with --inventory, or select another cluster with --context"
            )


def of_context(context: str) -> Cluster:
    """Returns the cluster of a context, or of the default one, with the inventory of `init`."""
    if not context and os.environ.get("WARREN_ENDPOINTS"):
        return Cluster(name=DEFAULT_NAME, context="", inventory=None)
    context = context or os.environ.get("WARREN_CONTEXT") or contexts.current() or DEFAULT_NAME
    name = contexts.load(context).cluster if contexts.path_of(context).exists() else context
    if not plans.LABEL.fullmatch(name):
        return Cluster(name=context, context=context, inventory=None)
    directory = default_directory(name)
    return Cluster(name=name, context=context, inventory=directory if directory.exists() else None)


def of_inventory(directory: Path, context: str, ansible: Ansible) -> Cluster:
    """Returns the cluster of an inventory. Raises InvalidInput if the context is another's."""
    inventory = inventories.read(directory, ansible)
    if not inventory.nodes:
        raise InvalidInput(f"{directory} is not an inventory with hosts", path="--inventory")
    name = str(inventory.settings.get("warren_cluster_name", DEFAULT_NAME))
    require_label(name)
    if context and (other := of_context(context).name) != name:
        raise InvalidInput(f"the inventory {directory} belongs to cluster {name}, not {other}")
    return Cluster(name=name, context=context or name, inventory=directory)


def default_directory(name: str) -> Path:
    """Returns where `warren init` keeps the inventory of a cluster."""
    return contexts.directory().absolute() / "inventories" / name


def require_label(name: str) -> None:
    """Raises InvalidInput unless the name is a valid cluster name."""
    if not plans.LABEL.fullmatch(name):
        raise InvalidInput(f"{name!r} is not a cluster name: use at most 63 of a-z, 0-9 and -")
