"""Runs BIND, PowerDNS and a caching resolver on loopback addresses of the current namespace.

| Zone | Served by | Purpose |
|---|---|---|
| corp.example | BIND | Has a delegation, CNAME records and DNS wildcards |
| lab.corp.example, api.example | PowerDNS | Updated through its HTTP API |
| locked.example | BIND | The key may update only the challenge of `wiki` |
| slow.example | BIND, a secondary, and a server that is down | The secondary is not notified |
| split.example | BIND, and PowerDNS as the internal view | |
"""

import sqlite3
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any

import dns.exception
import dns.message
import dns.opcode
import dns.query

from tests.contract.support import namespaces
from tests.harness.waiting import wait_until

RESOLVER, INTERNAL_RESOLVER, BIND, SECONDARY, POWERDNS, DOWN = (
    f"127.0.53.{n}" for n in range(1, 7)
)
TSIG_SECRET = "c2VjcmV0LW9mLXRoZS10ZXN0cy1mb3ItcmZjLTIxMzY="
TOKEN = "token/of+the-tests"
DELEGATED_CHALLENGE = "_acme-challenge.db.corp.example"
_SCHEMA = Path("/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql")
_CORP = f"""
wiki A 192.0.2.1
lab NS ns.lab
ns.lab A {POWERDNS}
_acme-challenge.alias CNAME alias.api.example.
_acme-challenge.loop CNAME _acme-challenge.pool
_acme-challenge.pool CNAME _acme-challenge.loop
_acme-challenge.away CNAME challenge.other.example.
*.apps CNAME balancer.other.example.
*.dyn A 192.0.2.1
""" + "".join(f"_acme-challenge.h{n} CNAME shared.api.example.\n" for n in range(50))
_BIND_ZONES = {
    "example": "",
    "corp.example": _CORP,
    "locked.example": "",
    "slow.example": f"@ NS ns2\nns2 A {SECONDARY}\n@ NS ns3\nns3 A {DOWN}\n",
    "split.example": "",
}
_POWERDNS_ZONES = ("api.example", "lab.corp.example", "split.example", DELEGATED_CHALLENGE)


def rfc2136(zone: str, **options: Any) -> dict[str, Any]:
    """Returns the entry of `warren_acme_dns` for a zone in BIND."""
    options = {"server": BIND, "key_name": "acme", "secret": TSIG_SECRET, **options}
    return {"zone": zone, "provider": "rfc2136", "options": options, "resolvers": [RESOLVER]}


def powerdns(zone: str, **options: Any) -> dict[str, Any]:
    """Returns the entry of `warren_acme_dns` for a zone in PowerDNS."""
    options = {"pdns_server": f"http://{POWERDNS}:8081", "auth_token": TOKEN, **options}
    return {"zone": zone, "provider": "powerdns", "options": options, "resolvers": [RESOLVER]}


def values(server: str, name: str, kind: str = "TXT") -> set[str]:
    """Returns the records that a server has for the name."""
    response = dns.query.tcp(dns.message.make_query(name, kind), server, timeout=10)
    return {record.to_text().strip('"') for each in response.answer for record in each}


def notify_secondary() -> None:
    """Makes the secondary server transfer its zone."""
    message = dns.message.make_query("slow.example", "SOA", flags=0)
    message.set_opcode(dns.opcode.NOTIFY)
    dns.query.tcp(message, SECONDARY, timeout=10, source=BIND)


@contextmanager
def running(directory: Path) -> Iterator[None]:
    """Runs all servers. Their output is in `dns.log`."""
    namespaces.require("named", "pdns_server", "unbound")
    for address in BIND, SECONDARY:  # BIND listens only on the addresses of interfaces.
        namespaces.run(f"ip address replace {address}/32 dev lo")
    public = dict.fromkeys(_POWERDNS_ZONES, POWERDNS) | dict.fromkeys(_BIND_ZONES, BIND)
    servers = (
        (_primary(directory), BIND, "slow.example"),
        (_secondary(directory), SECONDARY, "slow.example"),
        (_powerdns(directory), POWERDNS, "api.example"),
        (_resolver(directory, RESOLVER, public), RESOLVER, "example"),
        (
            _resolver(directory, INTERNAL_RESOLVER, public | {"split.example": POWERDNS}),
            INTERNAL_RESOLVER,
            "example",
        ),
    )
    with ExitStack() as stack:
        log = stack.enter_context((directory / "dns.log").open("w"))
        for command, address, zone in servers:
            server = subprocess.Popen(command, cwd=directory, stdout=log, stderr=log)
            stack.enter_context(server)
            stack.callback(server.kill)
            wait_until(lambda: _serves(address, zone), seconds=60)  # noqa: B023 - called at once
        yield


def _serves(server: str, zone: str) -> bool:
    with suppress(OSError, EOFError, dns.exception.DNSException):
        return bool(values(server, zone, "SOA"))
    return False


def _primary(directory: Path) -> list[str]:
    text = f'key acme {{ algorithm hmac-sha256; secret "{TSIG_SECRET}"; }};\n'
    for zone, records in _BIND_ZONES.items():
        head = f"$TTL 3600\n@ SOA ns admin 1 86400 86400 604800 3600\n@ NS ns\nns A {BIND}\n"
        (directory / f"{zone}.zone").write_text(head + records)
        names = f"name _acme-challenge.wiki.{zone}." if zone == "locked.example" else "zonesub"
        policy = f"update-policy {{ grant acme {names} TXT; }};"
        text += f'zone "{zone}" {{ type primary; file "{zone}.zone"; {policy} }};\n'
    return _named(directory, BIND, text)


def _secondary(directory: Path) -> list[str]:
    zone = f'zone "slow.example" {{ type secondary; primaries {{ {BIND}; }}; }};\n'
    return _named(directory, SECONDARY, zone)


def _named(directory: Path, address: str, zones: str) -> list[str]:
    path = directory / f"named-{address}.conf"
    path.write_text(
        f'options {{ directory "{directory}"; pid-file none; session-keyfile none; recursion no;\n'
        f"notify no; dnssec-validation no; listen-on {{ {address}; }}; listen-on-v6 {{ none; }};\n"
        f"allow-transfer {{ any; }}; }};\ncontrols {{ }};\n{zones}"
    )
    return ["named", "-g", "-n", "1", "-c", str(path)]


def _powerdns(directory: Path) -> list[str]:
    with closing(sqlite3.connect(directory / "pdns.db")) as database, database:
        database.executescript(f"PRAGMA synchronous = OFF; {_SCHEMA.read_text()}")
        for number, zone in enumerate(_POWERDNS_ZONES):
            database.execute(
                "INSERT INTO domains (id, name, type) VALUES (?, ?, 'NATIVE')", (number + 1, zone)
            )
            database.executemany(
                "INSERT INTO records (domain_id, name, type, content, ttl) "
                "VALUES (?, ?, ?, ?, 3600)",
                [
                    (number + 1, zone, "SOA", f"ns.{zone} admin.{zone} 1 86400 86400 604800 3600"),
                    (number + 1, zone, "NS", f"ns.{zone}"),
                    (number + 1, f"ns.{zone}", "A", POWERDNS),
                ],
            )
    return [
        *("pdns_server", "--no-config", "--launch=gsqlite3", "--gsqlite3-database=pdns.db"),
        *(f"--local-address={POWERDNS}", "--socket-dir=.", "--security-poll-suffix="),
        *("--api", f"--api-key={TOKEN}", f"--webserver-address={POWERDNS}"),
        *(
            "--webserver-allow-from=127.0.0.0/8",
            "--disable-syslog",
            "--gsqlite3-pragma-synchronous=0",
        ),
    ]


def _resolver(directory: Path, address: str, zones: dict[str, str]) -> list[str]:
    """Caches the absence of a record for an hour, and never asks a server outside the tests."""
    path = directory / f"unbound-{address}.conf"
    stubs = (
        f"stub-zone:\n name: {zone}\n stub-addr: {at}\n"
        for zone, at in {".": BIND, **zones}.items()
    )
    path.write_text(
        f'server:\n interface: {address}\n username: ""\n chroot: ""\n pidfile: ""\n'
        " use-syslog: no\n"
        ' do-not-query-localhost: no\n module-config: "iterator"\n do-ip6: no\n' + "".join(stubs)
    )
    return ["unbound", "-d", "-c", str(path)]
