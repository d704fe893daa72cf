"""States the rules that peerings must satisfy. Each function returns a message, or "" if they do.

A peering keeps its role and its peer cluster for life, and a cluster has one peering with each
peer. Otherwise, `export_to` would grant access to a cluster that the user did not mean.
"""

from warren.model.links import PeeringRole
from warren.state.cluster import ClusterState


def role_conflict(state: ClusterState, name: str, role: PeeringRole) -> str:
    """Checks that this cluster can take `role` in the peering `name`."""
    stored = state.peerings.get(name)
    if stored is None or stored.role is role:
        return ""
    if stored.role is PeeringRole.DIALER:
        advice = f"create the invitation in {name} and accept it here"
    else:
        advice = f"create the invitation here and accept it in {name}"
    return (
        f"this cluster is the {stored.role.value} of peering {name}; {advice}, or remove the "
        "peering to change the roles"
    )


def cluster_conflict(state: ClusterState, name: str, cluster_id: str) -> str:
    """Checks that the peering `name` can be with the cluster that has this ID."""
    if state.cluster is not None and state.cluster.id == cluster_id:
        return "the invitation is from this cluster; accept it in the other cluster"
    stored = state.peerings.get(name)
    if stored is not None and stored.cluster_id not in ("", cluster_id):
        return (
            f"peering {name} is with the cluster {stored.cluster_id}, not with {cluster_id}; "
            "remove that peering first, or choose another name"
        )
    for other, peering in state.peerings.items():
        if other != name and peering.cluster_id == cluster_id:
            return (
                f"the cluster {cluster_id} is already peered under the name {other}; use that "
                "name, or remove that peering first"
            )
    return ""


def removal_conflict(state: ClusterState, name: str) -> str:
    """Checks that nothing is imported from the peering."""
    users = (
        *(f"import {key}" for key, each in state.imports.items() if name in each.spec.from_),
        *(f"secret {key}" for key, each in state.secrets.items() if each.spec.from_ == name),
        *(f"config {key}" for key, each in state.configs.items() if each.spec.from_ == name),
    )
    if not users:
        return ""
    return (
        f"peering {name} is in use by {', '.join(sorted(users))}; remove {name} from their `from` "
        "first, or pause the peering to end all access now"
    )
