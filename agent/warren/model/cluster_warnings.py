"""Selects the warnings in a cluster's view, for `warren cluster info` and for the dashboard."""

from warren.model.views import ClusterView


def of_cluster(view: ClusterView) -> tuple[str, ...]:
    """Returns all warnings, beginning with an error of the storage engine."""
    error = (view.store.error,) if view.store is not None and view.store.error else ()
    return (*error, *of_control_plane(view), *view.image_warnings, *view.identity_warnings)


def of_control_plane(view: ClusterView) -> tuple[str, ...]:
    """Returns the warnings about the storage engine, the networks and the cluster CA."""
    of_store = view.store.warnings if view.store is not None else ()
    return (*of_store, *view.network_warnings, *of_ca(view))


def of_ca(view: ClusterView) -> tuple[str, ...]:
    """Returns a warning about the peer clusters that have not followed a CA rotation, if any."""
    if not view.ca_peerings_left:
        return ()
    remedy = "each needs a new invitation to connect again"
    if view.ca_rotation is not None:
        remedy = "each must connect before the rotation ends, or it needs a new invitation"
    names = ", ".join(view.ca_peerings_left)
    return (f"peer clusters that have no certificate from the new CA: {names}; {remedy}",)
