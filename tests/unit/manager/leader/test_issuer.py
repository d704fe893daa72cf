"""Tests that the leader places one certificate order per host, despite failures and leader
changes.
"""

import asyncio
import subprocess
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from warren.core.certificates import orders, pem, requirements, views
from warren.core.certificates.requirements import RoutesById
from warren.manager.leader import issuer
from warren.manager.leader.issuer import ACCOUNT_SECRET, LOCKED, CertificateIssuer
from warren.manager.workers.liveness import NodeLiveness
from warren.model.certificates import AcmeSettings, CertificateState, RenewalWindow
from warren.model.events import EventKind
from warren.model.routes import Route
from warren.state.cluster import ClusterState
from warren.state.commands import PutClusterSpec, RemoveSecret
from warren.store.encryption import SecretCipher
from warren.testing.builders import NOON, a_service, a_state
from warren.testing.fake_acme import FakeAcmeClient, a_chain

from tests.harness.certificate_files import a_bundle, a_leaf, a_pair
from tests.unit.manager.api.test_autolock import a_lock, lock, restarted, unlock
from tests.unit.manager.api.test_secrets import an_apply, apply
from tests.unit.manager.manager_kit import ABSENT_EDGE, M1, Kit, a_cluster_state, a_kit

SHOP = "certificate-shop-example"
ACME = AcmeSettings(email="ops@shop.example")


@dataclass
class Cluster:
    """A cluster with a fixed set of routes whose leader can change at every step."""

    kit: Kit
    authority: FakeAcmeClient
    routes: RoutesById

    def leader(self) -> CertificateIssuer:
        """Returns the issuer of a newly elected leader."""
        return CertificateIssuer(self.kit.context, NodeLiveness(), lambda *_: self.authority)

    async def look(self) -> tuple[str, ...]:
        """Commits the plan as the loop does, and returns the certificates that have a step due."""
        plan = orders.plan(self.kit.state, self.routes, self.kit.clock.now())
        for command in plan.commands:
            await self.kit.context.store.commit(command)
        return plan.due

    async def settle(self) -> None:
        """Runs each step on a new leader, until no step is due."""
        await self.look()
        while due := await self.look():
            for name in due:
                await self.leader().step(name)

    async def configure(self, acme: AcmeSettings) -> None:
        """Changes the ACME settings of the cluster."""
        cluster = self.kit.state.cluster
        assert cluster is not None
        put = PutClusterSpec(
            spec=replace(cluster.spec, acme=acme), expected_version=cluster.version
        )
        await self.kit.context.store.commit(put)

    async def remove_secret(self, name: str) -> None:
        """Does what `warren secret rm` does."""
        version = self.kit.state.secrets[name].version
        await self.kit.context.store.commit(RemoveSecret(name=name, expected_version=version))

    def open(self, name: str) -> list[bytes]:
        """Returns all versions of a secret, decrypted."""
        state = self.kit.state
        assert state.cluster is not None
        assert state.secret_keys is not None
        keys = self.kit.context.keyring.require_opened(state.cluster.id, state.secret_keys)
        sealer = SecretCipher(state.cluster.id, keys)
        return [sealer.open(name, each) for each in state.secrets[name].versions]


@asynccontextmanager
async def a_cluster(*routes: Route, acme: AcmeSettings = ACME) -> AsyncIterator[Cluster]:
    state = a_cluster_state(nodes=[M1, ABSENT_EDGE], acme=acme)
    async with a_kit(state) as kit:
        named = {f"web.routes[{place}]": route for place, route in enumerate(routes)}
        yield Cluster(kit=kit, authority=FakeAcmeClient(begin=NOON), routes=named)


async def test_there_is_one_order_even_if_each_step_has_a_new_leader() -> None:
    async with a_cluster(Route(host="shop.example"), Route(host="shop.example", path="/a")) as it:
        await it.settle()

        assert len(it.authority.orders) == 1
        assert it.kit.state.certificates[SHOP].state is CertificateState.ISSUED
        (value,) = it.open(SHOP)
        assert pem.validation_error(value, ("shop.example",)) == ""
        assert requirements.thumbprint(it.kit.state) == "thumbprint"
        assert views.route_problem(it.kit.state, it.routes["web.routes[0]"], NOON) == ""


async def test_a_leader_that_dies_before_recording_a_certificate_causes_no_reissue() -> None:
    async with a_cluster(Route(host="shop.example")) as it:
        await it.look()
        await it.leader().step(SHOP)
        ordered = it.kit.state.certificates[SHOP]
        assert ordered.order is not None

        # The leader dies after this.
        await it.leader()._complete_order(it.kit.state, ordered, ordered.order)
        await it.settle()

        assert len(it.authority.issued) == 1
        assert len(it.open(SHOP)) == 1
        assert it.kit.state.certificates[SHOP].state is CertificateState.ISSUED


async def test_a_renewal_is_a_new_version_and_names_the_replaced_certificate() -> None:
    async with a_cluster(Route(host="shop.example")) as it:
        await it.settle()
        facts = it.kit.state.certificates[SHOP].facts
        assert facts is not None

        it.authority.begin = it.kit.clock.advance(timedelta(days=60))
        await it.settle()

        assert it.authority.replaced == ["", facts.identifier]
        assert len(it.open(SHOP)) == 2
        assert it.kit.state.certificates[SHOP].number == 2


async def test_the_error_of_the_ca_is_reported_on_the_route() -> None:
    async with a_cluster(Route(host="shop.example")) as it:
        it.authority.refused["shop.example"] = "DNS problem: NXDOMAIN"
        await it.settle()

        (route,) = it.routes.values()
        reason = "the CA rejected the request: DNS problem: NXDOMAIN"
        assert views.route_problem(it.kit.state, route, NOON) == reason
        failed = it.kit.state.certificates[SHOP]
        assert (failed.state, failed.failures) == (CertificateState.FAILED, 1)

        it.authority.refused.clear()
        it.kit.clock.advance(timedelta(minutes=1))
        await it.settle()
        assert views.route_problem(it.kit.state, route, NOON) == ""


async def test_no_ca_is_contacted_without_an_account() -> None:
    async with a_cluster(Route(host="shop.example"), acme=AcmeSettings()) as it:
        await it.settle()

        assert it.authority.orders == {}
        assert ACCOUNT_SECRET not in it.kit.state.secrets
        (route,) = it.routes.values()
        reason = "no certificate: set the cluster's acme.email or the route's tls_secret"
        assert views.route_problem(it.kit.state, route, NOON) == reason


async def test_a_users_secret_of_that_name_is_left_alone() -> None:
    async with a_cluster(Route(host="shop.example")) as it:
        await apply(it.kit, an_apply(SHOP, b"mine"))

        await it.settle()

        assert it.open(SHOP) == [b"mine"]
        reason = (
            f"secret {SHOP} already exists and is not managed by ACME; remove it, or use tls_secret"
        )
        assert it.kit.state.certificates[SHOP].reason == reason


async def test_a_user_provided_certificate_is_validated() -> None:
    key = issuer.keys.new_key()
    chain = a_chain("shop.example", key, NOON, timedelta(days=20))
    async with a_cluster(Route(host="shop.example", tls_secret="own")) as it:
        await apply(it.kit, an_apply("own", f"{chain}{key}".encode()))
        await it.settle()
        (view,) = views.views(it.kit.state, it.routes, NOON)
        assert (view.hosts, view.expires_at) == (("shop.example",), NOON + timedelta(days=20))

        await apply(it.kit, an_apply("own", f"{chain}{issuer.keys.new_key()}".encode()))
        await it.settle()

        reason = "secret own holds a private key that does not match the certificate"
        assert views.route_problem(it.kit.state, it.routes["web.routes[0]"], NOON) == reason


async def problems_of_own(value: bytes, now: datetime) -> list[str]:
    """Returns what `route ls`, `certificate ls` and the events report of a served certificate."""
    route = Route(host="shop.example", tls_secret="own")
    async with a_cluster(route) as it:
        await apply(it.kit, an_apply("own", value))
        await it.settle()
        state = it.kit.state
    assert requirements.served_version(state, route) is not None
    (view,) = views.views(state, it.routes, now)
    events = views.events(None, state.certificates["own"], now)
    failures = [text for kind, text in events if kind is EventKind.CERTIFICATE_FAILED]
    return [views.route_problem(state, route, now), view.reason, *failures]


async def test_an_incomplete_chain_is_served_and_reported() -> None:
    root = a_pair("root")
    leaf = a_leaf(issuer=root)
    now = pem.read(a_bundle(leaf)).not_before

    problem = (
        "the chain does not include the issuer's certificate (CN=root), so only clients that "
        "already trust this issuer accept it: add the issuer's certificate to the secret"
    )
    event = f"certificate in secret own: {problem}"
    assert await problems_of_own(a_bundle(leaf), now) == [problem, problem, event]
    assert await problems_of_own(a_bundle(leaf, root), now) == ["", ""]


async def test_a_certificate_outside_its_validity_period_is_served_and_reported() -> None:
    value = a_bundle(a_leaf())
    facts = pem.read(value)

    early = f"the certificate is not valid before {facts.not_before:%Y-%m-%d %H:%M} UTC"
    late = f"the certificate expired at {facts.not_after:%Y-%m-%d %H:%M} UTC"
    for now, problem in ((facts.not_before - timedelta(days=1), early), (facts.not_after, late)):
        event = f"certificate in secret own: {problem}"
        assert await problems_of_own(value, now) == [problem, problem, event]


async def test_a_ca_whose_clock_is_seconds_ahead_is_not_reported_as_a_route_problem() -> None:
    route = Route(host="shop.example")
    async with a_cluster(route) as it:
        it.authority.begin = NOON + timedelta(seconds=5)
        await it.settle()

        assert views.route_problem(it.kit.state, route, NOON) == ""


async def test_a_locked_leader_renews_as_soon_as_it_is_unlocked(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    opened = a_lock()
    async with a_cluster(Route(host="shop.example")) as it:
        monkeypatch.setattr(requirements, "routes_of", lambda _: it.routes)
        await it.settle()
        await lock(it.kit, opened)
        it.authority.begin = it.kit.clock.advance(timedelta(days=60))

        async with restarted(it.kit) as kit:
            again = replace(it, kit=kit)
            running = asyncio.create_task(again.leader().run())
            while kit.state.certificates[SHOP].reason != LOCKED:
                await kit.wait_newer_state(kit.state.index)
            ordered_while_locked = len(it.authority.orders)
            await unlock(kit, opened)
            while kit.state.certificates[SHOP].number != 2:
                await kit.wait_newer_state(kit.state.index)
            running.cancel()

            assert ordered_while_locked == 1
            assert kit.state.certificates[SHOP].reason == ""
            assert len(again.open(SHOP)) == 2


async def test_a_changed_account_email_is_sent_to_the_ca_immediately() -> None:
    async with a_cluster(Route(host="shop.example")) as it:
        await it.settle()
        opened: asyncio.Queue[str] = asyncio.Queue()

        def open_authority(settings: AcmeSettings, *_: object) -> FakeAcmeClient:
            loop.call_soon_threadsafe(opened.put_nowait, settings.email)
            return it.authority

        loop, told = asyncio.get_running_loop(), []

        running = asyncio.create_task(
            CertificateIssuer(it.kit.context, NodeLiveness(), open_authority).run()
        )
        for email in ("ops@shop.example", "anna@shop.example"):
            await it.configure(AcmeSettings(email=email))
            told.append(await opened.get())
        running.cancel()

        assert told == ["ops@shop.example", "anna@shop.example"]


async def test_the_ca_can_set_the_renewal_time() -> None:
    async with a_cluster(Route(host="shop.example")) as it:
        await it.settle()
        window = RenewalWindow(start=NOON, end=NOON + timedelta(days=1))
        it.authority.window = window

        await it.leader().update_renewal_window(it.kit.state.certificates[SHOP])

        assert it.kit.state.certificates[SHOP].window == window


async def test_the_loop_takes_all_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    async with a_cluster() as it:
        routes = {f"web.routes[{n}]": Route(host=f"{n}.example") for n in range(12)}
        monkeypatch.setattr(requirements, "routes_of", lambda _: routes)

        running = asyncio.create_task(it.leader().run())
        while not _all_issued(it.kit.state, 12):
            await it.kit.wait_newer_state(it.kit.state.index)
        running.cancel()

        assert len(it.authority.orders) == 12


def _all_issued(state: ClusterState, number: int) -> bool:
    found = [each.state for each in state.certificates.values()]
    return found == [CertificateState.ISSUED] * number


EVENTS = st.lists(
    st.sampled_from(["step", "minute", "day", "refuse", "allow", "silent", "answers"]),
    max_size=40,
)


@settings(max_examples=25, deadline=None)
@given(EVENTS)
async def test_a_certificate_is_issued_after_any_sequence_of_events(events: list[str]) -> None:
    """A new leader runs each step."""
    async with a_cluster(Route(host="shop.example")) as it:
        for event in events:
            match event:
                case "step":
                    for name in await it.look():
                        await it.leader().step(name)
                case "minute":
                    it.kit.clock.advance(timedelta(minutes=1))
                case "day":
                    it.authority.begin = it.kit.clock.advance(timedelta(days=1))
                case "refuse" | "allow":
                    it.authority.refused = {"shop.example": "no"} if event == "refuse" else {}
                case "silent" | "answers":
                    it.authority.unavailable = event == "silent"
            served = requirements.served_version(it.kit.state, Route(host="shop.example"))
            assert (served is not None) == bool(it.authority.issued), (
                "an issued certificate must be kept"
            )
        it.authority.refused, it.authority.unavailable = {}, False
        it.authority.begin = it.kit.clock.advance(timedelta(days=1))
        await it.settle()

        assert it.kit.state.certificates[SHOP].state is CertificateState.ISSUED
        assert len(it.authority.issued) == len(it.kit.state.secrets[SHOP].versions)


def test_the_library_is_not_loaded_by_an_idle_manager() -> None:
    code = (
        "import sys, warren.manager.main; print('acme' in sys.modules, 'requests' in sys.modules)"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)

    assert done.stdout == "False False\n"


def test_only_services_with_routes_trigger_a_scan_of_all_routes() -> None:
    empty = a_state()
    plain = replace(empty, services={"web": a_service("web")})
    routed = replace(empty, services={"web": a_service("web", routes=(Route(host="a.example"),))})
    changes = ((empty, plain), (plain, routed), (routed, plain), (routed, empty))

    assert [issuer._affects_certificates(*each) for each in changes] == [False, True, True, True]
