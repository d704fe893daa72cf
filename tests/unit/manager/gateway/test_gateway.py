"""Tests HTTPS requests to a complete manager."""

import asyncio
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.api import warren_pb2
from warren.core.base.decisions import Decision
from warren.core.services import reaper
from warren.core.views import object_views
from warren.manager.authorization import ROOT
from warren.manager.context import cluster_of
from warren.manager.gateway import listener, logins
from warren.model.accesses import AccessRole
from warren.pki import certificates
from warren.reports import service_reports
from warren.testing.builders import a_spec

from tests.unit.manager.gateway.gateway_kit import HttpResponse, Site, a_site


def refusal(said: HttpResponse) -> tuple[int, str, str]:
    return said.status, said.body["error"], said.body["message"]


async def signed_in(site: Site, url: str) -> HttpResponse:
    """Signs in as the page that `warren ui` opens does."""
    base, code = url.split("/#code=")
    return await site.ask("POST", "/session", {"code": code}, authorization="", origin=base)


async def test_a_list_matches_the_cli_output_and_is_paginated() -> None:
    async with a_site() as site:
        for name in ("web", "shop", "mail"):
            await site.apply(a_spec(name))

        first = await site.ask("GET", "/services?limit=2")
        second = await site.ask("GET", "/services?limit=2&offset=2")
        found = await site.ask("GET", "/services?search=SHO&short=true")

        state = site.manager.context.store.state
        view = object_views.service_view(state, "web", site.manager.context.now())
        assert [each["name"] for each in first.body["items"]] == ["mail", "shop"]
        assert second.body == {"items": [service_reports.report(view)], "total": 3}
        assert [each["name"] for each in found.body["items"]] == ["shop"]


async def test_a_change_returns_its_diff_and_records_the_caller() -> None:
    async with a_site() as site:
        await site.apply(a_spec(replicas=2), "replicas")

        tried = await site.ask("PATCH", "/services/web?dry_run=true", {"replicas": 3})
        patched = await site.ask("PATCH", "/services/web", {"replicas": 3}, warren_origin="job 7")
        stored = site.manager.context.store.state.services["web"]
        put = await site.ask("PUT", "/services/web", {"image": "nginx:1"})

        change = {"path": "replicas", "before": "2", "after": "3"}
        assert (tried.body["changed"], tried.body["changes"]) == (True, [change])
        assert patched.body["changes"] == [change]
        assert stored.spec.replicas == 3
        assert stored.provenance is not None
        assert (stored.provenance.changed_by, stored.provenance.origin) == ("anna", "job 7")
        assert put.body["after"]["replicas"] == 1


async def test_a_put_keeps_the_count_of_an_autoscaled_service() -> None:
    policy = {"max": 5, "cpu_percent": 50}
    web = {"image": "nginx:1", "resources": {"limits": {"cpus": 1}}, "autoscale": policy}
    async with a_site() as site:
        await site.apply(a_spec(replicas=3), "replicas")

        first, second = [await site.ask("PUT", "/services/web", web) for _ in range(2)]

        assert (first.body["after"]["replicas"], second.body["changed"]) == (3, False)


async def test_a_change_that_is_sent_again_is_made_once() -> None:
    async with a_site() as site:
        await site.apply(a_spec(replicas=2), "replicas")

        await site.ask("PATCH", "/services/web", {"replicas": 3}, idempotency_key="k1")
        await site.ask("PATCH", "/services/web", {"replicas": 5}, idempotency_key="k2")
        await site.ask("PATCH", "/services/web", {"replicas": 3}, idempotency_key="k1")

        assert site.manager.context.store.state.services["web"].spec.replicas == 5


async def test_a_change_based_on_a_stale_version_is_rejected() -> None:
    async with a_site() as site:
        await site.apply(a_spec())

        said = await site.ask("DELETE", "/services/web?expected_version=1")

        assert (said.status, said.body["error"]) == (409, "Conflict")


async def test_a_move_of_a_volume_has_endpoints() -> None:
    async with a_site() as site:
        await site.ask("PUT", "/volumes/data", {"node": "m1"})

        moved = await site.ask("POST", "/volumes/data/move", {"node": "m1"})
        refused = await site.ask("POST", "/volumes/data/move", {"node": "w9"})
        canceled = await site.ask("POST", "/volumes/data/move/cancel")
        drained = await site.ask("POST", "/nodes/m1/drain", {"move_volumes": True})

        assert (moved.body["changed"], moved.body["target"]) == (False, "m1")
        assert refusal(refused) == (400, "InvalidInput", "node: node w9 not found")
        assert canceled.body == {"changed": False}
        assert drained.body["moving_volumes"] == ["data"]


async def test_backups_have_endpoints() -> None:
    async with a_site() as site:
        target = {"name": "s3", "repository": "s3:s3.example/bucket", "password": "long enough"}
        await site.ask("POST", "/declaration", {"backup_targets": [target]})
        stored = await site.ask("PUT", "/volumes/data", {"backup": {"target": "s3", "live": True}})

        paths = ("/volumes/data/backup", "/volumes/gone/restore", "/cluster/backup")
        refused = [await site.ask("POST", path, {"dry_run": True}) for path in paths]
        canceled = await site.ask("POST", "/volumes/data/backup/cancel")
        taken = await site.ask("POST", "/cluster/take-over")

        assert stored.body["after"]["backup"]["schedule"] == "@daily"
        assert [refusal(each)[2] for each in refused] == [
            "nothing has been written to volume data yet",
            "volume gone not found",
            "the state has no backup settings: set warren_state_backup and run site.yml",
        ]
        assert (canceled.body["run"], taken.body) == (None, {"changed": False})


async def test_actions_and_declarations_have_endpoints() -> None:
    async with a_site() as site:
        declared = await site.ask(
            "POST",
            "/declaration",
            {"owner": "shop", "configs": [{"name": "motd", "content": "hello"}]},
        )
        drained = await site.ask("POST", "/nodes/m1/drain", {"drain_deadline": "10m"})
        config = await site.ask("GET", "/configs/motd")

        assert declared.body["changed"]
        assert drained.body["after"]["availability"] == "drain"
        assert config.body["data"] == "hello"


@pytest.mark.parametrize(
    ("verb", "path", "body", "status", "message"),
    [
        ("GET", "/services/nix", None, 404, "service nix not found"),
        ("GET", "/services?limit=0", None, 400, "limit: must be a number from 1 to 1000"),
        ("PATCH", "/services/web", {"replicas": -1}, 400, "web.replicas: -1 is not between 0 and"),
        ("PATCH", "/services/web", {"replica": 1}, 400, "unknown key (did you mean replicas?)"),
        (
            "PATCH",
            "/services/web",
            {"name": "shop"},
            400,
            "service.name: must be web, as in the request URL",
        ),
        ("PUT", "/configs/motd", {"src": "/etc/shadow"}, 400, "include its content in the request"),
        ("POST", "/services/web/promote", {"step": "two"}, 400, "step: must be an integer"),
        (
            "POST",
            "/services/web/promote",
            {"stop": 2},
            400,
            "stop: unknown key (did you mean step?)",
        ),
        ("DELETE", "/cluster", None, 405, "method not allowed for this endpoint"),
    ],
)
async def test_bad_input_is_rejected_in_one_line(
    site: Site, verb: str, path: str, body: Any, status: int, message: str
) -> None:
    said = await site.ask(verb, path, body)

    assert said.status == status
    assert message in said.body["message"]


async def test_a_viewer_reads_and_changes_nothing() -> None:
    async with a_site() as site:
        token = await site.token()

        read = await site.ask("GET", "/services", authorization=token)
        change = await site.ask("DELETE", "/services/web", authorization=token)

        assert read.status == 200
        message = (
            "DeleteService requires the role deployer, manager or operator, but vera is viewer"
        )
        assert refusal(change) == (403, "PermissionDenied", message)


async def test_a_revoked_or_expired_token_is_rejected(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """An expired token is rejected even before the leader deletes it."""
    monkeypatch.setattr(reaper, "_expired_credentials", lambda *_: Decision())
    async with a_site() as site:
        context = site.manager.context
        revoked, ended = await site.token("vera"), await site.token("ben")
        ids = {each.name: each.id for each in context.store.state.accesses.values()}
        await site.control.RevokeAccess(warren_pb2.RevokeAccessRequest(access=ids["vera"]))
        of_ben = context.store.state.accesses[ids["ben"]]
        object.__setattr__(of_ben, "expires_at", of_ben.expires_at - timedelta(days=31))

        after_revoking = await site.ask("GET", "/services", authorization=revoked)
        after_its_end = await site.ask("GET", "/services", authorization=ended)
        nonsense = await site.ask("GET", "/services", authorization="Bearer abc")

        assert refusal(after_revoking) == (
            401,
            "Unauthenticated",
            "this token was revoked or belongs to another cluster",
        )
        when = f"{of_ben.expires_at:%Y-%m-%d at %H:%M} UTC"
        message = f"the credential of ben expired on {when}"
        assert refusal(after_its_end) == (401, "Unauthenticated", message)
        assert refusal(nonsense)[0] == 401


async def test_a_browser_signs_in_once_with_a_code_and_stays() -> None:
    async with a_site() as site:
        url = (await site.control.CreateSignIn(warren_pb2.CreateSignInRequest())).url

        first = await signed_in(site, url)
        again = await signed_in(site, url)
        cookie = first.headers["set-cookie"]
        who = await site.ask("GET", "/session", authorization="", cookie=cookie.partition(";")[0])

        assert "; HttpOnly; Path=/; SameSite=strict; Secure" in cookie
        assert cookie.startswith(f"{logins.COOKIE}=")
        assert (who.body["name"], who.body["roles"]) == ("root", ["operator"])
        message = "this sign-in link was already used or has expired; run `warren ui` again"
        assert refusal(again) == (401, "Unauthenticated", message)


async def test_an_active_session_stays_signed_in() -> None:
    async with a_site() as site:
        context = site.manager.context
        cluster = cluster_of(context.store.state)
        old = logins.login_of(ROOT, context.now() - timedelta(hours=2))
        new = logins.login_of(ROOT, context.now())
        used, fresh = (f"{logins.COOKIE}={logins.write(e, cluster.ca_key)}" for e in (old, new))

        renewed = await site.ask("GET", "/services", authorization="", cookie=used)
        kept = await site.ask("GET", "/services", authorization="", cookie=fresh)

        cookie = renewed.headers["set-cookie"].partition(";")[0].partition("=")[2]
        login = logins.read(cookie, cluster.ca_key, context.now())
        assert login.until > old.until + timedelta(hours=1)
        assert "set-cookie" not in kept.headers


async def test_browser_writes_must_be_same_origin() -> None:
    async with a_site() as site:
        url = (await site.control.CreateSignIn(warren_pb2.CreateSignInRequest())).url
        cookie = (await signed_in(site, url)).headers["set-cookie"].partition(";")[0]
        change = ("DELETE", "/configs/motd")

        ours = await site.ask(*change, authorization="", cookie=cookie, origin=site.base)
        silent = await site.ask(*change, authorization="", cookie=cookie)
        foreign = await site.ask(*change, origin="https://evil.example")

        assert ours.body == {"changed": False}
        message = "cross-origin write requests from an unknown origin are not allowed"
        assert refusal(silent) == (403, "PermissionDenied", message)
        message = "cross-origin write requests from https://evil.example are not allowed"
        assert refusal(foreign) == (403, "PermissionDenied", message)


async def test_an_unknown_host_name_is_rejected() -> None:
    async with a_site() as site:
        said = await site.ask("GET", "/services", host="evil.example:7442")

        assert refusal(said) == (
            403,
            "PermissionDenied",
            "evil.example is not a known name of this manager; add the "
            "name to warren_gateway_names",
        )


async def test_a_client_certificate_also_authenticates(tmp_path: Path) -> None:
    async with a_site() as site:
        key = certificates.new_key()
        csr = certificates.signing_request(key, "carl")
        role = warren_pb2.AccessRole.Value(f"ACCESS_ROLE_{AccessRole.VIEWER.name}")
        request = warren_pb2.IssueOperatorCertificateRequest(csr=csr, name="carl", role=role)
        issued = await site.control.IssueOperatorCertificate(request)
        file = tmp_path / "carl.pem"
        file.write_text(issued.certificate + key)

        who = await site.ask("GET", "/session", authorization="", certificate=str(file))

        assert (who.body["name"], who.body["roles"]) == ("carl", ["viewer"])


async def test_a_page_may_load_nothing_from_elsewhere() -> None:
    async with a_site() as site:
        said = await site.ask("GET", "/session")

        assert said.headers["content-security-policy"].startswith("default-src 'none'; script-src")
        assert said.headers["x-content-type-options"] == "nosniff"
        assert said.headers["cache-control"] == "no-store"


async def test_an_incomplete_request_head_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(listener, "HEAD_TIMEOUT", 0.05)
    async with a_site() as site:
        reader, writer = await site.connect()
        writer.write(b"GET /api/v1/services HTTP/1.1\r\nHost: ")

        async with asyncio.timeout(10):
            with suppress(ConnectionResetError):
                assert await reader.read() == b""
        writer.close()


async def test_a_global_service_can_be_put() -> None:
    async with a_site() as site:
        said = await site.ask("PUT", "/services/web", {"image": "nginx:1", "mode": "global"})

        assert (said.status, said.body["after"]["mode"]) == (200, "global")


async def test_a_node_keeps_its_name_when_it_is_changed_by_its_id() -> None:
    async with a_site() as site:
        (node_id,) = site.manager.context.store.state.nodes

        said = await site.ask("PATCH", f"/nodes/{node_id}", {"weight": 50})

        assert (said.body["after"]["name"], said.body["after"]["weight"]) == ("m1", 50)


async def test_a_viewer_reads_the_storage_engine_but_cannot_move_it() -> None:
    async with a_site() as site:
        viewer = await site.token()

        read = await site.ask("GET", "/store", authorization=viewer)
        denied = await site.ask("POST", "/store/move", {"engine": "etcd"}, authorization=viewer)
        unnamed = await site.ask("POST", "/store/move", {})

        assert read.body == {
            "engine": "raft",
            "manager": "m1",
            "error": "",
            "warnings": [],
            "etcd": None,
        }
        assert denied.status == 403
        assert refusal(unnamed) == (400, "InvalidInput", "engine: must be raft or etcd")
