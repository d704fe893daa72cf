"""Tests the fake DNS server and unbound with the same queries.

unbound runs in its own network namespace, as a child of the test instead of a systemd unit.
"""

import asyncio
import shutil
import signal
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from dataclasses import replace
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any

import pytest
from warren.core.traffic.dns import RecordCache
from warren.drivers.dns import unbound as driver
from warren.drivers.dns.protocols import Resolver, ResolverConfig
from warren.drivers.dns.unbound import Unbound
from warren.drivers.runtime import cri_requests
from warren.drivers.runtime.cri_requests import HostFacts
from warren.drivers.runtime.protocols import StartRequest
from warren.model.assignments import Endpoint, ServiceTraffic, SlotHolder
from warren.model.errors import DriverError
from warren.model.services import Port
from warren.state import maps
from warren.testing.builders import a_spec, a_task
from warren.testing.fake_resolver import FakeResolver

from tests.contract.support import namespaces
from tests.contract.support.dns_client import AAAA, SRV, A, Asker, DnsResponse

ADDRESS = "10.88.1.1"
CONFIG = ResolverConfig(domain="warren.internal", listen=(ADDRESS,), allow=("10.88.0.0/14",))
WEB = ServiceTraffic(
    name="web",
    vip="10.92.0.7",
    ports=(Port(name="http", target=8080),),
    endpoints=(
        Endpoint(address="10.88.1.2", task_id="web-1-a", node_id="n1", slot=1),
        Endpoint(address="10.88.2.3", task_id="web-2-b", node_id="n2", slot=2),
    ),
)
Ask = Callable[..., Awaitable[tuple[str, ...] | None]]


def given(
    config: ResolverConfig, services: Mapping[str, ServiceTraffic]
) -> tuple[ResolverConfig, Mapping[str, tuple[str, ...]]]:
    """Returns the arguments for `apply`."""
    return config, RecordCache().of(config.domain, services)


class UnboundProcess:
    """An unbound that the driver can restart."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.process: asyncio.subprocess.Process | None = None
        self.starts = 0

    async def restart(self) -> None:
        await self.kill()
        self.starts += 1
        self.process = await asyncio.create_subprocess_exec(
            "unbound", "-d", "-c", str(self.directory / "unbound.conf"),
            stderr=asyncio.subprocess.DEVNULL,
        )  # fmt: skip

    async def wait_answering(self) -> None:
        def once() -> bool:
            try:
                with Asker(ADDRESS, patience=0.2) as asker:
                    return asker.ask(CONFIG.domain).code == 0
            except OSError:
                return False

        async with asyncio.timeout(10):
            while not await asyncio.to_thread(once):  # noqa: ASYNC110 - nothing tells
                await asyncio.sleep(0.02)

    async def kill(self) -> None:
        if self.process is not None and self.process.returncode is None:
            self.process.send_signal(signal.SIGKILL)
            await self.process.wait()


@pytest.fixture
async def running(private_network: None, tmp_path: Path) -> AsyncIterator[UnboundProcess]:
    namespaces.require("unbound", "dig")
    namespaces.run(f"ip address replace {ADDRESS}/32 dev lo")
    namespaces.run(f"chmod 0755 {tmp_path}")
    found = UnboundProcess(tmp_path)
    yield found
    await found.kill()


@pytest.fixture
def unbound(running: UnboundProcess, tmp_path: Path) -> Unbound:
    return Unbound(tmp_path, restart=running.restart, resolv_conf=tmp_path / "resolv.conf")


@pytest.fixture(params=["fake", "real"])
def resolver(request: pytest.FixtureRequest) -> Resolver:
    if request.param == "fake":
        return FakeResolver()
    real: Unbound = request.getfixturevalue("unbound")
    return real


@pytest.fixture
def ask(resolver: Resolver) -> Ask:
    """Provides `ask(name, type)`, which returns sorted values, `()` for no data, or None for
    NXDOMAIN.
    """

    async def of_fake(name: str, kind: str = "A") -> tuple[str, ...] | None:
        assert isinstance(resolver, FakeResolver)
        return resolver.ask(name, kind)

    return of_fake if isinstance(resolver, FakeResolver) else dig


async def dig(name: str, kind: str = "A") -> tuple[str, ...] | None:
    process = await asyncio.create_subprocess_exec(
        "dig", f"@{ADDRESS}", "+tries=1", "+time=2", "+noall", "+answer", "+comments", name, kind,
        stdout=asyncio.subprocess.PIPE,
    )  # fmt: skip
    output = (await process.communicate())[0].decode()
    if "status: NXDOMAIN" in output:
        return None
    assert "status: NOERROR" in output, output
    lines = (line.split(maxsplit=4) for line in output.splitlines() if line[:1] not in (";", ""))
    return tuple(sorted(line[4] for line in lines if line[3] == kind))


async def test_a_service_is_found_by_its_name_tasks_and_ports(resolver: Resolver, ask: Ask) -> None:
    await resolver.apply(*given(CONFIG, {"web": WEB}))

    assert await ask("web.warren.internal") == ("10.92.0.7",)
    assert await ask("tasks.web.warren.internal") == ("10.88.1.2", "10.88.2.3")
    assert await ask("2.tasks.web.warren.internal") == ("10.88.2.3",)
    assert await ask("_http._tcp.web.warren.internal", "SRV") == ("0 0 8080 web.warren.internal.",)
    assert await ask("_http._tcp.tasks.web.warren.internal", "SRV") == (
        "0 0 8080 1.tasks.web.warren.internal.",
        "0 0 8080 2.tasks.web.warren.internal.",
    )


@pytest.mark.parametrize("kind", ["AAAA", "HTTPS", "MX"])
async def test_other_types_of_a_name_that_exists_are_empty_and_not_denied(
    resolver: Resolver, ask: Ask, kind: str
) -> None:
    await resolver.apply(*given(CONFIG, {"web": WEB}))

    assert await ask("web.warren.internal", kind) == ()


async def test_a_name_between_others_exists_and_an_unknown_one_does_not(
    resolver: Resolver, ask: Ask
) -> None:
    await resolver.apply(*given(CONFIG, {"web": WEB}))

    assert await ask("_tcp.web.warren.internal") == ()
    assert await ask("shop.warren.internal") is None


def a_stateful(name: str, *addresses: str) -> ServiceTraffic:
    """Returns a stateful service whose tasks have these addresses, and are not ready."""
    holders = (
        SlotHolder(slot=slot, task_id=f"{name}-{slot}", address=address, host_name=f"{name}.{slot}")
        for slot, address in enumerate(addresses, 1)
    )
    return ServiceTraffic(name=name, vip="10.92.0.9", holders=tuple(holders))


async def test_the_slots_of_a_stateful_service_are_found_before_they_are_ready(
    resolver: Resolver, ask: Ask
) -> None:
    await resolver.apply(*given(CONFIG, {"mq": a_stateful("mq", "10.88.1.2", "10.88.2.3", "")}))

    assert await ask("2.tasks.mq.warren.internal") == ("10.88.2.3",)
    assert await ask("mq.2.tasks.mq.warren.internal") == ("10.88.2.3",)
    assert await ask("peers.mq.warren.internal") == ("10.88.1.2", "10.88.2.3")
    assert await ask("3.2.88.10.in-addr.arpa", "PTR") == ("2.tasks.mq.warren.internal.",)
    assert await ask("tasks.mq.warren.internal") == ()
    assert await ask("3.tasks.mq.warren.internal") is None


@pytest.mark.parametrize("address", ["10.88.1.2", "100.64.1.2"])
async def test_a_reverse_name_follows_its_address_to_another_service(
    resolver: Resolver, ask: Ask, address: str
) -> None:
    """The second address is in a task network that this node's settings do not mention."""
    cache, reverse = RecordCache(), IPv4Address(address).reverse_pointer
    mq, db = a_stateful("mq", address), a_stateful("db", address)
    answers = []

    for services in ({}, {"mq": mq}, {"mq": mq, "db": db}, {"db": db}):
        await resolver.apply(CONFIG, cache.of(CONFIG.domain, {"web": WEB, **services}))
        answers += [await ask(reverse, "PTR")] if services else []

    names = ("1.tasks.db.warren.internal.", "1.tasks.mq.warren.internal.")
    assert answers == [names[1:], names, names[:1]]
    assert await ask("web.warren.internal") == ("10.92.0.7",)


async def test_a_new_agent_removes_a_reverse_name_that_its_predecessor_added(
    running: UnboundProcess, unbound: Unbound, tmp_path: Path
) -> None:
    await unbound.apply(*given(CONFIG, {"mq": a_stateful("mq", "10.88.1.2", "10.88.2.3")}))
    successor = Unbound(tmp_path, restart=running.restart, resolv_conf=tmp_path / "resolv.conf")

    await successor.apply(*given(CONFIG, {"mq": a_stateful("mq", "10.88.1.2")}))

    assert await dig("2.1.88.10.in-addr.arpa", "PTR") == ("1.tasks.mq.warren.internal.",)
    assert await dig("3.2.88.10.in-addr.arpa", "PTR") is None
    assert running.starts == 1


async def test_a_change_is_answered_at_once(resolver: Resolver, ask: Ask) -> None:
    await resolver.apply(*given(CONFIG, {"web": WEB}))
    fewer = replace(WEB, endpoints=WEB.endpoints[:1])

    await resolver.apply(
        *given(CONFIG, {"web": fewer, "api": replace(WEB, name="api", vip="10.92.0.8")})
    )

    assert await ask("tasks.web.warren.internal") == ("10.88.1.2",)
    assert await ask("api.warren.internal") == ("10.92.0.8",)


async def test_a_service_without_endpoints_keeps_its_names(resolver: Resolver, ask: Ask) -> None:
    await resolver.apply(*given(CONFIG, {"web": replace(WEB, endpoints=())}))

    assert await ask("web.warren.internal") == ("10.92.0.7",)
    assert await ask("tasks.web.warren.internal") == ()


async def test_changes_of_services_do_not_restart_unbound_and_other_settings_do(
    unbound: Unbound, running: UnboundProcess
) -> None:
    await unbound.apply(*given(CONFIG, {"web": WEB}))
    await unbound.apply(*given(CONFIG, {}))
    await unbound.apply(*given(CONFIG, {"web": WEB}))
    assert running.starts == 1

    await unbound.apply(*given(replace(CONFIG, domain="shop.example"), {"web": WEB}))

    assert running.starts == 2
    assert await dig("web.shop.example") == ("10.92.0.7",)


async def test_answers_stay_when_the_agent_is_gone_and_when_it_is_back(
    unbound: Unbound, running: UnboundProcess, tmp_path: Path
) -> None:
    await unbound.apply(*given(CONFIG, {"web": WEB}))
    await unbound.close()
    assert await dig("web.warren.internal") == ("10.92.0.7",)

    again = Unbound(tmp_path, restart=running.restart, resolv_conf=tmp_path / "resolv.conf")
    await again.apply(*given(CONFIG, {"web": WEB}))

    assert running.starts == 1


async def test_a_dead_unbound_is_restarted_with_its_records(
    unbound: Unbound, running: UnboundProcess
) -> None:
    await unbound.apply(*given(CONFIG, {"web": WEB}))
    await running.kill()

    await unbound.apply(*given(CONFIG, {"web": WEB}))

    assert await dig("web.warren.internal") == ("10.92.0.7",)


async def apply_during_a_stall(
    unbound: Unbound, running: UnboundProcess, web: ServiceTraffic, *, seconds: float
) -> None:
    """Freezes unbound while the driver waits for it, and advances the event loop's clock."""
    loop = asyncio.get_running_loop()
    running.process.send_signal(signal.SIGSTOP)
    applied = asyncio.create_task(unbound.apply(*given(CONFIG, {"web": web})))
    await asyncio.sleep(0)
    clock = loop.time
    loop.time = lambda: clock() + seconds
    loop.call_later(0, running.process.send_signal, signal.SIGCONT)
    await applied


@pytest.mark.parametrize("vip", [WEB.vip, "10.92.0.9"], ids=["check", "update"])
async def test_a_slow_unbound_is_not_restarted(
    unbound: Unbound, running: UnboundProcess, vip: str
) -> None:
    await unbound.apply(*given(CONFIG, {"web": WEB}))

    await apply_during_a_stall(unbound, running, replace(WEB, vip=vip), seconds=20)

    assert running.starts == 1
    assert await dig("web.warren.internal") == (vip,)


async def test_a_hung_unbound_is_reported_and_restarted(
    unbound: Unbound, running: UnboundProcess
) -> None:
    moved = replace(WEB, vip="10.92.0.9")
    await unbound.apply(*given(CONFIG, {"web": WEB}))

    with pytest.raises(DriverError, match="unbound did not respond within 30 s"):
        await apply_during_a_stall(unbound, running, moved, seconds=31)
    await unbound.apply(*given(CONFIG, {"web": moved}))

    assert running.starts == 2
    assert await dig("web.warren.internal") == ("10.92.0.9",)


async def test_an_invalid_record_is_reported_and_affects_no_other_service(
    unbound: Unbound, running: UnboundProcess
) -> None:
    api = replace(WEB, name="api", vip="10.92.0.8")
    await unbound.apply(*given(CONFIG, {"web": WEB, "api": api}))
    bad, moved = replace(WEB, vip="not an address"), replace(api, vip="10.92.0.9")

    for _ in range(2):
        with pytest.raises(DriverError, match=r"DNS records of service web: 'not an address'"):
            await unbound.apply(*given(CONFIG, {"web": bad, "api": moved}))

    assert await dig("web.warren.internal") == ("10.92.0.7",)
    assert await dig("api.warren.internal") == ("10.92.0.9",)
    assert running.starts == 1


async def test_an_invalid_name_does_not_prevent_unbound_from_starting(
    unbound: Unbound,
) -> None:
    unsaid = replace(WEB, name="we..b")

    with pytest.raises(
        DriverError, match=r"DNS records of service web: .* is not a valid DNS name"
    ):
        await unbound.apply(*given(CONFIG, {"web": unsaid, "api": replace(WEB, name="api")}))

    assert await dig("api.warren.internal") == ("10.92.0.7",)
    assert await dig("web.warren.internal") is None


@pytest.mark.parametrize(
    ("change", "sentence"),
    [
        (
            {"forwarders": ("dns.example", "192.0.2.1")},
            "cluster.dns_forwarders: 'dns.example' is not an IP address",
        ),
        (
            {"listen": (ADDRESS, "10.88.1.300")},
            "unbound rejected the new settings: "
            "fatal error: cannot parse interface specified as '10.88.1.300'",
        ),
    ],
)
async def test_settings_that_unbound_refuses_do_not_end_its_answers(
    unbound: Unbound, running: UnboundProcess, change: dict[str, Any], sentence: str
) -> None:
    await unbound.apply(*given(CONFIG, {"web": WEB}))

    with pytest.raises(DriverError) as refused:
        await unbound.apply(
            *given(replace(CONFIG, **change), {"web": replace(WEB, vip="10.92.0.9")})
        )

    assert str(refused.value) == sentence
    assert await dig("web.warren.internal") == ("10.92.0.9",)
    await running.restart()
    await running.wait_answering()
    assert await dig("web.warren.internal") == ("10.92.0.9",)


async def test_record_updates_survive_restarts_of_unbound_and_the_agent(
    unbound: Unbound, running: UnboundProcess, tmp_path: Path
) -> None:
    """Checks that the agent does not restart unbound after unbound has restarted on its own."""
    moved = {"web": replace(WEB, vip="10.92.0.9"), "api": replace(WEB, name="api")}
    await unbound.apply(*given(CONFIG, {"web": WEB}))
    await unbound.apply(*given(CONFIG, moved))
    await running.restart()
    again = Unbound(tmp_path, restart=running.restart, resolv_conf=tmp_path / "resolv.conf")
    await running.wait_answering()
    found = await dig("web.warren.internal"), await dig("api.warren.internal")

    await again.apply(*given(CONFIG, {"web": WEB}))

    assert found == (("10.92.0.9",), ("10.92.0.7",))
    assert await dig("web.warren.internal") == ("10.92.0.7",)
    assert await dig("api.warren.internal") is None
    assert running.starts == 2


async def test_an_agent_crash_during_an_update_leaves_no_wrong_records(
    unbound: Unbound, running: UnboundProcess, tmp_path: Path
) -> None:
    await unbound.apply(*given(CONFIG, {"web": WEB}))
    shutil.copytree(tmp_path, tmp_path / "before", ignore=shutil.ignore_patterns("control.sock"))
    await unbound.apply(*given(CONFIG, {"web": replace(WEB, vip="10.92.0.9")}))
    shutil.copytree(tmp_path / "before", tmp_path, dirs_exist_ok=True)
    (tmp_path / "changing").touch()

    again = Unbound(tmp_path, restart=running.restart, resolv_conf=tmp_path / "resolv.conf")
    await again.apply(*given(CONFIG, {"web": WEB}))

    assert await dig("web.warren.internal") == ("10.92.0.7",)
    assert not (tmp_path / "changing").exists()


async def test_unbound_is_restarted_when_changes_have_cost_it_too_much_memory(
    unbound: Unbound, running: UnboundProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    await unbound.apply(*given(CONFIG, {"web": WEB}))
    await unbound.apply(*given(CONFIG, {"web": WEB}))
    before = running.starts

    monkeypatch.setattr(driver, "MEMORY_GROWTH_BYTES_MAX", -1 << 40)
    await unbound.apply(*given(CONFIG, {"web": WEB}))

    assert (before, running.starts) == (1, 2)
    assert await dig("web.warren.internal") == ("10.92.0.7",)


async def test_other_names_are_forwarded_to_the_hosts_dns_servers(
    running: UnboundProcess, tmp_path: Path
) -> None:
    """Uses another unbound on 127.0.0.5 as the host's DNS server."""
    outside_dir = tmp_path / "outside"
    outside_dir.mkdir()
    outside_running = UnboundProcess(outside_dir)
    outside = Unbound(outside_dir, restart=outside_running.restart, resolv_conf=tmp_path / "none")
    (tmp_path / "resolv.conf").write_text(f"nameserver {ADDRESS}\nnameserver 127.0.0.5\n")
    inside = Unbound(tmp_path, restart=running.restart, resolv_conf=tmp_path / "resolv.conf")
    try:
        await outside.apply(
            *given(
                ResolverConfig(domain="example.org", listen=("127.0.0.5",), allow=()), {"web": WEB}
            )
        )
        await inside.apply(*given(CONFIG, {"web": WEB}))

        assert await dig("web.example.org") == ("10.92.0.7",)
        assert await dig("web.warren.internal") == ("10.92.0.7",)
    finally:
        await outside_running.kill()


def of_stacks() -> Mapping[str, ServiceTraffic]:
    """Returns two stacks with a `db` each, and a service outside any stack."""
    return {
        "shop-db": replace(WEB, name="shop-db", stack="shop", aliases=("my_db", "db.local")),
        "blog-db": replace(WEB, name="blog-db", stack="blog", vip="10.92.0.8"),
        "db": replace(WEB, name="db", vip="10.92.0.9"),
    }


async def test_each_stack_has_names_of_its_own(resolver: Resolver, ask: Ask) -> None:
    services = of_stacks()
    await resolver.apply(*given(CONFIG, services))

    found = {name: await ask(f"{name}.warren.internal") for name in ("db._shop", "db._blog", "db")}
    await resolver.apply(*given(CONFIG, {**services, "shop-db": replace(WEB, name="shop-db")}))
    left = {name: await ask(f"{name}.warren.internal") for name in ("db._shop", "db._blog", "db")}

    assert found == {"db._shop": ("10.92.0.7",), "db._blog": ("10.92.0.8",), "db": ("10.92.0.9",)}
    assert left == {**found, "db._shop": None}


async def test_tasks_of_a_stack_find_its_services_by_all_their_names_and_others_too(
    unbound: Unbound, tmp_path: Path
) -> None:
    """Resolves the names through glibc with the resolv.conf that such a task gets."""
    await unbound.apply(*given(CONFIG, of_stacks()))
    order = StartRequest(
        task=a_task(spec=a_spec("shop-web", stack="shop")),
        attempt=0,
        node_name="w1",
        log_path=tmp_path / "log",
        dns_servers=(ADDRESS,),
        dns_domain=CONFIG.domain,
    )
    host = HostFacts(cluster_id="c", cgroup_parent="", unified={}, seccomp=True)
    config = cri_requests.sandbox(order, host, attempt=0).dns_config
    (tmp_path / "task.conf").write_text(
        f"search {' '.join(config.searches)}\nnameserver {config.servers[0]}\n"
        f"options {' '.join(config.options)}\n"
    )

    (tmp_path / "find").write_text(
        f"mount --bind {tmp_path}/task.conf /etc/resolv.conf && getent ahostsv4 $1"
    )

    def address_of(name: str) -> str:
        return namespaces.run(f"unshare --mount sh {tmp_path}/find {name}").split()[0]

    names = ("db", "my_db", "db.local", "shop-db", "blog-db", "db.warren.internal", "tasks.db")
    found = {name: await asyncio.to_thread(address_of, name) for name in names}

    assert found.pop("tasks.db") in ("10.88.1.2", "10.88.2.3")
    assert found == {
        "db": "10.92.0.7",
        "my_db": "10.92.0.7",
        "db.local": "10.92.0.7",
        "shop-db": "10.92.0.7",
        "blog-db": "10.92.0.8",
        "db.warren.internal": "10.92.0.9",
    }


PRIVATE = {
    "7.1.168.192.in-addr.arpa": "PTR",
    "7.1.10.10.in-addr.arpa": "PTR",
    "7.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.d.f.ip6.arpa": "PTR",
    "printer.home.arpa": "TXT",
    "shop.test": "TXT",
    "test": "TXT",
    "default.service.arpa": "TXT",
}
"""The names that only a site's own DNS servers know, and that unbound answers itself by default."""
LOCAL = ("shop.onion", "shop.invalid", "_dns.resolver.arpa", "7.1.88.10.in-addr.arpa")
"""The names that must never be forwarded: special-use names and reverse names of tasks."""


@pytest.fixture
async def site(running: UnboundProcess, tmp_path: Path) -> AsyncIterator[None]:
    """Runs the host's DNS server on 127.0.0.5. It answers every query."""
    directory = tmp_path / "site"
    directory.mkdir()
    data = "".join(
        f"""  local-data: '{name}. {kind} {"known.example." if kind == "PTR" else "known"}'\n"""
        for name, kind in (*PRIVATE.items(), *((name, "TXT") for name in LOCAL))
    )
    (directory / "unbound.conf").write_text(
        f"""server:
  interface: 127.0.0.5
  use-syslog: no
  do-daemonize: no
  chroot: ""
  username: ""
  pidfile: ""
{data}"""
    )
    found = UnboundProcess(directory)
    await found.restart()
    (tmp_path / "resolv.conf").write_text("nameserver 127.0.0.5\nnameserver fe80::1%lo\n")
    yield
    await found.kill()


async def test_private_names_are_forwarded_to_the_sites_dns_servers(
    unbound: Unbound, site: None
) -> None:
    await unbound.apply(*given(CONFIG, {"web": WEB}))

    found = {name: await dig(name, kind) for name, kind in PRIVATE.items()}
    kept = {name: await dig(name, "TXT") for name in LOCAL}

    assert found == {
        name: ("known.example.",) if kind == "PTR" else ('"known"',)
        for name, kind in PRIVATE.items()
    }
    assert kept == dict.fromkeys(LOCAL)
    assert await dig("localhost") == ("127.0.0.1",)


def tasks_in(subnet: int, slots: int) -> tuple[Endpoint, ...]:
    """Returns one endpoint per slot, all in one subnet."""
    return tuple(
        Endpoint(address=f"10.88.{subnet}.{slot}", task_id=f"t{slot}", node_id="n", slot=slot)
        for slot in range(1, slots + 1)
    )


class QueryLoop:
    """Queries repeatedly in a thread, and records the distinct responses to each query."""

    def __init__(self, *questions: tuple[str, int]) -> None:
        self.questions = questions
        self.answers: dict[tuple[str, int], set[DnsResponse]] = {each: set() for each in questions}
        self.rounds = 0
        self._over = threading.Event()

    def run(self) -> None:
        with Asker(ADDRESS) as asker:
            while not self._over.is_set():
                for name, kind in self.questions:
                    self.answers[name, kind].add(asker.ask(f"{name}.{CONFIG.domain}", kind))
                self.rounds += 1

    def stop(self) -> None:
        self._over.set()


async def watch_changes(
    unbound: Unbound, watched: QueryLoop, changes: Iterable[Mapping[str, ServiceTraffic]]
) -> None:
    names = RecordCache()
    watching = asyncio.create_task(asyncio.to_thread(watched.run))
    try:
        for services in changes:
            await unbound.apply(CONFIG, names.of(CONFIG.domain, services))
            whole = watched.rounds + 2  # The next round has already begun.
            async with asyncio.timeout(10):
                while watched.rounds < whole:  # noqa: ASYNC110 - a thread counts
                    await asyncio.sleep(0.0002)
    finally:
        watched.stop()
        await watching


async def test_answers_stay_complete_while_one_name_in_a_thousand_changes(
    unbound: Unbound, running: UnboundProcess
) -> None:
    def services(subnet: int) -> Mapping[str, ServiceTraffic]:
        web = replace(WEB, vip=f"10.92.{subnet}.7", endpoints=tasks_in(subnet, 8))
        return maps.put(others, "web", web)

    others = maps.bucketed_if_large(
        {f"s{n}": replace(WEB, name=f"s{n}", vip=f"10.93.{n // 250}.{n % 250}") for n in range(999)}
    )
    await unbound.apply(*given(CONFIG, services(1)))
    watched = QueryLoop(
        ("web", A), ("web", AAAA), ("tasks.web", A), ("tasks.web", AAAA), ("3.tasks.web", A),
        ("_tcp.web", A), ("_http._tcp.web", SRV), ("_http._tcp.tasks.web", SRV),
        ("s7", A), ("tasks.s8", A), ("s9", AAAA), ("unknown", A),
    )  # fmt: skip

    await watch_changes(unbound, watched, (services(2 + number % 200) for number in range(200)))

    nothing, subnets = DnsResponse(code=0, count=0), range(1, 202)
    possible = {
        ("web", A): {DnsResponse(code=0, count=1, addresses=(f"10.92.{n}.7",)) for n in subnets},
        ("web", AAAA): {nothing},
        ("tasks.web", A): {
            DnsResponse(code=0, count=8, addresses=tuple(f"10.88.{n}.{i}" for i in range(1, 9)))
            for n in subnets
        },
        ("tasks.web", AAAA): {nothing},
        ("3.tasks.web", A): {
            DnsResponse(code=0, count=1, addresses=(f"10.88.{n}.3",)) for n in subnets
        },
        ("_tcp.web", A): {nothing},
        ("_http._tcp.web", SRV): {DnsResponse(code=0, count=1)},
        ("_http._tcp.tasks.web", SRV): {DnsResponse(code=0, count=8)},
        ("s7", A): {DnsResponse(code=0, count=1, addresses=("10.93.0.7",))},
        ("tasks.s8", A): {DnsResponse(code=0, count=2, addresses=("10.88.1.2", "10.88.2.3"))},
        ("s9", AAAA): {nothing},
        ("unknown", A): {DnsResponse(code=3, count=0)},
    }
    impossible = {each: found - possible[each] for each, found in watched.answers.items()}
    assert impossible == {each: set() for each in possible}
    assert len(watched.answers["web", A]) > 100
    assert running.starts == 1


async def test_endpoints_and_ports_that_come_and_go_leave_no_name_unanswered(
    unbound: Unbound,
) -> None:
    shapes = (
        WEB,
        replace(WEB, endpoints=()),
        replace(WEB, vip="", endpoints=tasks_in(3, 5)),
        replace(WEB, ports=()),
        replace(WEB, ports=(Port(name="http", target=81), Port(name="admin", target=82))),
    )
    await unbound.apply(*given(CONFIG, {"web": WEB}))
    watched = QueryLoop(("web", A), ("tasks.web", A), ("tasks.web", AAAA), ("web", SRV))

    await watch_changes(unbound, watched, ({"web": shapes[n % len(shapes)]} for n in range(100)))

    codes = {each: {answer.code for answer in found} for each, found in watched.answers.items()}
    assert codes == {each: {0} for each in watched.questions}


async def test_thousands_of_services_change_at_once_and_no_answer_is_missing(
    unbound: Unbound,
) -> None:
    def services(subnet: int) -> Mapping[str, ServiceTraffic]:
        return {
            f"s{n}": replace(WEB, name=f"s{n}", endpoints=tasks_in(subnet, 2)) for n in range(2000)
        }

    await unbound.apply(*given(CONFIG, services(1)))
    watched = QueryLoop(("tasks.s7", A), ("tasks.s1999", A))

    await watch_changes(unbound, watched, (services(2), services(3)))

    possible = {
        DnsResponse(code=0, count=2, addresses=(f"10.88.{n}.1", f"10.88.{n}.2")) for n in (1, 2, 3)
    }
    assert watched.answers == dict.fromkeys(watched.questions, possible)
