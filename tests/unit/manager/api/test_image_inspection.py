"""Tests applying services whose image a worker looks up in the registry."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta

import pytest
from warren.api import convert, warren_pb2
from warren.manager.api.services import ServicesApi
from warren.manager.authorization import ROOT
from warren.manager.workers.image_inspector import ImageInspector
from warren.manager.workers.sessions import Session, Sessions
from warren.model.errors import FailedPrecondition
from warren.model.images import ImageFindings
from warren.model.services import RegistryAuth, Secret, ServiceSpec
from warren.model.views import ServiceApplied
from warren.testing.builders import a_node, a_spec

from tests.unit.manager.api.test_declarations import an_api
from tests.unit.manager.api.test_secrets import an_apply, apply
from tests.unit.manager.manager_kit import Kit, a_cluster_state, a_kit, outgoing

ONE, OTHER = f"sha256:{'1' * 64}", f"sha256:{'2' * 64}"
RESOLVED = a_spec(image="web:1", resolve=True)


class Node:
    """A fake worker that responds to image inspection requests."""

    def __init__(self, name: str = "w1") -> None:
        self.session = Session(name, name)
        self.session.examines_images = True
        self.findings: dict[str, ImageFindings] = {}
        self.error = "image {} does not exist in its registry"
        self.asked: list[tuple[str, RegistryAuth | None]] = []

    async def answer(self) -> None:
        while True:
            question = (await outgoing(self.session)).examine_image
            auth = question.auth if question.HasField("auth") else None
            known = convert.from_message(auth, RegistryAuth) if auth is not None else None
            self.asked.append((question.image, known))
            answer = warren_pb2.ImageExamined(request_id=question.request_id)
            if question.image in self.findings:
                answer.findings.CopyFrom(convert.to_message(self.findings[question.image]))
            else:
                answer.error = self.error.format(question.image)
            await self.session.deliver(question.request_id, answer)


@asynccontextmanager
async def a_cluster() -> AsyncIterator[tuple[Kit, Node, ServicesApi]]:
    async with a_kit(a_cluster_state(nodes=[a_node("w1")])) as kit:
        node, sessions = Node(), Sessions()
        sessions.add(node.session)
        api = ServicesApi(kit.context, inspector=ImageInspector(sessions, kit.context.now))
        answering = asyncio.create_task(node.answer())
        yield kit, node, api
        answering.cancel()


async def put(
    api: ServicesApi, spec: ServiceSpec, *fields: str, dry_run: bool = False
) -> ServiceApplied:
    request = warren_pb2.ApplyServiceRequest(
        spec=convert.to_message(spec), fields=fields, dry_run=dry_run
    )
    applied: ServiceApplied = convert.from_message(
        await api.apply_service(request, ROOT), ServiceApplied
    )
    return applied


async def test_a_service_runs_the_digest_that_its_tag_has_when_it_is_applied() -> None:
    async with a_cluster() as (_, node, api):
        node.findings["web:1"] = ImageFindings(digest=ONE)
        planned = await put(api, RESOLVED, "image", "resolve", dry_run=True)
        created = await put(api, RESOLVED, "image", "resolve")
        same = await put(api, RESOLVED, "image", "resolve", dry_run=True)
        node.findings["web:1"] = ImageFindings(digest=OTHER)
        moved = await put(api, RESOLVED, "image", "resolve", dry_run=True)

    assert planned.after.image == created.after.image == f"web:1@{ONE}"
    assert (same.changed, same.changes) == (False, ())
    assert [(change.path, change.before, change.after) for change in moved.changes] == [
        ("image", f"web:1@{ONE}", f"web:1@{OTHER}")
    ]


async def test_services_with_the_same_image_ask_once_unless_they_want_its_digest() -> None:
    async with a_cluster() as (_, node, api):
        node.findings["web:1"] = ImageFindings(digest=ONE)
        for name in ("one", "other"):
            await put(api, a_spec(name=name, image="web:1"), "image")
        asked = len(node.asked)
        await put(api, a_spec(name="third", image="web:1", resolve=True), "image", "resolve")

        assert (asked, len(node.asked)) == (1, 2)


async def test_other_changes_do_not_query_the_registry() -> None:
    async with a_cluster() as (_, node, api):
        node.findings["web:1"] = ImageFindings(digest=ONE)
        await put(api, RESOLVED, "image", "resolve")
        node.asked.clear()

        scaled = await put(api, a_spec(image="", replicas=3), "replicas")

    assert (scaled.after.image, node.asked) == (f"web:1@{ONE}", [])


async def test_a_tag_that_the_registry_does_not_have_is_rejected() -> None:
    async with a_cluster() as (kit, _, api):
        with pytest.raises(FailedPrecondition) as refused:
            await put(api, RESOLVED, "image", "resolve")

        assert not kit.state.services

    assert str(refused.value) == (
        "web.image: web:1 cannot be resolved: image web:1 does not exist in its registry"
    )


async def test_another_node_is_queried_if_one_has_an_imported_image() -> None:
    first, second, sessions = Node("w1"), Node("w2"), Sessions()
    first.findings["web:1"] = second.findings["web:1"] = ImageFindings(digest="")
    async with a_kit(a_cluster_state(nodes=[a_node("w1"), a_node("w2", number=2)])) as kit:
        api = ServicesApi(kit.context, inspector=ImageInspector(sessions, kit.context.now))
        sessions.add(first.session)
        sessions.add(second.session)
        answering = [asyncio.create_task(node.answer()) for node in (first, second)]

        with pytest.raises(FailedPrecondition) as refused:
            await put(api, RESOLVED, "image", "resolve")
        second.findings["web:1"] = ImageFindings(digest=ONE)
        created = await put(api, RESOLVED, "image", "resolve")
        for each in answering:
            each.cancel()

    told = (
        "web.image: web:1 cannot be resolved: w2 has an imported copy of the image, without a "
        "digest"
    )
    assert str(refused.value) == told
    assert created.after.image == f"web:1@{ONE}"


async def test_resolving_fails_without_a_node_that_can_query_the_registry() -> None:
    async with a_kit() as kit:
        api = ServicesApi(kit.context, inspector=ImageInspector(Sessions(), kit.context.now))

        with pytest.raises(FailedPrecondition, match=r"no connected node can query"):
            await put(api, RESOLVED, "image", "resolve")


async def test_an_unreachable_registry_is_backed_off_and_the_image_is_deployed() -> None:
    async with a_cluster() as (kit, node, api):
        node.error = "cannot inspect image {} at https://registry-1.docker.io/v2: no route to host"
        for name in ("web:1", "web:2"):
            await put(api, a_spec(image=name), "image")
        kit.clock.advance(timedelta(minutes=2))
        await put(api, a_spec(image="web:3"), "image")

        assert kit.state.services["web"].spec == a_spec(image="web:3")

    assert [image for image, _ in node.asked] == ["web:1", "web:3"]


async def test_a_missing_image_does_not_stop_the_inspection_of_others() -> None:
    async with a_cluster() as (_, node, api):
        node.findings["db:1"] = ImageFindings(digest=ONE, architectures=("arm64",))

        await put(api, a_spec(image="web:typo"), "image")
        applied = await put(api, a_spec("db", image="db:1"), "image")

    assert applied.after.architectures == ("arm64",)


async def test_image_metadata_is_stored_and_reported() -> None:
    async with a_cluster() as (_, node, api):
        node.findings["db:1"] = ImageFindings(
            digest=ONE, architectures=("arm64",), volumes=("/data",)
        )

        applied = await put(api, a_spec("db", image="db:1"), "image")

    assert applied.after.architectures == ("arm64",)
    assert applied.warnings == (
        "db: image db:1 declares a volume at /data, but the service has no mount there: data "
        "written there is lost when a task restarts",
    )
    assert applied.plan == (
        "slot 1  stays pending: no node has architecture arm64 (1 of 1 are amd64)",
    )


async def test_while_a_manager_is_older_an_image_has_no_architectures() -> None:
    async with a_cluster() as (kit, node, api):
        kit.log.known_version = 4
        node.findings["web:1"] = ImageFindings(digest=ONE, architectures=("amd64",))

        applied = await put(api, a_spec(image="web:1"), "image")

    assert (applied.changed, applied.after.architectures) == (True, ())


async def test_the_registry_is_asked_with_the_secret_of_the_service() -> None:
    async with a_cluster() as (kit, node, api):
        node.findings["registry.example/web:1"] = ImageFindings(digest=ONE)
        value = json.dumps({"username": "deploy", "password": "good"}).encode()
        await apply(kit, an_apply("registry", value))
        spec = a_spec(image="registry.example/web:1", registry_secret="registry", resolve=True)

        await put(api, spec, "image", "registry_secret", "resolve")

    auth = RegistryAuth(username="deploy", password=Secret("good"))
    assert node.asked == [("registry.example/web:1", auth)]


async def test_the_registry_is_asked_with_a_secret_of_the_same_declaration() -> None:
    async with a_cluster() as (kit, node, api):
        node.findings["registry.example/web:1"] = ImageFindings(digest=ONE)
        spec = a_spec(image="registry.example/web:1", registry_secret="registry", resolve=True)
        fields = ("image", "registry_secret", "resolve")
        service = warren_pb2.ApplyServiceRequest(spec=convert.to_message(spec), fields=fields)
        for password in ("first", "second"):
            value = json.dumps({"username": "deploy", "password": password}).encode()
            request = warren_pb2.ApplyDeclarationRequest(
                secrets=[an_apply("registry", value)], services=[service]
            )
            await an_api(kit, api).apply_declaration(request, ROOT)

        assert kit.state.services["web"].spec.image == f"registry.example/web:1@{ONE}"

    told = [RegistryAuth(username="deploy", password=Secret(each)) for each in ("first", "second")]
    assert [auth for _, auth in node.asked] == told
