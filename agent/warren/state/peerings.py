"""States the rules that peerings must satisfy. Each function returns a message, or "" if they do.

A peering keeps its role and its peer cluster for life, and a cluster has one peering with each
peer. Otherwise, `export_to` would grant access to a cluster that the user did not mean. For the
same reason, the name of a removed peering stays with its cluster while a spec refers to it.
"""

from collections.abc import Iterator, Mapping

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
    is_new = stored is None or not stored.cluster_id
    if is_new and former_peers(state).get(name, cluster_id) != cluster_id and name in _named(state):
        # The other cluster may read this, so it does not say what is exported.
        return (
            f"the name {name} belonged to another cluster, and exports or imports still refer to "
            f"it; choose another name, or run `warren peering forget {name}` to let the "
            f"cluster {cluster_id} take its place"
        )
    return ""


def former_peers(state: ClusterState) -> Mapping[str, str]:
    """Returns the cluster ID of each removed peering, by name."""
    return state.cluster.former_peers if state.cluster is not None else {}


def _named(state: ClusterState) -> Iterator[str]:
    """Yields the peers that specs refer to, in every field that takes a peering's name."""
    services = [each.spec for each in state.services.values() if not each.removing]
    for spec in services:
        yield from spec.export_to
    for files in (state.secrets, state.configs):
        for file in files.values():
            yield from (*file.spec.export_to, file.spec.from_)
    for imported in state.imports.values():
        yield from imported.spec.from_
    inline = (route for spec in services for route in spec.routes)
    for route in (*inline, *(each.spec for each in state.routes.values())):
        yield from (*route.tls_export_to, route.tls_from)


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
