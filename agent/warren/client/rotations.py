"""Waits for rotations of mesh keys, secret encryption keys, the CA and route certificates.

The cluster performs the rotations itself.
"""

import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from datetime import timedelta

from warren.client import renewal
from warren.client.client import Client
from warren.model import cluster_warnings
from warren.model.certificates import CertificateState, summarize_names
from warren.model.clusters import CaPhase
from warren.model.errors import (
    DeadlineExceeded,
    FailedPrecondition,
    NotFound,
    Unavailable,
    WaitFailed,
)
from warren.model.nodes import Node, NodeState
from warren.model.peerings import PeeringState
from warren.model.units import format_duration
from warren.model.views import CaRotationView, ClusterView, SecretKeysView

_POLL_INTERVAL = 0.3
_FEW_NODES = 5
"""The number of nodes up to which each is read on its own, instead of the list of all nodes."""
_NODES_PER_SECOND = 200
"""The rate at which a wait reads nodes, which makes it poll a large cluster less often."""
_PEERS_WAIT = timedelta(seconds=10)
_FIRST_OVERLAP = timedelta(hours=1)

Progress = Callable[[str], None]
"""A callback that receives each finished node or certificate, or the status of a CA rotation."""


def wait_rotated(
    client: Client,
    names: Sequence[str],
    *,
    timeout: timedelta,
    on_progress: Progress = lambda _: None,
    on_removed: Progress | None = None,
) -> None:
    """Waits until these nodes have rotated their mesh keys, or have been removed.

    Raises WaitFailed with the remaining nodes and what each is waiting for.
    """
    deadline = time.monotonic() + timeout.total_seconds()
    waiting, reason = list(names), "no manager responded"
    while True:
        nodes: dict[str, Node] = {}
        try:
            nodes = _read_nodes(client, waiting)
        except (Unavailable, DeadlineExceeded) as error:
            reason = error.message
        else:
            left = [name for name in waiting if name in nodes and nodes[name].mesh.rotating]
            for name in waiting:
                if name not in left:
                    (on_progress if name in nodes else on_removed or on_progress)(name)
            if not left:
                return
            waiting, reason = left, "; ".join(_mesh_key_wait_reasons(nodes[name] for name in left))
        if time.monotonic() > deadline:
            raise WaitFailed(
                f"mesh key rotation not finished after {format_duration(timeout)}: {reason}"
            )
        interval = min(len(nodes) / _NODES_PER_SECOND, deadline - time.monotonic())
        time.sleep(max(_POLL_INTERVAL, interval))


def _read_nodes(client: Client, names: Sequence[str]) -> dict[str, Node]:
    """Returns those of the named nodes that still exist, and possibly others, by name."""
    if len(names) > _FEW_NODES:
        return {view.node.spec.name: view.node for view in client.list_nodes()}
    found = {}
    for name in names:
        with suppress(NotFound):
            found[name] = client.get_node(name).node
    return found


def wait_resealed(client: Client, *, timeout: timedelta) -> SecretKeysView:
    """Waits until all secrets are re-encrypted. Raises WaitFailed with the number that remain."""
    deadline = time.monotonic() + timeout.total_seconds()
    reason = "no manager responded"
    while True:
        try:
            view = client.get_secret_keys()
        except (Unavailable, DeadlineExceeded) as error:
            reason = error.message
        else:
            if not view.left:
                return view
            reason = f"{view.left} of {view.versions + 1} are still encrypted with an older key"
        if time.monotonic() > deadline:
            message = f"secret key rotation not finished after {format_duration(timeout)}: {reason}"
            raise WaitFailed(f"{message}; the leader's log lists what it cannot decrypt")
        time.sleep(_POLL_INTERVAL)


def wait_issued(
    client: Client,
    secrets: Sequence[str],
    *,
    timeout: timedelta,
    on_progress: Progress = lambda _: None,
) -> None:
    """Waits until these route certificates are issued.

    Raises WaitFailed with the missing ones and the reasons. The cluster keeps retrying.
    """
    deadline = time.monotonic() + timeout.total_seconds()
    waiting, reason = list(secrets), "no manager responded"
    while True:
        try:
            found = {view.secret: view for view in client.list_certificates()}
        except (Unavailable, DeadlineExceeded) as error:
            reason = error.message
        else:
            if gone := next((name for name in waiting if name not in found), ""):
                raise WaitFailed(f"certificate {gone} was removed before it was issued")
            awaited = (found[name] for name in waiting)
            left = [view for view in awaited if view.state is not CertificateState.ISSUED]
            reason = "; ".join(
                f"{view.hosts[0]}: {view.reason or 'order pending'}" for view in left
            )
            for name in waiting:
                if name not in [view.secret for view in left]:
                    on_progress(name)
            if not left:
                return
            if all(view.state is CertificateState.FAILED for view in left):
                raise WaitFailed(reason)
            waiting = [view.secret for view in left]
        if time.monotonic() > deadline:
            raise WaitFailed(f"certificates not issued after {format_duration(timeout)}: {reason}")
        time.sleep(_POLL_INTERVAL)


def replace_ca(
    client: Client,
    *,
    overlap: timedelta,
    older_than: timedelta = timedelta(),
    timeout: timedelta,
    on_progress: Progress = lambda _: None,
) -> bool:
    """Rotates the CA and renews this client's own context. Returns True if anything changed.

    If `overlap` fits within `timeout`, this waits for the whole rotation. Otherwise it returns once
    the users' renewal period has started.
    """
    if overlap <= timeout and not renewal.is_renewable(client):
        raise FailedPrecondition(
            "your certificate cannot be renewed and would be rejected after the rotation: use "
            "your own context (warren access issue) or a longer overlap"
        )
    deadline = time.monotonic() + timeout.total_seconds()
    # Start with a long overlap, so that this client can renew its own certificate in the users
    # phase before the overlap is shortened.
    changed = client.rotate_ca(overlap=max(overlap, _FIRST_OVERLAP), older_than=older_than)
    must_shorten, message = overlap < _FIRST_OVERLAP, ""
    while True:
        try:
            rotation = client.get_cluster().ca_rotation
        except (Unavailable, DeadlineExceeded) as error:
            reason = error.message
        else:
            if rotation is None:
                return changed
            if rotation.phase is CaPhase.USERS:
                renewal.renew(client)
                if must_shorten or overlap > timeout:
                    _wait_peers_renewed(client)
                if must_shorten:
                    changed |= client.rotate_ca(overlap=overlap)
                    must_shorten = False
                if overlap > timeout:
                    return changed
            reason = _ca_rotation_status(rotation)
            if reason != message:
                on_progress(reason)
            message = reason
        if time.monotonic() > deadline:
            raise WaitFailed(f"CA rotation not finished after {format_duration(timeout)}: {reason}")
        time.sleep(_POLL_INTERVAL)


def ca_warnings(view: ClusterView) -> tuple[str, ...]:
    """Returns a warning about the peer clusters that have not followed a CA rotation, if any."""
    return cluster_warnings.of_ca(view)


def _wait_peers_renewed(client: Client) -> None:
    """Gives connected peer clusters the moment that they need to renew their certificates."""
    deadline = time.monotonic() + _PEERS_WAIT.total_seconds()
    with suppress(Unavailable, DeadlineExceeded):
        while (left := client.get_cluster().ca_peerings_left) and time.monotonic() < deadline:
            states = {each.spec.name: each.state for each in client.list_peerings()}
            if all(states.get(name) is not PeeringState.CONNECTED for name in left):
                return
            time.sleep(_POLL_INTERVAL)


def _ca_rotation_status(rotation: CaRotationView) -> str:
    nodes = summarize_names(rotation.nodes_left) or "none"
    match rotation.phase:
        case CaPhase.TRUST:
            return f"nodes that do not trust the new CA yet: {nodes}"
        case CaPhase.USERS:
            return (
                f"users have until {rotation.users_until:%Y-%m-%d %H:%M} UTC to renew their "
                "certificates"
            )
        case CaPhase.NODES:
            return f"nodes that have no certificate from the new CA yet: {nodes}"


def _mesh_key_wait_reasons(nodes: Iterable[Node]) -> Iterable[str]:
    for node in nodes:
        mesh, name = node.mesh, node.spec.name
        if node.status.state is not NodeState.READY:
            yield f"{name} is {node.status.state.value}"
        elif mesh.switching:
            yield f"{name} is not using its new key yet"
        elif mesh.next_public_key:
            yield f"{name} is waiting for its turn and for all nodes to receive its new key"
        else:
            yield f"{name} has not generated a new key yet"
