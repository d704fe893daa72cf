"""Tests HTTPS end to end: the leader orders from Pebble, and HAProxy answers the challenge and
serves the certificate.
"""

import ssl
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from warren.core.assignments import edge_tables
from warren.core.assignments.edge_tables import EdgeTables
from warren.core.certificates import orders, requirements
from warren.core.edge import plan
from warren.manager.leader.issuer import CertificateIssuer
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.task_files import SecretDecryptor
from warren.model.ingress import ProxyCertificate
from warren.model.routes import Route
from warren.model.services import Port
from warren.state.cluster import ClusterState
from warren.testing.builders import a_service
from warren.worker.network import edge_secrets

from tests.contract.support import acme_servers, edge_network
from tests.contract.support.edge_network import FIRST, VIP, Edge, ask
from tests.unit.manager.manager_kit import ABSENT_EDGE, M1, Kit, a_cluster_state, a_kit

SHOP = "certificate-shop-example"


def secrets_of(kit: Kit) -> plan.EdgeSecretValues:
    """Returns the secret values as edge nodes receive them."""
    state = kit.state
    key = requirements.served_version(state, Route(host="shop.example"))
    if key is None:
        return plan.EdgeSecretValues()
    value = SecretDecryptor(kit.context.keyring).file(state, key).data
    read = edge_secrets.read_certificate(key.name, key.number, value)
    assert isinstance(read, ProxyCertificate)
    return plan.EdgeSecretValues(certificates={key.name: read})


async def test_a_route_gets_a_certificate_that_edge_nodes_prove_and_serve(
    tmp_path: Path, edge: Edge
) -> None:
    service = a_service("web", ports=(Port(target=8080),), routes=(Route(host="shop.example"),))

    async def tell(state: ClusterState) -> None:
        table = edge_tables.advance(EdgeTables(), state).table
        await edge.serve(table, edge_network.a_service(FIRST), secrets=secrets_of(kit))

    with acme_servers.running(tmp_path, edge_port=80) as server:
        state = a_cluster_state(
            nodes=[M1, ABSENT_EDGE],
            services=[service],
            acme=server.settings,
        )
        async with edge_network.tasks(FIRST, VIP), a_kit(state) as made:
            # Certificates from a real CA are valid from the actual current time.
            kit = replace(made, context=replace(made.context, now=lambda: datetime.now(UTC)))
            leader = CertificateIssuer(kit.context, NodeLiveness())
            while True:
                await tell(kit.state)
                now = kit.context.now()
                found = orders.plan(kit.state, requirements.routes_of(kit.state), now)
                for command in found.commands:
                    await kit.context.store.commit(command)
                for name in found.due:
                    await leader.step(name)
                if not found.commands and not found.due:
                    break

            certificate = kit.state.certificates[SHOP]
            assert (certificate.reason, certificate.number) == ("", 1)
            served = secrets_of(kit).certificates[SHOP]
            trusting = edge_network.trust(served)
            trusting.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
            assert (await ask(tls=trusting)).task == FIRST
