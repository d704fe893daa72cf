"""Tests that invalid join tokens and certificates are rejected."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import grpc
import pytest
from warren.api import channels, convert, warren_pb2, warren_pb2_grpc
from warren.bootstrap.join import join
from warren.client.client import Client, connect
from warren.config import Config
from warren.model.errors import WarrenError
from warren.model.nodes import NodeRole, NodeSpec
from warren.pki import certificates

from tests.harness.shared import CLUSTER
from tests.harness.waiting import wait_until


@pytest.fixture
def config(tmp_path: Path) -> Config:
    """Returns the configuration for a node that tries to join from this machine."""
    return Config(
        state_dir=tmp_path / "state", run_dir=tmp_path / "run", advertise_address=CLUSTER.gateway
    )


def try_to_join(config: Config, token: str, endpoint: str, role: NodeRole) -> str:
    """Returns the error of a rejected join, and checks that no membership was stored."""
    with pytest.raises(WarrenError) as refusal:
        join(config, token, (endpoint,), NodeSpec(name="intruder", roles=(role,)))
    assert not (config.state_dir / "node.json").exists()
    return str(refusal.value)


@pytest.fixture
def endpoint(addresses: dict[str, str]) -> str:
    return f"{addresses['m1']}:7444"


def test_an_expired_token_is_refused(client: Client, config: Config, endpoint: str) -> None:
    token = client.create_join_token(NodeRole.WORKER, timedelta(seconds=1))

    wait_until(lambda: datetime.now(UTC) > token.expires_at, seconds=5)

    sentence = try_to_join(config, token.token, endpoint, NodeRole.WORKER)

    assert "expired" in sentence


def test_a_worker_token_admits_no_manager(client: Client, config: Config, endpoint: str) -> None:
    token = client.create_join_token(NodeRole.WORKER, timedelta(minutes=1))

    sentence = try_to_join(config, token.token, endpoint, NodeRole.MANAGER)

    client.delete_join_token(token.id)
    assert "worker" in sentence
    assert "manager" in sentence


def test_a_mistyped_token_is_found_before_any_connection(client: Client, config: Config) -> None:
    token = client.create_join_token(NodeRole.WORKER, timedelta(minutes=1))
    client.delete_join_token(token.id)
    typo = token.token[:-8] + ("a" if token.token[-8] != "a" else "b") + token.token[-7:]

    sentence = try_to_join(config, typo, "127.0.0.1:1", NodeRole.WORKER)

    assert "mistyped" in sentence


def test_a_deleted_token_is_unknown(client: Client, config: Config, endpoint: str) -> None:
    token = client.create_join_token(NodeRole.WORKER, timedelta(minutes=1))
    client.delete_join_token(token.id)

    sentence = try_to_join(config, token.token, endpoint, NodeRole.WORKER)

    assert "token" in sentence
    assert [view.node.spec.name for view in client.list_nodes()].count("intruder") == 0


def test_a_worker_token_cannot_take_over_an_existing_node(
    client: Client, addresses: dict[str, str]
) -> None:
    """Every node knows the public mesh keys of all others."""
    node = client.get_node("w1").node
    token = client.create_join_token(NodeRole.WORKER, timedelta(minutes=1))
    request = warren_pb2.JoinRequest(
        token=token.token,
        csr=certificates.signing_request(certificates.new_key(), "w1"),
        spec=convert.to_message(node.spec),
        public_key=node.mesh.public_key,
        endpoint=node.mesh.endpoint,
    )
    assert client.connection.credentials is not None
    trust = grpc.ssl_channel_credentials(client.connection.credentials.ca_cert.encode())

    with (
        channels.for_joiner(f"{addresses['m1']}:7444", trust) as channel,
        pytest.raises(grpc.RpcError, match="this host could not prove that it is that node"),
    ):
        warren_pb2_grpc.MembershipStub(channel).Join(request)

    client.delete_join_token(token.id)


def test_a_certificate_of_another_cluster_is_explained(
    tmp_path: Path, addresses: dict[str, str]
) -> None:
    paths = another_clusters_credentials(tmp_path)

    with (
        connect(endpoints=(f"{addresses['m1']}:7443",), timeout=5, **paths) as stranger,
        pytest.raises(WarrenError) as refusal,
    ):
        stranger.get_cluster()

    assert f"{addresses['m1']}:7443" in str(refusal.value)
    assert "another cluster" in str(refusal.value)


def another_clusters_credentials(directory: Path) -> dict[str, str]:
    """Writes operator credentials that another cluster's CA signed, and returns their paths."""
    now = datetime.now(UTC)
    authority = certificates.create_ca("0" * 16, "elsewhere", now)
    key = certificates.new_key()
    request = certificates.signing_request(key, "stranger")
    certificate = certificates.sign_operator(authority, request, name="stranger", now=now)
    contents = {"ca_cert": authority.certificate, "client_cert": certificate, "client_key": key}
    for name, content in contents.items():
        (directory / name).write_text(content)
    return {name: str(directory / name) for name in contents}
