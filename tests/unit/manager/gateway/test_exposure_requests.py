"""Tests `exposure` in the responses of the REST API, and the parameter `fail_on`."""

import asyncio

import grpc
import pytest
from warren.api import warren_pb2
from warren.model.routes import NamedRoute
from warren.state.commands import PutRoute

from tests.harness.waiting import wait_until
from tests.unit.manager.gateway.gateway_kit import Site

CRON = {"image": "cron:1", "user": "root"}
LINE = "cron now runs as root"
REFUSAL = {
    "error": "FailedPrecondition",
    "message": f"the change is refused because it adds exposure: {LINE}",
}


@pytest.mark.parametrize(
    ("verb", "path", "body"),
    [
        ("PUT", "/services/cron?", CRON),
        ("PUT", "/services/cron?owner=shop&", CRON),
        ("POST", "/declaration?", {"services": [{"name": "cron", **CRON}]}),
    ],
)
async def test_a_write_has_the_lines_and_the_gate_refuses_it(
    site: Site, verb: str, path: str, body: object
) -> None:
    plan = await site.ask(verb, f"{path}dry_run=true", body)
    gated = await site.ask(verb, f"{path}dry_run=true&fail_on=exposure", body)
    refused = await site.ask(verb, f"{path}fail_on=exposure", body)

    assert (plan.status, plan.body["exposure"]) == (200, [LINE])
    assert (gated.status, gated.body) == (412, plan.body | REFUSAL)
    assert (refused.status, refused.body) == (412, REFUSAL)
    assert site.manager.context.store.state.services == {}
    assert (await site.ask(verb, path, body)).body["exposure"] == [LINE]


async def test_a_dry_run_has_the_line_for_a_route_whose_service_is_foreseen(site: Site) -> None:
    route = {"host": "a.example", "service": "web", "users_secret": "staff"}

    plan = await site.ask("PUT", "/routes/www?dry_run=true&foresee=true", route)

    line = "a.example/ of web becomes reachable from any address, behind basic auth"
    assert plan.body["exposure"] == [line]


@pytest.mark.parametrize("value", ["", "exposures"])
async def test_an_unknown_gate_is_rejected(site: Site, value: str) -> None:
    answer = await site.ask("PUT", f"/services/cron?fail_on={value}", {"image": "cron:1"})

    assert (answer.status, answer.body["message"]) == (
        400,
        f"fail_on: must be exposure, got {value!r}",
    )


async def test_a_refusal_with_many_lines_reaches_a_grpc_client(site: Site) -> None:
    request = warren_pb2.ApplyDeclarationRequest(fail_on=["exposure"])
    for number in range(300):
        each = request.services.add(fields=["image", "mounts"])
        each.spec.name, each.spec.image = f"s{number}", "a:1"
        each.spec.mounts.add(type=warren_pb2.MOUNT_KIND_BIND, source="/" + "ü" * 100, target="/a")

    with pytest.raises(
        grpc.RpcError, match=r"FAILED_PRECONDITION(.|\n)*a dry run has the full list"
    ):
        await site.control.ApplyDeclaration(request)


async def test_the_gate_judges_the_state_that_a_write_in_progress_leaves(site: Site) -> None:
    context = site.manager.context
    route = {"host": "a.example", "service": "web", "allow": ["192.0.2.0/24"]}
    await site.ask("PUT", "/services/web", {"image": "web:1", "ports": [{"target": 80}]})
    await site.ask("PUT", "/routes/admin", {**route, "path": "/admin"})
    request = warren_pb2.DeleteRouteRequest(name="admin", fail_on=["exposure"])
    everything = NamedRoute(name="all", host="a.example", service="web")

    async with context.claiming_write:
        removal = asyncio.ensure_future(site.control.DeleteRoute(request))
        await asyncio.to_thread(wait_until, context.exclusive_write.locked, seconds=10)
        await context.store.commit(PutRoute(spec=everything, expected_version=0, now=context.now()))

    with pytest.raises(grpc.RpcError, match="/admin of web loses its allow list"):
        await removal


async def test_a_limited_credential_is_not_told_the_names_of_other_services(site: Site) -> None:
    await site.ask("PATCH", "/cluster", {"stacks": {"shop": {}}})
    await site.ask("PUT", "/services/pay-db", {"image": "db:1", "allow_from": ["shop-web"]})
    role = warren_pb2.ACCESS_ROLE_DEPLOYER
    request = warren_pb2.CreateTokenRequest(name="ci", role=role, stacks=["shop"])
    token = f"Bearer {(await site.control.CreateToken(request)).text}"

    answer = await site.ask(
        "PUT", "/services/shop-web?fail_on=exposure", {"image": "web:1"}, authorization=token
    )

    assert (answer.status, answer.body["message"].partition(": ")[2]) == (
        412,
        "access to an object outside your stacks becomes wider",
    )
