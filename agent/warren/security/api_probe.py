"""Tests that each manager's API refuses a client without a certificate.

It connects only to endpoints that are both in the user's context and the address of a manager. A
private address of a manager can belong to another machine on the user's own network.
"""

from collections.abc import Iterator

import grpc

from warren.api import channels, warren_pb2, warren_pb2_grpc
from warren.client.connection import Connection
from warren.core.security.checks import Finding, NotRun, Result
from warren.model.views import ClusterView

_TIMEOUT = 3.0
_REFUSALS = (
    grpc.StatusCode.UNAVAILABLE,  # The TLS handshake failed.
    grpc.StatusCode.UNAUTHENTICATED,
    grpc.StatusCode.PERMISSION_DENIED,
)
_CHECKS = ("ISO-01",)


def run(connection: Connection, cluster: ClusterView) -> Iterator[Result]:
    """Yields a finding for each manager that answers, and the managers that were not tested."""
    keys = connection.credentials
    endpoints = {each.rpartition(":")[0].strip("[]"): each for each in connection.endpoints}
    for node in (view.node for view in cluster.managers):
        subject, host = f"node {node.spec.name}", node.description
        endpoint = endpoints.get(host.public_address) or endpoints.get(host.address)
        if keys is None or endpoint is None:
            reason = "the context does not connect to the address that the manager reports"
            yield NotRun(checks=_CHECKS, object=subject, reason=reason)
            continue
        ca, key, certificate = keys.ca_cert, keys.client_key, keys.client_cert
        anonymous = _call(endpoint, grpc.ssl_channel_credentials(ca.encode()))
        known = grpc.ssl_channel_credentials(ca.encode(), key.encode(), certificate.encode())
        if anonymous is grpc.StatusCode.OK:
            fix = "Block the API port, reinstall the agent with site.yml, and report this as a bug."
            yield Finding("ISO-01", subject, f"{endpoint} returned the cluster's summary", fix)
        elif anonymous not in _REFUSALS or _call(endpoint, known) is not grpc.StatusCode.OK:
            reason = "the control failed: the manager does not answer with a certificate either"
            yield NotRun(checks=_CHECKS, object=subject, reason=reason, error=True)


def _call(endpoint: str, credentials: grpc.ChannelCredentials) -> grpc.StatusCode:
    with channels.for_user(endpoint, credentials) as channel:
        stub = warren_pb2_grpc.ControlStub(channel)
        try:
            stub.GetCluster(warren_pb2.GetClusterRequest(stale=True), timeout=_TIMEOUT)
        except grpc.RpcError as error:
            return error.code()
    return grpc.StatusCode.OK
