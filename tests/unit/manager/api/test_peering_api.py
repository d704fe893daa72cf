"""Tests the life of a peering between two in-memory clusters, through their APIs."""

import json
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest import mock

import grpc
import pytest
from warren.api import channels, methods, status, warren_pb2, warren_pb2_grpc
from warren.bootstrap import invitations
from warren.client import Client, connect
from warren.client.readiness import peering_waits
from warren.manager import authorization
from warren.manager.authorization import ApiCaller
from warren.manager.federation import redemption
from warren.model import declarations
from warren.model.errors import (
    FailedPrecondition,
    InvalidInput,
    NotFound,
    PermissionDenied,
    Unsupported,
    WaitFailed,
    WarrenError,
)
from warren.model.imports import ImportSpec
from warren.model.peerings import DialerCredential, PeeringState
from warren.model.secrets import ConfigSpec
from warren.pki import certificates

from tests.harness.in_memory.fixtures import config_dir, start_manager
from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.in_memory.peering import (
    LOOPBACK,
    Pair,
    add_border_nodes,
    configure,
    remove_former_peer,
    unpeered,
)

__all__ = ["config_dir", "start_manager", "unpeered"]

Connect = Callable[[InMemoryManager], Client]
OTHER_CA = certificates.create_ca("south-id", "south", datetime.now(UTC))


@dataclass
class Clusters:
    west: Client
    east: Client
    acceptor: InMemoryManager
    dialer: InMemoryManager

    def invite(self, name: str = "east") -> str:
        return self.west.invite_peer(name, manager_addresses=LOOPBACK).token

    def peer(self) -> str:
        """Peers the clusters, and returns the token."""
        self.east.accept_peering("west", token := self.invite())
        peering_waits.wait_linked(self.east, "west", timeout=20)
        peering_waits.wait_linked(self.west, "east", timeout=20)
        return token


@pytest.fixture
def client_of(tmp_path: Path) -> Iterator[Connect]:
    with ExitStack() as stack:
        yield lambda manager: stack.enter_context(
            connect(endpoints=[manager.listen_unix(tmp_path / manager.authority.cluster_id)])
        )


@pytest.fixture
def both(unpeered: Pair, client_of: Connect) -> Clusters:
    return Clusters(*map(client_of, unpeered), *unpeered)


def renew(credential: DialerCredential) -> str:
    """Returns the certificate that the dialer's renewal gets."""
    pems = credential.ca_certificates, credential.key, credential.certificate
    tls = grpc.ssl_channel_credentials(*(pem.encode() for pem in pems))
    request = warren_pb2.RenewAccessRequest(csr=certificates.signing_request(credential.key, "x"))
    with channels.for_joiner(credential.managers[0], tls) as channel:
        try:
            return warren_pb2_grpc.ControlStub(channel).RenewAccess(request).certificate
        except grpc.RpcError as error:
            raise status.error_from_rpc(error) from None


def audited(manager: InMemoryManager) -> list[tuple[str, str]]:
    text = "".join(path.read_text() for path in sorted(manager.config.audit_dir.glob("*.jsonl")))
    entries = [json.loads(line) for line in text.splitlines()]
    return [(e["by"], f"{c['did']} {c['object']}") for e in entries for c in e["changes"]]


def test_two_clusters_with_the_same_name_are_peered_once(both: Clusters) -> None:
    token = both.peer()

    again = both.east.accept_peering("west", token + "\r\n")

    west, east = both.west.get_peering("east"), both.east.get_peering("west")
    assert (west.cluster_id, east.cluster_id, again.changed) == ("east-id", "west-id", False)
    assert (west.access_id, west.invitation_expires_at) == (east.access_id, None)
    assert (both.west.list_accesses(), both.west.list_join_tokens()) == ((), ())
    assert "PRIVATE KEY" not in repr((west, east, again))


def test_every_step_is_audited(both: Clusters) -> None:
    both.peer()

    both.west.pause_peering("east")
    both.west.resume_peering("east")
    both.west.delete_peering("east")

    both.acceptor.wait_until(lambda _: True)
    assert audited(both.acceptor) == [
        ("root", "invited peering east"),
        ("peer east", "redeemed peering east"),
        ("root", "paused peering east"),
        ("root", "resumed peering east"),
        ("root", "removed peering east"),
    ]
    assert audited(both.dialer) == [("root", "accepted peering west")]


def test_dry_runs_change_nothing_and_their_token_is_worthless(both: Clusters) -> None:
    invited = both.west.invite_peer("east", dry_run=True)
    accepted = both.east.accept_peering("west", invited.token, dry_run=True)

    assert (invited.after.state, accepted.after.cluster_id) == (PeeringState.PENDING, "west-id")
    assert (both.west.list_peerings(), both.east.list_peerings()) == ((), ())
    with pytest.raises(InvalidInput, match="is from a dry run"):
        both.east.accept_peering("west", invited.token)


def test_an_interrupted_accept_can_be_repeated_by_the_same_cluster_only(
    both: Clusters, start_manager: Callable[..., InMemoryManager], client_of: Connect
) -> None:
    token, south = both.invite(), start_manager("south-id")
    add_border_nodes(south, "m2")
    lost = FailedPrecondition("the response was lost")
    with mock.patch.object(redemption, "_credential", side_effect=lost), pytest.raises(WarrenError):
        both.east.accept_peering("west", token)

    with pytest.raises(FailedPrecondition, match="it has already been used"):
        client_of(south).accept_peering("west", token)
    assert both.east.accept_peering("west", token).changed
    peering_waits.wait_linked(both.east, "west", timeout=20)


def test_a_replaced_or_expired_invitation_is_refused(both: Clusters) -> None:
    replaced, token, past = both.invite(), both.invite(), datetime(2020, 1, 2, 3, 4, tzinfo=UTC)
    stored = both.acceptor.state.peerings["east"]
    stored = replace(stored, invitation=replace(stored.invitation, expires_at=past))
    both.acceptor.state = replace(both.acceptor.state, peerings={"east": stored})

    with pytest.raises(FailedPrecondition, match="refused the invitation: it was replaced"):
        both.east.accept_peering("west", replaced)
    with pytest.raises(FailedPrecondition, match="refused the invitation: it has expired"):
        both.east.accept_peering("west", token)
    with pytest.raises(InvalidInput, match="expired at 2020-01-02 03:04 UTC"):
        both.east.accept_peering("west", replace(invitations.parse(token), expires_at=past).text())
    assert "the invitation has expired" in both.west.get_peering("east").problems[0]
    assert both.east.list_peerings() == ()


def test_a_peering_keeps_its_cluster_its_name_and_its_role(
    both: Clusters, start_manager: Callable[..., InMemoryManager], client_of: Connect
) -> None:
    both.peer()
    add_border_nodes(manager := start_manager("south-id"), "m2")
    south = client_of(manager)

    with pytest.raises(FailedPrecondition, match="the invitation is from this cluster"):
        both.west.accept_peering("me", both.invite())
    with pytest.raises(FailedPrecondition, match="already peered under the name west"):
        both.east.accept_peering("other", both.invite())
    with pytest.raises(FailedPrecondition, match="already peered under the name east"):
        both.east.accept_peering("west", both.invite("other"))
    with pytest.raises(FailedPrecondition, match="is with the cluster east-id, not with south-id"):
        south.accept_peering("west", both.invite())
    with pytest.raises(FailedPrecondition, match="is with the cluster west-id, not with south-id"):
        both.east.accept_peering("west", south.invite_peer("east").token)
    with pytest.raises(FailedPrecondition, match="this cluster is the dialer of peering west"):
        both.east.invite_peer("west")
    assert both.east.get_peering("west").state is PeeringState.CONNECTED


def test_clusters_that_could_have_no_link_are_refused(
    both: Clusters, start_manager: Callable[..., InMemoryManager], client_of: Connect
) -> None:
    bare, token = client_of(start_manager("south-id")), both.invite()
    configure(both.dialer, link_network="10.200.0.0/16")

    with pytest.raises(FailedPrecondition, match="warren_node_border"):
        bare.invite_peer("east")
    with pytest.raises(FailedPrecondition, match="warren_node_border"):
        bare.accept_peering("west", token)
    with pytest.raises(FailedPrecondition, match="no free /24 block in common"):
        both.east.accept_peering("west", token)
    assert both.west.get_peering("east").state is PeeringState.PENDING


def test_an_acceptor_that_cannot_be_used_is_named(both: Clusters) -> None:
    unreachable, old = both.west.invite_peer("one").token, both.invite()
    other_ca = replace(invitations.parse(old), ca_digest=bytes(32)).text()

    with pytest.raises(FailedPrecondition, match=r"any manager of west \(.*: connection refused"):
        both.east.accept_peering("west", unreachable)
    with pytest.raises(FailedPrecondition, match="it belongs to another cluster"):
        both.east.accept_peering("west", other_ca)
    with (
        mock.patch.object(redemption, "_call", side_effect=Unsupported("no such method")),
        pytest.raises(FailedPrecondition, match="it runs a release without peering"),
    ):
        both.east.accept_peering("west", old)


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"certificate": "text"}, "an invalid certificate"),
        ({"ca_certificates": ""}, "a certificate of another cluster"),
        ({"ca_certificates": OTHER_CA.certificate}, "a certificate of another cluster"),
        ({"managers": []}, "invalid addresses"),
        ({"managers": ["unix:/run/warren/api.sock"]}, "invalid addresses"),
    ],
)
def test_an_invalid_response_of_the_acceptor_creates_no_peering(both, changes, problem):
    async def altered(*arguments, call=redemption._call):
        fields = {field.name: value for field, value in (await call(*arguments)).ListFields()}
        return warren_pb2.RedeemInvitationResponse(**fields | changes)

    with (
        mock.patch.object(redemption, "_call", altered),
        pytest.raises(FailedPrecondition, match=f"west sent {problem}"),
    ):
        both.east.accept_peering("west", both.invite())

    assert both.east.list_peerings() == ()


def test_peering_waits_for_the_upgrade_of_all_managers(both: Clusters) -> None:
    token = both.invite()
    both.dialer.engines.current.known_version = 5

    with pytest.raises(FailedPrecondition, match=r"run upgrade\.yml"):
        both.east.accept_peering("west", token)
    with pytest.raises(FailedPrecondition, match=r"run upgrade\.yml"):
        both.east.invite_peer("south", dry_run=True)


def test_removal_revokes_the_credential_and_a_new_invitation_repairs_it(both: Clusters) -> None:
    both.peer()
    old = both.dialer.state.peerings["west"].credential
    assert certificates.subject_of(renew(old)) == certificates.subject_of(old.certificate)

    both.west.delete_peering("east")
    both.dialer.wait_until(lambda state: "refused" in state.peerings["west"].problem)
    both.peer()

    assert both.east.get_peering("west").problems == ()
    with pytest.raises(PermissionDenied, match="revoked"):
        renew(old)


def test_a_peering_that_the_dialer_removed_is_repaired(both: Clusters) -> None:
    both.peer()

    removed = [both.east.delete_peering("west").changed for _ in range(2)]
    both.peer()

    assert removed == [True, False]


ROUTE = {"host": "shop.example"}
WEB = {"image": "web:1", "ports": [{"target": 80}]}


def declare(client: Client, **sections: list[dict[str, object]]) -> None:
    client.apply_declaration(declarations.parse(sections, str.encode))


@pytest.fixture
def south(start_manager: Callable[..., InMemoryManager], client_of: Connect) -> Client:
    add_border_nodes(manager := start_manager("south-id"), "m2")
    return client_of(manager)


@pytest.mark.parametrize(
    "sections",
    [
        {"services": [{"name": "a", **WEB, "export_to": ["east"]}]},
        {"secrets": [{"name": "a", "value": "x", "export_to": ["east"]}]},
        {"configs": [{"name": "a", "content": "x", "export_to": ["east"]}]},
        {"services": [{"name": "a", **WEB, "routes": [ROUTE | {"tls_export_to": ["east"]}]}]},
        {"routes": [{"name": "a", **ROUTE, "redirect": "https://a.example", "tls_from": "east"}]},
    ],
)
def test_another_cluster_does_not_get_the_name_of_a_removed_peer_that_is_still_used(
    both: Clusters, south: Client, sections: dict[str, list[dict[str, object]]]
) -> None:
    declare(both.west, **sections)
    both.east.accept_peering("west", both.invite())
    both.west.delete_peering("east")
    both.invite()
    both.west.delete_peering("east")

    with pytest.raises(FailedPrecondition, match="warren peering forget east"):
        south.accept_peering("west", both.invite())

    assert both.east.accept_peering("west", both.invite()).changed


def test_a_name_is_free_once_it_is_forgotten_or_unused(both: Clusters) -> None:
    remove_former_peer(both.dialer, "west")
    remove_former_peer(both.acceptor, "east")
    declare(both.east, secrets=[{"name": "a", "value": "x", "export_to": ["west"]}])
    token = both.invite()

    for dry_run in True, False:
        with pytest.raises(FailedPrecondition, match="belonged to another cluster"):
            both.east.accept_peering("west", token, dry_run=dry_run)
    forgotten = [both.east.forget_peer("west", dry_run=dry).changed for dry in (True, False, False)]
    both.east.accept_peering("west", token)

    assert forgotten == [True, True, False]
    assert "forgot peering west" in [what for _, what in audited(both.dialer)]
    declare(both.west, secrets=[{"name": "a", "value": "x", "export_to": ["east"]}])
    assert both.east.accept_peering("west", both.invite()).changed


def test_a_peering_is_removed_while_a_manager_cannot_remember_it(both: Clusters) -> None:
    both.east.accept_peering("west", both.invite())
    both.acceptor.downgrade_managers(6)

    assert both.west.delete_peering("east").changed


def test_a_peering_in_use_is_not_removed(both: Clusters) -> None:
    both.peer()
    both.east.apply_import(ImportSpec(name="web", from_=("west",)), ["from_"])
    both.east.apply_config(ConfigSpec(name="rules", from_="west"), ["from_"])

    for dry_run in True, False:
        with pytest.raises(FailedPrecondition, match="in use by config rules, import web"):
            both.east.delete_peering("west", dry_run=dry_run)


def test_a_paused_peering_is_not_waited_for(both: Clusters) -> None:
    both.peer()

    changes = [both.east.pause_peering("west", dry_run=dry).changed for dry in (True, False, False)]

    assert changes == [True, True, False]
    with pytest.raises(WaitFailed, match="is paused"):
        peering_waits.wait_linked(both.east, "west", timeout=20)
    with pytest.raises(NotFound):
        both.east.pause_peering("south")


@pytest.mark.parametrize(
    ("arguments", "path"),
    [
        ({"name": "East"}, "name"),
        ({"name": ""}, "name"),
        ({"name": "east", "expires_in": timedelta(days=31)}, "expires_in"),
        ({"name": "east", "manager_addresses": ["example"]}, "manager_addresses[0]"),
    ],
)
def test_an_invalid_invitation_names_its_field(both: Clusters, arguments: dict, path: str) -> None:
    with pytest.raises(InvalidInput) as raised:
        both.west.invite_peer(**arguments)

    assert raised.value.path == path


def test_a_peer_may_call_three_methods() -> None:
    allowed, peer = set(), ApiCaller(name="east", roles=frozenset({methods.PEER}), access="a")
    for method in methods.METHODS:
        if method.callers:
            try:
                authorization.require(peer, method)
            except PermissionDenied:
                continue
            allowed.add(method.name)

    assert allowed == {"Exchange", "GetLeader", "RenewAccess"}
