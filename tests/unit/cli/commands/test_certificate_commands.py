"""Tests `warren certificate` against an in-memory manager."""

import json
import re
from dataclasses import replace

from warren.model.certificates import AcmeSettings, CertificateState
from warren.model.routes import Route
from warren.model.secrets import SecretSpec, VersionedSecret
from warren.testing.builders import a_certificate, a_service, certificate_facts

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run

FAILED = a_certificate(
    state=CertificateState.FAILED,
    number=1,
    facts=certificate_facts(90),
    failures=2,
    reason="the ACME server rejected the order: DNS problem",
)


def test_certificates_are_listed_with_their_problems(warren: Run, manager: InMemoryManager) -> None:
    manager.state = replace(manager.state, certificates={FAILED.secret: FAILED})

    listed = warren("certificate", "ls")

    assert [re.split("  +", line) for line in listed.out.splitlines()] == [
        ["SECRET", "HOSTS", "STATE", "EXPIRES", "RENEWS", "ROUTES", "CHALLENGE", "PROBLEM"],
        [
            *("certificate-shop-example", "shop.example", "failed", "2026-08-30", "2026-07-31"),
            *("-", "http-01", "the ACME server rejected the order: DNS problem"),
        ],
    ]


def test_a_certificate_is_renewed_before_it_is_due(warren: Run, manager: InMemoryManager) -> None:
    refused = warren("certificate", "renew", "shop.example")
    cluster = manager.state.cluster
    assert cluster is not None
    acme = AcmeSettings(email="ops@shop.example")
    manager.state = replace(
        manager.state,
        cluster=replace(cluster, spec=replace(cluster.spec, acme=acme)),
        nodes={
            n.id: replace(n, spec=replace(n.spec, edge=True)) for n in manager.state.nodes.values()
        },
        certificates={FAILED.secret: FAILED},
        services={"web": a_service("web", routes=(Route(host="shop.example"),))},
    )

    young = warren("certificate", "renew", "--all", "--older-than", "36500d")
    ordered = warren("certificate", "renew", "shop.example", "--wait-timeout", "0s")
    neither = warren("certificate", "renew")

    told = "warren: certificate for shop.example not found\n"
    assert refused == CliResult(1, "", told)
    assert young == CliResult(0, "", "")
    assert ordered == CliResult(0, "certificate-shop-example: renewal requested\n", "")
    assert neither.err == "warren: host: specify either host names or --all\n"
    assert manager.state.certificates[FAILED.secret].state is CertificateState.WANTED


def test_only_the_table_shortens_a_long_list_of_hosts(
    warren: Run, manager: InMemoryManager
) -> None:
    names = [f"{number}.example" for number in range(252)]
    facts = replace(certificate_facts(90), names=tuple(names))
    own = replace(FAILED, host="", state=CertificateState.OWN, facts=facts)
    manager.state = replace(manager.state, certificates={own.secret: own})

    row = warren("certificate", "ls").out.splitlines()[1]
    (listed,) = json.loads(warren("certificate", "ls", "-o", "json").out)

    assert re.split("  +", row)[1] == "0.example, 1.example, 2.example and 249 more"
    assert listed["hosts"] == names


def test_an_imported_certificate_is_listed_with_its_peer(
    warren: Run, manager: InMemoryManager
) -> None:
    imported = a_certificate(state=CertificateState.OWN)
    spec, now = SecretSpec(name=imported.secret, from_="west"), imported.since
    secret = VersionedSecret(spec=spec, version=1, created_at=now, updated_at=now, versions=())
    manager.state = replace(
        manager.state,
        certificates={imported.secret: imported},
        secrets={imported.secret: secret},
        services={"web": a_service("web", routes=(Route(host="shop.example", tls_from="west"),))},
    )

    (listed,) = json.loads(warren("certificate", "ls", "-o", "json").out)

    assert (listed["state"], listed["from"]) == ("own", "west")
    assert "  imported from west  " in warren("certificate", "ls").out
    assert "  imported from west  " in warren("route", "ls").out
