from dataclasses import replace
from typing import Any

import pytest
from warren.core.federation import catalog_checks
from warren.model.catalogs import Catalog, CatalogLink, ExportedFile, ExportedPort
from warren.model.errors import InvalidInput
from warren.model.links import PeeringRole
from warren.model.secrets import FileKind
from warren.model.services import Protocol
from warren.testing.builders import a_cluster, a_state
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    a_remote_border,
    an_export,
    federated,
)

OWN, WEST = a_border_node(), a_peering()
SOUTH = a_peering("south", links=[a_link(remote="s1")])
STATE = federated(a_state(nodes=[OWN]), peerings=[WEST, SOUTH])
LINK = CatalogLink(block="10.94.1.0/24", acceptor_node_id="b1", dialer_node_id="w1")
FILE = ExportedFile(kind=FileKind.SECRET, name="db", revision="r1")
VALID = Catalog(
    cluster_id=WEST.cluster_id,
    managers=("198.51.100.1:7443",),
    ca_certificates=a_cluster().ca_certificate,
    link_network="10.94.0.0/15",
    border_nodes=(a_remote_border(),),
    links=(LINK,),
    services=(an_export(),),
    files=(FILE, replace(FILE, kind=FileKind.CONFIG)),
)


def border(**values: Any) -> dict[str, Any]:
    return {"border_nodes": (replace(a_remote_border(), **values),)}


def ports(*ranges: tuple[int, int]) -> dict[str, Any]:
    listed = tuple(ExportedPort(protocol=Protocol.TCP, first=a, last=b) for a, b in ranges)
    return {"services": (replace(an_export(), ports=listed),)}


def test_a_valid_catalog_passes_also_when_it_is_already_stored() -> None:
    stored = replace(WEST, catalog=VALID)

    catalog_checks.check(federated(STATE, peerings=[stored, SOUTH]), stored, VALID)


@pytest.mark.parametrize(
    ("values", "error"),
    [
        ({"cluster_id": "other"}, "'other' is not the peered cluster"),
        ({"cluster_name": "a\nb"}, "cluster_name"),
        ({"managers": ()}, "managers: must have 1 to"),
        ({"managers": ("unix:7443",)}, "not the address of a manager"),
        ({"managers": ("224.0.0.1:7443",)}, "not the address of a manager"),
        ({"ca_certificates": ""}, "ca_certificates"),
        ({"link_network": "all"}, "link_network"),
        ({"taken_blocks": ("fd00::/64",)}, "taken_blocks"),
        ({"acme_thumbprint": "%[src]"}, "acme_thumbprint"),
        ({"ordered_hosts": ("a b",)}, "ordered_hosts"),
        ({"imported_services": ("Web",)}, "imported_services"),
        ({"services": (an_export("a.b"),)}, "is not a DNS label"),
        ({"services": (an_export(), an_export("db"))}, "number: 2 is listed twice"),
        ({"services": (an_export(), an_export(number=3))}, "name: web is listed twice"),
        ({"services": (an_export(number=1),)}, "1 is not between 2 and 126"),
        ({"services": (an_export(number=127),)}, "127 is not between 2 and 126"),
        (ports((0, 1)), "0-1 is not a range"),
        (ports((81, 80)), "81-80 is not a range"),
        (ports((80, 65536)), "is not a range"),
        (ports((85, 85), (80, 90)), "85 is listed twice"),
        (ports(*((n, n) for n in range(1, 1002))), "the limit is 1000"),
        (ports(*((n, n + 1) for n in range(1, 131, 2))), "the limit is 64"),
        ({"files": (FILE, FILE)}, "secret db is listed twice"),
        ({"files": (replace(FILE, revision=""),)}, "files.revision"),
        ({"links": (replace(LINK, block="10.94.0.0/16"),)}, "not a /24"),
        ({"links": (LINK, replace(LINK, dialer_node_id="w2"))}, "links.block"),
        ({"links": (LINK, replace(LINK, block="10.94.2.0/24"))}, "b1 to w1 is listed twice"),
        ({"border_nodes": tuple(map(a_remote_border, "abc"))}, "the limit is 2"),
        (border(public_key="key"), "not a WireGuard public key"),
        (border(public_key=OWN.description.border_key), "belongs to another node"),
        (border(public_key=OWN.mesh.public_key), "belongs to another node"),
        (border(name='a"; flush ruleset'), "border_nodes.name"),
        (border(endpoint="example.org:1"), "not an IPv4 address and a port"),
        (border(endpoint="127.0.0.1:53"), "outside of the receiving cluster"),
        (border(endpoint=f"{OWN.mesh.address}:53"), "outside of the receiving cluster"),
    ],
)
def test_one_error_rejects_the_catalog(values: dict[str, Any], error: str) -> None:
    with pytest.raises(InvalidInput, match=error):
        catalog_checks.check(STATE, WEST, replace(VALID, **values))


def test_a_dialer_cannot_allocate_links() -> None:
    with pytest.raises(InvalidInput, match="only the accepting cluster"):
        catalog_checks.check(STATE, replace(WEST, role=PeeringRole.ACCEPTOR), VALID)
