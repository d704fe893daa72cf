"""Tests imports and `export_to` through the API: their checks, plans and declarations."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from warren.api import convert, declaration_requests, warren_pb2
from warren.client.answers import DeclarationApplied
from warren.core.assignments import assignment
from warren.core.placement import dependencies
from warren.core.plans import import_views
from warren.core.plans import imports as import_plans
from warren.core.traffic import dns
from warren.manager.api.imports import ImportsApi
from warren.manager.api.services import ServicesApi
from warren.manager.authorization import ROOT
from warren.model import declarations, manifest_text
from warren.model.declarations import Ownership
from warren.model.dependencies import Dependency
from warren.model.errors import WarrenError
from warren.model.imports import ImportApplied, ImportSpec
from warren.model.views import Change
from warren.testing.builders import NOON, a_service, a_state
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    an_export,
    an_import,
    federated,
)

from tests.unit.manager.api.test_declarations import an_api
from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit

_LINKS = (a_link(), a_link("10.94.1.0/24", remote="b2"))
_WEST = a_peering(services=[an_export("billing"), an_export("web", 3)], links=_LINKS)
assert _WEST.catalog is not None
WEST = replace(_WEST, catalog=replace(_WEST.catalog, imported_services=("web",)))
STATE = federated(a_cluster_state(nodes=[a_border_node()]), peerings=[WEST])
WEB = "image: web, replicas: 0, ports: [{target: 80}]"


async def declare(kit: Kit, text: str, *, dry_run: bool = False) -> DeclarationApplied:
    sections = manifest_text.sections_in(text.encode(), "file")
    ownership = Ownership(owner="me", prune=True, prune_keys=True)
    declaration = declarations.parse(sections, lambda _: b"")
    request = declaration_requests.request_of(declaration, ownership, dry_run=dry_run)
    response = await an_api(kit).apply_declaration(request, ROOT)
    return convert.from_message(response, DeclarationApplied)


async def apply(kit: Kit, spec: ImportSpec, *fields: str, **options: Any) -> ImportApplied:
    request = warren_pb2.ApplyImportRequest(spec=convert.to_message(spec), fields=fields, **options)
    response = await ImportsApi(kit.context).apply_import(request, ROOT)
    return convert.from_message(response, ImportApplied)


async def test_a_dry_run_answers_from_the_stored_catalog_as_the_real_run_does() -> None:
    spec = ImportSpec(name="billing", from_=("west",))
    async with a_kit(STATE) as kit:
        stream: Any = object()
        kit.context.peers.heard("west", stream, kit.context.now() - timedelta(seconds=4))

        planned = await apply(kit, spec, "from_", dry_run=True)
        created = await apply(kit, spec, "from_")
        again = await apply(kit, spec, "from_")

        assert planned.plan == again.plan == ("billing: from west, 2 links (heard 4 s ago)",)
        assert planned.changes == (
            Change(path="name", before="", after="billing"),
            Change(path="from", before="", after="[west]"),
        )
        assert planned.view.vip == created.view.vip == kit.state.imports["billing"].vip
        assert (created.changed, again.changed) == (True, False)
        assert '"object":"import billing","did":"created"' in str(kit.state.audit)


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("imports: {a: {}}", "imports.a.from: must name at least one peering"),
        ("imports: {a: {from: []}}", "imports.a.from: must name at least one peering"),
        ("imports: {a: {from: [w, w]}}", "imports.a.from[1]: w is listed twice"),
        ("imports: {a: {from: West}}", "imports.a.from[0]: 'West' is not"),
        ("imports: {a: {form: w}}", "imports.a.form: unknown key (did you mean from?)"),
        ("imports: {a: {from: w, share: 101}}", "imports.a.share: 101 is not between 0 and 100"),
        ("imports: {a: {from: w, share: 5}}", "imports.a.share: requires a local service a"),
        ("imports: [{name: a, from: w}, {name: a}]", "a.name: is declared more than once"),
        ("services: {a: {image: a, export_to: w}}", "a.export_to: requires ports or open_ports"),
        pytest.param(
            "services: {a: {image: a, export_to: w, ports: "
            f"{[{'target': n} for n in range(1, 1002)]}}}}}",
            "a.export_to: an exported service may list at most 1000 ports",
            id="1001 ports",
        ),
        ("services: {a: {image: a, mode: job, export_to: w}}", "a.export_to: is not valid for"),
        (f"services: {{a: {{{WEB}, export_to: [w, w]}}}}", "a.export_to[1]: w is listed twice"),
    ],
)
async def test_bad_input_is_refused_with_its_path(text: str, error: str) -> None:
    async with a_kit(STATE) as kit:
        with pytest.raises(WarrenError) as refusal:
            await declare(kit, text)

        assert str(refusal.value).startswith(error)
        assert kit.state.index == STATE.index


async def test_check_mode_accepts_a_share_whose_service_an_earlier_task_creates() -> None:
    spec = ImportSpec(name="web", from_=("west",), share=10)
    async with a_kit(STATE) as kit:
        planned = await apply(kit, spec, "from_", "share", dry_run=True, foresee=True)

    assert planned.warnings == (
        "import web: share has no effect, because there is no local service web",
    )


async def test_a_plan_warns_about_what_does_not_work_yet() -> None:
    text = """
    services:
      web: {image: web, ports: [{target: 80}, {target: 53, protocol: udp}], export_to: south}
      shop-db: {image: db, stack: shop, open_ports: true, export_to: west}
      pay: {image: pay, ports: [{target: 80}], export_to: west,
            proxy: true, mtls: strict, allow_from: [pay]}
    imports:
      web: {from: west}
      db: {from: [west, south]}
    """
    async with a_kit(STATE) as kit:
        planned = await declare(kit, text, dry_run=True)

    found = [line for each in (*planned.services, *planned.imports) for line in each.warnings]
    assert [line for line in found if "health" not in line] == [
        "web: export_to lists peering south, which does not exist, so it has no effect",
        "pay: mtls: strict does not apply to west: a peer's calls arrive from a border node, "
        "without mutual TLS",
        "import web: only common ports fail over: web in west lacks 53/udp",
        "import db: west does not export db to this cluster",
        "import db: peering south not found",
        "import db: in stack shop, the name db resolves to service shop-db, not to the import",
    ]


async def test_a_plan_says_that_the_peer_imports_a_withdrawn_service() -> None:
    async with a_kit(STATE) as kit:
        await declare(kit, f"services: {{web: {{{WEB}, export_to: west}}}}")

        pruned = await declare(kit, "imports: {billing: {from: west}}", dry_run=True)
        withdrawn = await declare(kit, f"services: {{web: {{{WEB}}}}}")

        plan = ("stop exporting to west: west imports web, and can no longer call it",)
        assert pruned.pruned[0].plan == withdrawn.services[0].plan == plan
        assert kit.state.services["web"].revision == 1


async def test_a_service_moves_here_and_away_with_one_declaration_each() -> None:
    imports = "imports: {web: {from: west, share: 90}}"
    here = f"services: {{web: {{{WEB}, allow_from: [b]}}}}\n{imports}"
    async with a_kit(STATE) as kit:
        await declare(kit, "imports: {web: {from: west, allow_from: [a]}}")
        vip = kit.state.imports["web"].vip

        arrived = await declare(kit, here)
        left = await declare(kit, imports)

        assert [each.path for each in arrived.imports[0].changes] == ["allow_from", "share"]
        assert arrived.services[0].plan == (
            f"web shares {vip} with the import, and local tasks come first",
        )
        assert left.pruned[0].plan == (
            f"web keeps {vip} as an import from west",
            "the import has no allow_from, so every service may then call web",
        )


async def test_prune_keys_never_resets_the_peers_of_an_import() -> None:
    async with a_kit(STATE) as kit:
        await declare(kit, "imports: {billing: {from: west, service: web}}")

        applied = await declare(kit, "imports: {billing: {}}")

    assert applied.imports[0].after == ImportSpec(name="billing", from_=("west",))


async def test_older_managers_are_named_as_the_reason_for_a_refusal() -> None:
    async with a_kit(STATE) as kit:
        kit.log.known_version = 5

        with pytest.raises(WarrenError, match="upgrade"):
            await apply(kit, ImportSpec(name="billing", from_=("west",)), "from_", dry_run=True)


def test_the_plan_says_when_each_peer_is_used() -> None:
    south = a_peering("south", services=[an_export()], links=[a_link("10.94.2.0/24")])
    state = a_state(nodes=[a_border_node()], services=[a_service("web")])
    state = federated(state, peerings=[WEST, south], imports=[an_import(from_=("west", "south"))])

    view = import_views.view(state, "web", {"south": NOON - timedelta(hours=3)}.get)

    assert import_plans.lines(view, NOON) == (
        "web: from west when no local task is ready, 2 links",
        "web: from south if west fails, 1 link (heard 3 h ago)",
    )
    assert (view.peering, view.peer_percent) == ("west", 100)


def test_a_dependency_on_an_import_never_waits_for_the_peer() -> None:
    state = federated(a_state(), imports=[an_import("billing")])

    assert dependencies.blocker(state, Dependency(service="billing"), "shop") == ""


MOVING = f"services: {{shop-web: {{{WEB}, stack: shop, aliases: [www]}}}}"
MOVED = "imports: {shop-web: {from: west, service: web}}"


@pytest.mark.parametrize("removal", ["delete", "prune"])
async def test_an_import_keeps_the_names_of_the_service_that_it_replaces(removal: str) -> None:
    async with a_kit(STATE) as kit:
        await declare(kit, f"{MOVING}\n{MOVED}")

        if removal == "prune":
            plan = (await declare(kit, MOVED)).pruned[0].plan
        else:
            request = warren_pb2.DeleteServiceRequest(name="shop-web")
            plan = (await ServicesApi(kit.context).delete_service(request, ROOT)).plan
        again = await declare(kit, MOVED, dry_run=True)

        state = replace(kit.state, services={}).fork()
    traffic = assignment.build(state).services["shop-web"]
    assert "in stack shop, the import keeps web and www" in plan
    assert set(dns.records_of_stack("internal", traffic.stack, [traffic])) == {
        "web._shop",
        "www._shop",
    }
    assert not again.changed


async def test_an_import_does_not_get_a_name_that_another_service_takes_over() -> None:
    successor = f"services: {{shop-new: {{{WEB}, stack: shop, aliases: [www]}}}}"
    async with a_kit(STATE) as kit:
        await declare(kit, f"{MOVING}\n{MOVED}")

        plan = (await declare(kit, f"{successor}\n{MOVED}")).pruned[0].plan

        assert [each for each in plan if "stack" in each] == ["in stack shop, the import keeps web"]
        assert kit.state.imports["shop-web"].spec.aliases == ()


async def test_an_import_warns_of_a_name_that_is_already_used_in_its_stack() -> None:
    imports = "billing: {from: west, stack: shop, aliases: [www, pay]}, "
    imports += "shop-pay: {from: west, service: billing, stack: shop}"
    async with a_kit(STATE) as kit:
        await declare(kit, f"{MOVING}\nimports: {{{imports}}}")

        assert import_views.view(kit.state, "billing").warnings == (
            "in stack shop, the name www is also used by service shop-web",
            "in stack shop, the name pay is also used by import shop-pay",
        )
