"""Tests warren_certificate."""

from dataclasses import replace

from warren.model.certificates import AcmeSettings, CertificateState
from warren.model.routes import Route
from warren.testing.builders import a_certificate, a_service, certificate_facts

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, task

ISSUED = a_certificate(state=CertificateState.ISSUED, number=1, facts=certificate_facts(90))


def test_a_certificate_is_renewed_if_it_is_old(call: Call, manager: InMemoryManager) -> None:
    cluster = manager.state.cluster
    assert cluster is not None
    acme = AcmeSettings(email="ops@shop.example")
    manager.state = replace(
        manager.state,
        cluster=replace(cluster, spec=replace(cluster.spec, acme=acme)),
        nodes={
            n.id: replace(n, spec=replace(n.spec, edge=True)) for n in manager.state.nodes.values()
        },
        certificates={ISSUED.secret: ISSUED},
        services={"web": a_service("web", routes=(Route(host="shop.example"),))},
    )

    young, checked, renewed, unknown = call(
        task("warren_certificate", {"max_age": "36500d"}),
        task("warren_certificate", {"hosts": ["shop.example"]}, check=True),
        task("warren_certificate", {"hosts": ["shop.example"], "wait": False}),
        task("warren_certificate", {"hosts": ["a.example"]}),
    ).results

    assert (young["changed"], young["certificates"]) == (False, [])
    assert (checked["changed"], checked["certificates"][0]["state"]) == (True, "issued")
    assert (renewed["changed"], renewed["certificates"][0]["state"]) == (True, "wanted")
    assert unknown["msg"] == "certificate for a.example not found"
