"""Serves declarations, such as those of docs/networking/ingress-recipes.md, with a real HAProxy.

A declaration takes the path that it takes in a cluster: the manifest parser, the checks of an
apply, the edge table, and the worker's parsing of secrets.
"""

import re
from dataclasses import replace

import yaml
from warren.core.assignments import edge_tables
from warren.core.certificates import requirements
from warren.core.specs import route_secrets, route_specs
from warren.model import manifest
from warren.model.edges import EdgeTable
from warren.state import routes
from warren.testing import builders
from warren.worker.network import edge_secrets

from tests.contract import ROOT
from tests.contract.support.edge_certificates import Authority
from tests.contract.support.edge_network import FIRST, SECOND, VIP, a_service

RECIPES = ROOT / "docs/networking/ingress-recipes.md"
SECOND_VIP = "10.92.0.2"
AUTHORITY = Authority()


def recipe(heading):
    """Returns the first YAML block below a heading."""
    section = RECIPES.read_text().partition(f"\n## {heading}\n")[2]
    return yaml.safe_load(re.search(r"```yaml\n(.*?)```", section, re.DOTALL)[1])


def web(*declared, port=8080, **cluster):
    """Returns a declaration of the service `web` with these routes."""
    service = {"name": "web", "image": "web:1", "ports": [{"target": port}], "routes": declared}
    return {"cluster": cluster, "service": service}


async def apply(edge, declaration, secrets=None):
    """Returns the problems of the routes. The first service has a task at FIRST, and the second
    one at SECOND. Routes without a certificate of their own get one, as if it had been ordered."""
    values = dict(secrets or {})
    cluster, _ = manifest.parse_cluster(declaration.get("cluster", {}))
    route_specs.check_settings(cluster.ingress)
    edge.trusted_proxies, edge.settings = cluster.trusted_proxies, cluster.ingress
    declared = declaration.get("services") or [declaration["service"]]
    specs = [manifest.parse_service(each)[0] for each in declared]
    state = builders.a_state(
        services=[replace(builders.a_service(spec.name), spec=spec) for spec in specs],
        secrets=[builders.a_secret(name) for name in values],
    )
    for spec in specs:
        route_specs.check_service(spec, state)
        route_secrets.check_routes(state, routes.of_service(spec), (), values.__getitem__)
    table = _with_certificates(edge_tables.advance(edge_tables.EdgeTables(), state).table, values)
    traffic = (
        a_service(address, name=spec.name, vip=vip, ports=spec.ports)
        for spec, address, vip in zip(specs, (FIRST, SECOND), (VIP, SECOND_VIP), strict=False)
    )
    parsed = edge_secrets.SecretParser(lambda name, _: values[name]).read(table, edge.served)
    return await edge.serve(table, *traffic, secrets=parsed)


def _with_certificates(table, values):
    found = {}
    for key, each in table.routes.items():
        name = requirements.secret_for_route(each.declared)
        if name and name not in values:
            values[name] = AUTHORITY.issue(each.declared.host)
        found[key] = replace(each, certificate=name)
    return EdgeTable(routes=found, secrets=dict.fromkeys(values, 1))
