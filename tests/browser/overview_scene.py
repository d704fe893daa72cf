"""Builds an in-memory cluster with problems of many kinds."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import timedelta

from warren.api import warren_pb2
from warren.model.jobs import JobPolicy
from warren.testing.builders import a_spec

from tests.browser.scenes import a_scene
from tests.unit.manager.gateway.gateway_kit import Site


@asynccontextmanager
async def a_troubled_scene(words: str) -> AsyncIterator[Site]:
    """Yields `a_scene` with a failed job, a broken route and an unready custom resource."""
    async with a_scene(words) as site:
        await fail_job(site, "backup")
        for path, body in (
            ("/routes/www", {"host": "shop.example", "service": "web", "tls": "off"}),
            ("/custom-resource-definitions/database", {"schema": {"type": "object"}}),
            ("/custom-resources/database/orders", {"spec": {}}),
        ):
            answer = await site.ask("PUT", path, body)
            assert answer.status < 300, answer.body
        status = {"message": f"no disk {words}", "observed_version": answer.body["version"]}
        role = warren_pb2.ACCESS_ROLE_DEPLOYER
        request = warren_pb2.CreateTokenRequest(name="controller", role=role, controls=["database"])
        token = f"Bearer {(await site.control.CreateToken(request)).text}"
        answer = await site.ask("PUT", f"{path}/status", status, authorization=token)
        assert answer.status < 300, answer.body
        yield site


async def fail_job(site: Site, name: str) -> None:
    """Creates a job, and starts a run that exceeds its deadline."""
    policy = JobPolicy(deadline=timedelta(milliseconds=1))
    await site.apply(a_spec(name, job=policy), "mode", "job")
    await site.control.RunJob(warren_pb2.RunJobRequest(service=name))
