"""Tests how exports are presented to the balancer of a border node."""

import random
from dataclasses import replace

from warren.core.federation import export_frontends
from warren.core.federation.export_frontends import ExportFrontends
from warren.model.assignments import Endpoint, ImportedTraffic, PinnedSources, ServiceTraffic
from warren.model.links import BorderLink, BorderTable, PeeringRole
from warren.model.services import Port
from warren.testing.federation_builders import a_remote_border

TASK = Endpoint(address="10.88.1.2", task_id="web-1", node_id="w1", slot=1, weight=10)
WEB = ServiceTraffic(name="web", vip="10.92.0.1", ports=(Port(target=80),), endpoints=(TASK,))


def a_table(*exports: dict[str, int]) -> BorderTable:
    links = (
        BorderLink(
            peering="west",
            role=PeeringRole.DIALER,
            block=f"10.94.{number}.0/24",
            remote=a_remote_border(),
            exports=each,
        )
        for number, each in enumerate(exports)
    )
    return BorderTable(links=tuple(links))


def test_a_node_without_exports_keeps_its_services_as_they_are() -> None:
    services = {"web": WEB}

    for table in None, a_table({}):
        assert export_frontends.update(ExportFrontends(), table, services).balanced is services


def test_an_export_publishes_nothing_and_leads_only_to_local_tasks() -> None:
    ports = Port(target=90, target_end=99, published=90), Port(target=80, address="127.0.0.1")
    web = replace(
        WEB,
        ports=(Port(target=80, published=8080),),
        scoped_ports=ports,
        draining=(replace(TASK, address="10.88.1.3"),),
        pin=PinnedSources(networks=("10.0.0.0/8",), revision=2),
        imported=ImportedTraffic(endpoints=(replace(TASK, address="10.94.0.2"),), share=50),
    )

    found = export_frontends.update(ExportFrontends(), a_table({"web": 2, "gone": 3}), {"web": web})

    assert found.balanced == {
        "web": web,
        "web@10.94.0.130": ServiceTraffic(
            name="web@10.94.0.130",
            vip="10.94.0.130",
            ports=(Port(target=80),),
            scoped_ports=(Port(target=90, target_end=99),),
            endpoints=web.endpoints,
            draining=web.draining,
        ),
    }


def test_a_change_of_another_service_leaves_an_export_untouched() -> None:
    before = export_frontends.update(ExportFrontends(), a_table({"web": 2}), {"web": WEB})

    after = export_frontends.update(before, a_table({"web": 2}), {"web": WEB, "db": WEB})

    assert after.balanced["web@10.94.0.130"] is before.balanced["web@10.94.0.130"]


def test_any_sequence_of_updates_equals_a_fresh_start() -> None:
    chance, names = random.Random(36), "abcd"
    variants = {n: (replace(WEB, name=n), replace(WEB, name=n, endpoints=())) for n in names}
    current = ExportFrontends()

    for _ in range(300):
        services = {n: chance.choice(variants[n]) for n in chance.sample(names, 3)}
        exports = (
            dict(zip(chance.sample(names, 2), (2, 3), strict=True))
            for _ in range(chance.randrange(3))
        )
        table = chance.choice((current.table, a_table(*exports), None))
        current = export_frontends.update(current, table, services)

        assert current == export_frontends.update(ExportFrontends(), table, services)
