"""Applies the commands that change the cluster record: its settings and its CA."""

from warren.model.identity_providers import is_withdrawn
from warren.model.notifications import ReceiverStatus
from warren.model.records import replace
from warren.state import commands as c
from warren.state import maps
from warren.state.apply import nodes
from warren.state.cluster import ClusterState
from warren.state.commands import SetReceiverStatus
from warren.state.rejections import Rejection, expect_version


def create(state: ClusterState, command: c.CreateCluster) -> ClusterState:
    if state.cluster is not None:
        raise Rejection(
            "AlreadyExists", f"this log already belongs to cluster {state.cluster.spec.name}"
        )
    nodes.subnet_of(command.node)
    node = replace(command.node, version=state.index)
    cluster = replace(command.cluster, version=state.index)
    return replace(state, cluster=cluster, nodes={node.id: node})


def put_spec(state: ClusterState, command: c.PutClusterSpec) -> ClusterState:
    cluster = state.cluster
    assert cluster is not None, "`_apply` checks that the cluster exists"
    expect_version(cluster, command.expected_version, f"cluster {cluster.spec.name}")
    for network in cluster.spec.extra_task_networks:
        # The API checks this too, but a node may have joined since.
        if network not in command.spec.extra_task_networks and state.nodes_in(network):
            raise Rejection("Conflict", f"a node has a subnet in task network {network}")
    # This happens here, so that a sign-in that is committed just before cannot escape it.
    providers = command.spec.identity_providers
    kept = {key: each for key, each in state.accesses.items() if not is_withdrawn(each, providers)}
    if len(kept) < len(state.accesses):
        state = replace(state, accesses=kept)
    return replace(state, cluster=replace(cluster, spec=command.spec, version=state.index))


def add_login(state: ClusterState, command: c.AddLogin) -> ClusterState:
    assert state.cluster is not None, "`_apply` checks that the cluster exists"
    access, token = command.access, command.token
    if token.digest in state.used_tokens:
        raise Rejection("AlreadyExists", "the token has already been used")
    if is_withdrawn(access, state.cluster.spec.identity_providers):
        raise Rejection("Conflict", "the identity provider's settings have changed; try again")
    if access.id in state.accesses:
        raise Rejection("Conflict", "the credential's random ID is taken; try again")
    return replace(
        state,
        accesses=maps.put(state.accesses, access.id, access),
        used_tokens=maps.put(state.used_tokens, token.digest, token),
    )


def set_ca(state: ClusterState, command: c.SetCa) -> ClusterState:
    cluster = state.cluster
    if cluster is None or cluster.ca_rotation != command.expected:
        raise Rejection("Conflict", "the CA rotation was changed concurrently")
    after = replace(
        cluster,
        ca_certificate=command.ca_certificate,
        ca_key=command.ca_key,
        ca_rotation=command.ca_rotation,
        ca_step=command.ca_step,
    )
    return replace(state, cluster=after)


def set_identity_ca(state: ClusterState, command: c.SetIdentityCa) -> ClusterState:
    cluster = state.cluster
    assert cluster is not None, "`_apply` checks that the cluster exists"
    step = cluster.identity_ca.step if cluster.identity_ca is not None else 0
    if command.ca.step != step + 1:
        raise Rejection("Conflict", "the identity CA was changed concurrently")
    return replace(state, cluster=replace(cluster, identity_ca=command.ca))


def set_receiver_status(state: ClusterState, command: SetReceiverStatus) -> ClusterState:
    """Stores what a notification receiver has been told. An empty status is deleted."""
    receivers = {**state.receivers, command.secret: command.status}
    if command.status == ReceiverStatus():
        del receivers[command.secret]
    return replace(state, receivers=receivers)
