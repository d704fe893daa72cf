"""Tests joining the cluster, join tokens and node certificates."""

import asyncio
import cProfile
import pstats
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.api import convert, warren_pb2
from warren.bootstrap import mesh_proofs, tokens
from warren.manager.api.certificates import CertificatesApi
from warren.manager.api.membership import MembershipApi
from warren.manager.api.tokens import TokensApi
from warren.manager.authorization import ROOT, ApiCaller
from warren.model.errors import (
    Conflict,
    InvalidInput,
    PermissionDenied,
    Unavailable,
    WarrenError,
)
from warren.model.nodes import NodeMesh, NodeRole, NodeSpec
from warren.model.services import Secret
from warren.pki import certificates
from warren.state.cluster import ClusterState
from warren.state.commands import AddNode, Command
from warren.testing.builders import NOON, a_mesh_key, a_node

from tests.unit.manager.manager_kit import AUTHORITY, BOTH, M1, Kit, a_cluster_state, a_kit

ANONYMOUS = ApiCaller()
KEY = certificates.new_key()
CSR = certificates.signing_request(KEY, "w1")
PRIVATE, OTHER = (mesh_proofs.cluster_key(Secret(text)) for text in ("a host", "another"))
PUBLIC = mesh_proofs.public_key(PRIVATE)
DIGEST = certificates.digest(AUTHORITY.certificate)


@pytest.fixture
async def kit() -> AsyncIterator[Kit]:
    async with a_kit() as made:
        yield made


async def a_token(kit: Kit, role: NodeRole = NodeRole.WORKER) -> str:
    request = warren_pb2.CreateJoinTokenRequest(
        role=warren_pb2.NodeRole.Value(f"NODE_ROLE_{role.name}")
    )
    return (await TokensApi(kit.context).create_join_token(request, ROOT)).token


def a_request(token: str, name: str = "w1", **values: object) -> warren_pb2.JoinRequest:
    defaults: dict[str, object] = {
        "token": token,
        "csr": CSR,
        "spec": convert.to_message(NodeSpec(name=name)),
        "public_key": a_mesh_key(name),
        "endpoint": "192.0.2.9",
    }
    return warren_pb2.JoinRequest(**{**defaults, **values})  # type: ignore[arg-type]


async def a_proof(kit: Kit, private: Secret) -> bytes:
    """Returns the proof that a joining host computes for `CSR`."""
    request = warren_pb2.GetJoinKeyRequest()
    answer = await MembershipApi(kit.context).get_join_key(request, ANONYMOUS)
    return mesh_proofs.proof(private, answer.public_key, CSR)


def as_manager(name: str) -> warren_pb2.NodeSpec:
    spec: warren_pb2.NodeSpec = convert.to_message(NodeSpec(name=name, roles=BOTH))
    return spec


async def join(kit: Kit, request: warren_pb2.JoinRequest) -> warren_pb2.JoinResponse:
    return await MembershipApi(kit.context).join(request, ANONYMOUS)


async def refusal(kit: Kit, request: warren_pb2.JoinRequest) -> str:
    """Returns the type and message of the error, and checks that the join left nothing behind."""
    nodes = kit.state.nodes
    with pytest.raises(WarrenError) as refused:
        await join(kit, request)
    assert kit.state.nodes == nodes
    return f"{type(refused.value).__name__}: {refused.value}"


async def test_a_worker_joins(kit: Kit) -> None:
    answer = await join(kit, a_request(await a_token(kit)))

    node = kit.state.nodes[answer.node.id]
    subject = certificates.subject_of(answer.certificate)
    assert node.spec == NodeSpec(name="w1")
    assert node.mesh == NodeMesh(
        public_key=a_mesh_key("w1"),
        endpoint="192.0.2.9:51820",
        address="10.86.0.2",
        subnet="10.88.0.0/24",
    )
    assert node.description.address == "192.0.2.9"
    assert (subject.name, subject.roles) == (node.id, ("worker",))
    assert answer.ca_certificate == AUTHORITY.certificate
    assert [manager.api for manager in answer.managers] == ["192.0.2.1:7443"]


async def test_a_manager_gets_a_certificate_for_both_roles(kit: Kit) -> None:
    token = await a_token(kit, NodeRole.MANAGER)

    answer = await join(kit, a_request(token, "m2", spec=as_manager("m2")))

    assert certificates.subject_of(answer.certificate).roles == ("manager", "worker")
    assert [manager.name for manager in answer.managers] == ["m1"]


async def test_a_managers_token_admits_workers_too(kit: Kit) -> None:
    answer = await join(kit, a_request(await a_token(kit, NodeRole.MANAGER)))

    assert answer.node.spec.name == "w1"


async def test_a_host_that_joins_again_with_its_mesh_key_is_the_same_node(kit: Kit) -> None:
    token = await a_token(kit)
    first = await join(kit, a_request(token, public_key=PUBLIC))

    again = a_request(token, public_key=PUBLIC, proof=await a_proof(kit, PRIVATE))
    second = await join(kit, again)

    assert second.node.id == first.node.id
    assert len(kit.state.nodes) == 2


@pytest.mark.parametrize("private", [None, OTHER])
async def test_knowing_a_public_key_is_not_enough_to_get_its_certificate(
    kit: Kit, private: Secret | None
) -> None:
    token = await a_token(kit)
    await join(kit, a_request(token, public_key=PUBLIC))

    proof = await a_proof(kit, private) if private else b""
    stolen = a_request(token, public_key=PUBLIC, proof=proof)

    assert await refusal(kit, stolen) == (
        "AlreadyExists: a node named w1 already exists, and this host could not prove that it is "
        "that node; remove it first (warren node rm w1), or give this host another name"
    )


async def test_a_proof_cannot_be_replayed_for_another_request(kit: Kit) -> None:
    token, proof = await a_token(kit), await a_proof(kit, PRIVATE)
    await join(kit, a_request(token, public_key=PUBLIC))
    another = certificates.signing_request(certificates.new_key(), "w1")

    refused = await refusal(kit, a_request(token, public_key=PUBLIC, proof=proof, csr=another))

    assert refused.startswith("AlreadyExists: a node named w1 already exists, and this host")


async def test_a_new_name_does_not_get_the_key_of_another_node(kit: Kit) -> None:
    token = await a_token(kit)
    await join(kit, a_request(token, public_key=PUBLIC))

    refused = await refusal(kit, a_request(token, "w2", public_key=PUBLIC))

    assert refused == "AlreadyExists: w1 has the same mesh key"


def a_large_cluster(count: int) -> ClusterState:
    """Returns a cluster whose nodes have the lowest addresses and subnets."""
    nodes = [M1, *(a_node(f"n{number}", number=1) for number in range(1, count))]
    for number, node in enumerate(nodes):
        high, low = divmod(number, 256)
        address = "10.86.{}.{}".format(*divmod(number + 1, 256))
        mesh = replace(node.mesh, address=address, subnet=f"10.{88 + high}.{low}.0/24")
        nodes[number] = replace(node, mesh=mesh)
    return a_cluster_state(nodes=nodes)


async def calls_of_a_join(nodes: int) -> int:
    """Counts the function calls of a join, including those that apply its command."""
    async with a_kit(a_large_cluster(nodes)) as kit:
        token = await a_token(kit)
        await join(kit, a_request(token, "first"))
        with cProfile.Profile() as profile:
            await join(kit, a_request(token, "second"))
    return sum(calls for calls, *_ in pstats.Stats(profile).stats.values())  # type: ignore[attr-defined]


async def test_the_cost_of_a_join_does_not_depend_on_the_number_of_nodes() -> None:
    few, many = await calls_of_a_join(10), await calls_of_a_join(1000)

    assert many < 1.2 * few


async def test_hosts_that_join_at_once_are_all_accepted_at_their_first_attempt(kit: Kit) -> None:
    token, api = await a_token(kit), MembershipApi(kit.context)
    propose, all_allocated = kit.context.store.commit, asyncio.Barrier(50)
    entries = len(kit.log.entries)

    async def commit(command: Command, *, key: str = "") -> object:
        await all_allocated.wait()
        return await propose(command, key=key)

    kit.context.store.commit = commit  # type: ignore[method-assign, assignment]
    async with asyncio.timeout(20):
        await asyncio.gather(*(api.join(a_request(token, f"w{n}"), ANONYMOUS) for n in range(50)))

    subnets = {node.mesh.subnet for node in kit.state.nodes.values()}
    assert subnets == {f"10.88.{number}.0/24" for number in range(51)}
    assert len(kit.log.entries) - entries == 50


async def test_a_failed_join_releases_its_addresses(kit: Kit) -> None:
    token, api = await a_token(kit), MembershipApi(kit.context)
    kit.log.failures.append(Unavailable("no quorum"))
    with pytest.raises(Unavailable):
        await api.join(a_request(token), ANONYMOUS)

    answer = await api.join(a_request(token, "w2"), ANONYMOUS)

    assert answer.node.mesh.address == "10.86.0.2"


async def test_concurrent_joins_get_different_addresses(kit: Kit) -> None:
    """A join that read the state before another one was committed reads it again."""
    token = await a_token(kit)
    propose, others = kit.context.store.commit, [a_node("w2", number=2)]

    async def commit(command: Command, *, key: str = "") -> object:
        if others:
            await propose(AddNode(node=others.pop()))
        return await propose(command, key=key)

    kit.context.store.commit = commit  # type: ignore[method-assign, assignment]
    await join(kit, a_request(token))

    addresses = {node.spec.name: node.mesh.address for node in kit.state.nodes.values()}
    assert addresses == {"m1": "10.86.0.1", "w2": "10.86.0.2", "w1": "10.86.0.3"}


async def test_a_join_gives_up_after_repeated_conflicts(kit: Kit) -> None:
    token = await a_token(kit)

    async def commit(command: Command, *, key: str = "") -> object:
        raise Conflict("taken")

    kit.context.store.commit = commit  # type: ignore[method-assign, assignment]

    assert await refusal(kit, a_request(token)) == "Conflict: taken"


async def test_rejects_a_mistyped_token(kit: Kit) -> None:
    token = await a_token(kit)
    mistyped = token[:-1] + ("0" if token[-1] != "0" else "1")

    assert await refusal(kit, a_request(mistyped)) == (
        "InvalidInput: join token: is mistyped: the check digits do not match"
    )


async def test_rejects_an_expired_token(kit: Kit) -> None:
    token = await a_token(kit)
    kit.clock.advance(timedelta(hours=24))

    assert await refusal(kit, a_request(token)) == (
        f"Unauthenticated: join token {tokens.parse(token).id} expired at 2026-06-02 12:00 UTC; "
        "create a new one"
    )


async def test_rejects_a_revoked_token(kit: Kit) -> None:
    token = await a_token(kit)
    await TokensApi(kit.context).delete_join_token(
        warren_pb2.DeleteJoinTokenRequest(id=tokens.parse(token).id), ROOT
    )

    assert await refusal(kit, a_request(token)) == (
        "Unauthenticated: cluster warren does not know this join token: it was revoked or has "
        "expired"
    )


async def test_rejects_a_token_of_another_cluster(kit: Kit) -> None:
    token = tokens.new(NodeRole.WORKER, b"d" * 32, key=Secret("k"), call="c1").text()

    assert await refusal(kit, a_request(token)) == (
        "Unauthenticated: this join token does not belong to cluster warren"
    )


async def test_rejects_a_manager_with_a_workers_token(kit: Kit) -> None:
    token = await a_token(kit)

    assert await refusal(kit, a_request(token, "m2", spec=as_manager("m2"))) == (
        f"Unauthenticated: join token {tokens.parse(token).id} is for workers, but m2 is joining "
        "as a manager"
    )


async def test_rejects_a_token_made_to_look_like_a_managers(kit: Kit) -> None:
    worker = tokens.parse(await a_token(kit))
    forged = tokens.Token(role=NodeRole.MANAGER, ca_digest=worker.ca_digest, secret=worker.secret)

    assert await refusal(kit, a_request(forged.text(), "m2", spec=as_manager("m2"))) == (
        f"Unauthenticated: join token {worker.id} was altered: it was issued for a different role"
    )


async def test_rejects_a_name_that_another_host_has(kit: Kit) -> None:
    token = await a_token(kit)
    await join(kit, a_request(token))

    assert await refusal(kit, a_request(token, public_key="another")) == (
        "AlreadyExists: a node named w1 already exists with a different mesh key; remove it "
        "first (warren node rm w1), or give this host another name"
    )


async def test_a_worker_cannot_become_a_manager_by_joining_again(kit: Kit) -> None:
    token = await a_token(kit, NodeRole.MANAGER)
    await join(kit, a_request(token))

    assert await refusal(kit, a_request(token, spec=as_manager("w1"))) == (
        "AlreadyExists: w1 is already in the cluster as worker"
    )


@pytest.mark.parametrize(
    ("values", "sentence"),
    [
        ({"csr": "nonsense"}, "csr: is not a PEM-encoded certificate signing request"),
        ({"public_key": ""}, "public_key: must not be empty"),
        (
            {"public_key": "x"},
            "public_key: 'x' is not a WireGuard public key (32 bytes in base64, as printed by wg "
            "pubkey)",
        ),
        ({"endpoint": "w1"}, "endpoint: 'w1' is not an IPv4 address"),
        (
            {"endpoint": "192.0.2.9:99999"},
            "endpoint: '192.0.2.9:99999' is not an IPv4 address and a port, such as "
            "192.0.2.7:51820",
        ),
        (
            {"spec": convert.to_message(NodeSpec(name="w1", weight=-1))},
            "weight: -1 is not between 0 and 1000",
        ),
        (
            {"spec": convert.to_message(NodeSpec(name="w1", roles=()))},
            "roles: must include manager, worker, or both",
        ),
    ],
)
async def test_rejects_an_invalid_join_request(
    kit: Kit, values: dict[str, Any], sentence: str
) -> None:
    request = a_request(await a_token(kit), **values)

    assert await refusal(kit, request) == f"InvalidInput: {sentence}"


async def test_lists_tokens_without_their_text(kit: Kit) -> None:
    token = tokens.parse(await a_token(kit))

    answer = await TokensApi(kit.context).list_join_tokens(warren_pb2.ListJoinTokensRequest(), ROOT)

    assert [(each.id, each.token) for each in answer.tokens] == [(token.id, "")]
    assert token.secret_hash == kit.state.tokens[token.id].secret_hash


@pytest.mark.parametrize("seconds", [-5, 366 * 86400])
async def test_rejects_a_token_lifetime_out_of_range(kit: Kit, seconds: int) -> None:
    request = warren_pb2.CreateJoinTokenRequest(role=warren_pb2.NODE_ROLE_WORKER)
    request.expires_in.FromTimedelta(timedelta(seconds=seconds))

    with pytest.raises(InvalidInput, match="expires_in: must be greater than 0"):
        await TokensApi(kit.context).create_join_token(request, ROOT)


async def test_a_token_requires_a_role(kit: Kit) -> None:
    with pytest.raises(InvalidInput, match="role: must be manager or worker"):
        await TokensApi(kit.context).create_join_token(warren_pb2.CreateJoinTokenRequest(), ROOT)


async def test_a_node_renews_its_own_certificate(kit: Kit) -> None:
    caller = ApiCaller(name="m1", roles=frozenset({"worker"}))

    answer = await CertificatesApi(kit.context).renew_certificate(
        warren_pb2.RenewCertificateRequest(csr=CSR), caller
    )

    subject = certificates.subject_of(answer.certificate)
    assert (subject.name, subject.roles) == ("m1", ("manager", "worker"))
    assert certificates.renew_at(answer.certificate) > NOON + timedelta(days=59)


async def test_a_removed_node_renews_nothing(kit: Kit) -> None:
    caller = ApiCaller(name="gone", roles=frozenset({"worker"}))

    with pytest.raises(PermissionDenied, match="gone is not a node of cluster warren"):
        await CertificatesApi(kit.context).renew_certificate(
            warren_pb2.RenewCertificateRequest(csr=CSR), caller
        )


async def test_an_unreachable_manager_is_not_added_to_raft() -> None:
    lost = a_node("m2", roles=BOTH)
    lost = replace(lost, mesh=replace(lost.mesh, address="127.0.0.2"))
    async with a_kit(a_cluster_state(nodes=[M1, lost], raft_port=1)) as kit:
        caller = ApiCaller(name="m2", roles=frozenset({"manager"}))

        with pytest.raises(Unavailable) as refused:
            await MembershipApi(kit.context).add_member(
                warren_pb2.AddMemberRequest(node_id="m2"), caller
            )

        assert str(refused.value) == "m2 is not yet reachable at 127.0.0.2:1 in the mesh"
        assert kit.log.status().members == ("10.86.0.1:7445",)


@pytest.mark.parametrize(
    ("node_id", "caller", "sentence"),
    [
        ("m1", "m2", "node_id: must be the caller's own ID, m2"),
        ("gone", "gone", "gone is not a node of cluster warren"),
    ],
)
async def test_a_manager_can_request_membership_only_for_itself(
    kit: Kit, node_id: str, caller: str, sentence: str
) -> None:
    with pytest.raises(WarrenError) as refused:
        await MembershipApi(kit.context).add_member(
            warren_pb2.AddMemberRequest(node_id=node_id),
            ApiCaller(name=caller, roles=frozenset({"manager"})),
        )

    assert str(refused.value) == sentence


async def test_a_member_is_not_added_again(kit: Kit) -> None:
    answer = await MembershipApi(kit.context).add_member(
        warren_pb2.AddMemberRequest(node_id="m1"),
        ApiCaller(name="m1", roles=frozenset({"manager"})),
    )

    assert [manager.name for manager in answer.managers] == ["m1"]
