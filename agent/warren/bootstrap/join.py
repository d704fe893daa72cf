"""Joins this host to a cluster with a join token.

The token contains the digest of the cluster CA. The CA certificate is fetched from the server on
the join port, and is trusted only if its digest matches. Private keys never leave the host.
"""

import socket
import ssl
import time
from collections.abc import Sequence
from datetime import timedelta
from hashlib import sha256

import grpc

from warren import tls
from warren.api import channels, convert, status, warren_pb2, warren_pb2_grpc
from warren.bootstrap import mesh_proofs, node_files, tokens
from warren.bootstrap.create import check_host
from warren.bootstrap.node_files import Membership, NodeCredentials
from warren.bootstrap.tokens import Token
from warren.config import Config
from warren.drivers import mesh_key
from warren.model.assignments import ManagerAddress
from warren.model.clusters import ClusterSpec
from warren.model.errors import (
    InvalidInput,
    Unauthenticated,
    Unavailable,
    Unsupported,
    WarrenError,
)
from warren.model.nodes import Node, NodeDescription, NodeRole, NodeSpec
from warren.model.services import Secret
from warren.pki import certificates

DEFAULT_PORT = 7444
_CONNECT_TIMEOUT = timedelta(seconds=5)
_CALL_TIMEOUT = timedelta(seconds=20)
_RETRY_DELAY = timedelta(seconds=0.5)


def join(
    config: Config,
    token: str,
    endpoints: Sequence[str],
    node: NodeSpec,
    *,
    patience: timedelta = timedelta(seconds=60),
) -> Membership:
    """Joins the cluster through one of `endpoints` (`address` or `address:port`).

    Transient failures, such as an unreachable manager or an election, are retried for `patience`. A
    rejection fails immediately. Joining again after an interruption yields the same node.
    """
    node_files.require_not_member(config)
    parsed = tokens.parse(token)
    check_host(config, node)
    _check_role(parsed, node)
    if not endpoints:
        raise InvalidInput("must include at least one manager", path="endpoints")
    key = certificates.new_key()
    request = warren_pb2.JoinRequest(
        token=token.strip(),
        csr=certificates.signing_request(key, node.name),
        spec=convert.to_message(node),
        description=convert.to_message(NodeDescription(address=config.advertise_address)),
        public_key=mesh_key.public_key(config.mesh_key_path),
        endpoint=config.advertise_address,
        routes_extra_task_networks=True,
    )
    private = mesh_key.load_or_create(config.mesh_key_path)
    response = _join_any(parsed, [_with_port(e) for e in endpoints], request, private, patience)
    return _install(config, key, response)


def _check_role(token: Token, node: NodeSpec) -> None:
    if token.role is NodeRole.WORKER and NodeRole.MANAGER in node.roles:
        raise Unauthenticated("cannot join as a manager with a worker join token")


def _join_any(
    token: Token,
    endpoints: Sequence[str],
    request: warren_pb2.JoinRequest,
    private: str,
    patience: timedelta,
) -> warren_pb2.JoinResponse:
    deadline = time.monotonic() + patience.total_seconds()
    while True:
        failures = []
        for endpoint in endpoints:
            try:
                return _request_join(token, endpoint, request, private)
            except WarrenError as error:
                if not error.transient:
                    raise
                failures.append(f"{endpoint}: {error}")
        if time.monotonic() > deadline:
            raise Unavailable("could not join through any manager: " + "; ".join(failures))
        time.sleep(_RETRY_DELAY.total_seconds())


def _request_join(
    token: Token, endpoint: str, request: warren_pb2.JoinRequest, private: str
) -> warren_pb2.JoinResponse:
    ca = _ca_certificate(token, endpoint)
    credentials = grpc.ssl_channel_credentials(root_certificates=ca.encode())
    with channels.for_joiner(endpoint, credentials) as channel:
        stub = warren_pb2_grpc.MembershipStub(channel)
        try:
            request.proof = _proof(stub, request.csr, private)
            return stub.Join(request, timeout=_CALL_TIMEOUT.total_seconds())
        except grpc.RpcError as error:
            raise status.error_from_rpc(error) from error


def _proof(stub: warren_pb2_grpc.MembershipStub, csr: str, private: str) -> bytes:
    """Returns proof that this host has its mesh key, in case it is already a member."""
    try:
        response = stub.GetJoinKey(
            warren_pb2.GetJoinKeyRequest(), timeout=_CALL_TIMEOUT.total_seconds()
        )
    except grpc.RpcError as error:
        if isinstance(status.error_from_rpc(error), Unsupported):
            return b""  # Managers of the previous release do not require a proof.
        raise
    return mesh_proofs.proof(private, response.public_key, csr)


def _ca_certificate(token: Token, endpoint: str) -> str:
    """Returns the CA certificate (PEM) from the server's chain that matches the token's digest."""
    for data in served_chain(endpoint):
        if sha256(data).digest() == token.ca_digest:
            return certificates.pem_from_der(data)
    raise Unauthenticated(
        f"{endpoint} belongs to another cluster: its CA does not match the join token"
    )


def served_chain(endpoint: str) -> list[bytes]:
    """Returns the server's certificate chain (DER), unverified. The caller must compare digests."""
    host, _, port = endpoint.rpartition(":")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_alpn_protocols(["h2"])
    try:
        timeout = _CONNECT_TIMEOUT.total_seconds()
        with (
            socket.create_connection((host, int(port)), timeout) as plain,
            tls.wrap_connected(context, plain, server_hostname=channels.SERVER_NAME) as secure,
        ):
            return _unverified_chain(secure)
    except ssl.SSLError as error:
        raise Unavailable(f"TLS handshake failed ({error.reason})") from error
    except TimeoutError as error:
        raise Unavailable("connection timed out") from error
    except OSError as error:
        raise Unavailable((error.strerror or str(error)).lower()) from error


def _unverified_chain(connection: ssl.SSLSocket) -> list[bytes]:
    if hasattr(connection, "get_unverified_chain"):  # This method was added in Python 3.13.
        return list(connection.get_unverified_chain())
    inner = connection._sslobj  # type: ignore[attr-defined]
    return [ssl.PEM_cert_to_DER_cert(c.public_bytes()) for c in inner.get_unverified_chain()]


def _install(config: Config, key: Secret, response: warren_pb2.JoinResponse) -> Membership:
    spec = convert.from_message(response.spec, ClusterSpec)
    membership = node_files.membership_of(
        convert.from_message(response.node, Node),
        response.cluster_id,
        spec,
        [convert.from_message(manager, ManagerAddress) for manager in response.managers],
    )
    credentials = NodeCredentials(
        ca_certificate=response.ca_certificate, certificate=response.certificate, key=key
    )
    node_files.install(config, membership, credentials)
    return membership


def _with_port(endpoint: str) -> str:
    host, colon, port = endpoint.rpartition(":")
    if not colon:
        return f"{endpoint}:{DEFAULT_PORT}"
    if not host or not port.isdigit():
        raise InvalidInput(f"expected address:port, got {endpoint!r}", path="endpoints")
    return endpoint
