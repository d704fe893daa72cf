"""Tests that a pipeline's job signs in by itself, once, and again when it can and must."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.client import connect, contexts
from warren.client.login import gateway, sessions
from warren.model.errors import Unauthenticated
from warren.model.services import ServiceSpec
from warren.state.commands import PutAccess

from tests.harness.sign_in import Cluster, Pipelines, cluster, pipelines
from tests.unit.cli.command import Run

__all__ = ["cluster", "pipelines"]

Enter = Callable[[dict[str, str]], None]
GITHUB, GITLAB = "github:acme/shop", "gitlab:acme/shop"
ONCE = "a rollout that has begun continues, but this job cannot sign in again"


@pytest.fixture
def enter(warren: Run, monkeypatch: pytest.MonkeyPatch) -> Enter:
    """Returns a function that makes this process a part of a job."""
    monkeypatch.delenv("WARREN_ENDPOINTS")

    def set_variables(job: dict[str, str]) -> None:
        monkeypatch.delenv("WARREN_ID_TOKEN", raising=False)
        for name, value in job.items():
            monkeypatch.setenv(name, value)

    return set_variables


@pytest.fixture
def manifest(tmp_path: Path) -> str:
    (tmp_path / "web.yml").write_text("service: {name: shop-web, image: 'web:1'}\n")
    return str(tmp_path / "web.yml")


def advance(
    monkeypatch: pytest.MonkeyPatch, minutes: int, when: Callable[[], bool] = lambda: True
) -> None:
    """Puts the client's clock ahead, from the moment at which `when` is true."""
    offset = timedelta(minutes=minutes)
    monkeypatch.setattr(sessions, "_now", lambda: datetime.now(UTC) + offset * when())


@pytest.mark.parametrize(("service", "name"), [("github", GITHUB), ("gitlab", GITLAB)])
def test_the_commands_of_a_job_share_one_sign_in_and_leave_the_context_alone(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter, service: str, name: str
) -> None:
    enter(getattr(pipelines, f"{service}_job")())
    contexts.save("second-name", cluster.context)

    results = [
        warren("service", "create", "shop-web", "web:1", "-d"),
        warren("ls", "--context", "second-name"),
        warren("login"),
    ]

    assert [(each.code, each.err) for each in results] == [(0, "")] * 3
    assert results[2].out.startswith(f"Signed in to demo as {name} (deployer in shop) until ")
    assert cluster.sign_ins() == [(name, "deployer")]
    assert contexts.load("production") == cluster.context
    assert "RenewAccess" not in cluster.manager.calls


def test_processes_that_start_together_exchange_the_only_token_once(
    cluster: Cluster, pipelines: Pipelines
) -> None:
    program = (
        "import warren.client.login.sessions, warren.client as client; print(flush=True); input(); "
        "client.connect().list_services()"
    )
    environment = {**os.environ, **pipelines.gitlab_job()}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    processes = [
        subprocess.Popen([sys.executable, "-c", program], env=environment, **pipes)
        for _ in range(4)
    ]

    for each in processes:
        each.stdout.readline()
    for each in processes:
        os.write(each.stdin.fileno(), b"\n")
    for each in processes:
        each.communicate()

    assert [each.returncode for each in processes] == [0] * 4
    assert cluster.sign_ins() == [(GITLAB, "deployer")]


def test_a_later_job_on_the_runner_cannot_use_the_file_of_an_earlier_one(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter
) -> None:
    enter(pipelines.github_job())
    warren("login")
    earlier = sessions.file_of("production", cluster.context).path
    enter(pipelines.github_job("refs/pull/7/merge", "pull_request"))
    sessions.file_of("production", cluster.context).path.write_bytes(earlier.read_bytes())

    signed_in = json.loads(warren("login", "-o", "json").out)

    assert signed_in["role"] == "planner"
    assert b"PRIVATE KEY" not in earlier.read_bytes()
    assert earlier.stat().st_mode & 0o777 == 0o600


def test_a_sign_in_removes_only_the_files_of_jobs_that_are_a_week_old(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter
) -> None:
    paths = []
    for days in (8, 6, 0):
        enter(pipelines.gitlab_job())
        warren("login")
        paths.append(sessions.file_of("production", cluster.context).path)
        written = (datetime.now(UTC) - timedelta(days=days)).timestamp()
        os.utime(paths[-1], (written, written))

    assert [path.exists() for path in paths] == [False, True, True]


def test_by_the_documented_rules_only_a_push_to_the_main_branch_deploys(
    warren: Run, pipelines: Pipelines, enter: Enter
) -> None:
    roles = []
    for job in (
        pipelines.github_job(),
        pipelines.github_job(event="pull_request_target"),
        pipelines.github_job("refs/heads/topic"),
        pipelines.gitlab_job(),
        pipelines.gitlab_job("topic"),
    ):
        enter(job)
        roles.append(json.loads(warren("login", "-o", "json").out)["role"])

    assert roles == ["deployer", "planner", "planner", "deployer", "planner"]


def test_a_github_job_signs_in_again_during_a_long_rollout(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter, manifest: str, monkeypatch
) -> None:
    enter(pipelines.github_job())
    advance(monkeypatch, 21, lambda: "WatchService" in cluster.manager.calls)

    applied = warren("apply", "-f", manifest)

    assert (applied.code, applied.out) == (
        0,
        "shop-web: created, revision 1, 1 of 1 tasks running\n",
    )
    assert cluster.sign_ins() == [(GITHUB, "deployer")] * 2


def test_a_gitlab_job_says_that_its_rollout_continues_without_it(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter, manifest: str, monkeypatch
) -> None:
    enter(pipelines.gitlab_job())
    advance(monkeypatch, 61, lambda: "WatchService" in cluster.manager.calls)

    applied = warren("apply", "-f", manifest)

    assert applied.code == 1
    assert re.search(f"the credential of {GITLAB} expired on .* UTC; {ONCE}", applied.err)
    assert list(cluster.manager.state.services) == ["shop-web"]


def test_the_manager_ends_a_watch_and_a_call_with_the_same_advice(
    cluster: Cluster, pipelines: Pipelines, enter: Enter
) -> None:
    enter(pipelines.gitlab_job())
    cluster.manager.put(ServiceSpec(name="shop-web", image="web:1"))

    with connect() as client:
        views = client.watch_service("shop-web", timeout=60)
        next(views)
        (access,) = cluster.manager.state.accesses.values()
        cluster.manager.commit(PutAccess(access=replace(access, expires_at=datetime.now(UTC))))

        with pytest.raises(Unauthenticated, match=ONCE):
            list(views)
        with pytest.raises(Unauthenticated, match=ONCE):
            client.list_services()


def test_a_github_job_keeps_its_credential_while_it_gets_no_new_token(
    warren: Run, pipelines: Pipelines, enter: Enter, monkeypatch: pytest.MonkeyPatch
) -> None:
    enter(pipelines.github_job())
    warren("login")
    pipelines.status = 503

    advance(monkeypatch, 29)
    valid = warren("ls")
    advance(monkeypatch, 31)
    expired = warren("ls")

    assert (valid.code, expired.code) == (0, 1)
    assert expired.err.endswith(
        "UTC; GitHub Actions issued no ID token: it responded with status 503; a rollout that has "
        "begun continues\n"
    )


def test_a_job_signs_in_again_at_the_provider_that_it_chose(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter, monkeypatch
) -> None:
    github = pipelines.providers()[1]
    cluster.configure(github, {**github, "name": "other", "audience": "other"})
    enter(pipelines.github_job())

    warren("login", "--provider", "other")
    advance(monkeypatch, 21)
    warren("ls")

    assert cluster.sign_ins() == [("other:acme/shop", "deployer")] * 2


def test_explaining_a_token_does_not_use_it_up(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter
) -> None:
    enter(pipelines.gitlab_job("topic"))

    explained = warren("login", "--explain")
    issued = cluster.sign_ins()

    assert re.search(r'^ref_protected +"false"$', explained.out, re.MULTILINE)
    assert re.search(r"^claims.project_id == '4711' +planner in shop +\w", explained.out, re.M)
    assert explained.out.endswith(f"You would be signed in as {GITLAB} (planner in shop)\n")
    assert (explained.code, issued, warren("ls").code) == (0, [], 0)


def test_a_denial_names_the_claim_and_not_the_token(
    warren: Run, pipelines: Pipelines, enter: Enter
) -> None:
    enter(job := pipelines.gitlab_job(project_id="13"))

    denied, explained = warren("ls"), warren("login", "--explain", "-o", "json")

    assert (denied.code, explained.code, json.loads(explained.out)["role"]) == (1, 1, None)
    assert "project_id" in denied.err
    assert "project_id" in explained.err
    assert job["WARREN_ID_TOKEN"] not in denied.err + explained.out + explained.err


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({"WARREN_ID_TOKEN": "hunter2 é"}, "warren: cannot sign in: "),
        (
            {"ACTIONS_ID_TOKEN_REQUEST_TOKEN": "hunter2"},
            "no ID token: it responded with status 401",
        ),
        ({"ACTIONS_ID_TOKEN_REQUEST_TOKEN": "hunter2\nx"}, "the request failed (ValueError)"),
        ({"ACTIONS_ID_TOKEN_REQUEST_URL": "ftp://localhost/?hunter2"}, "is not an https:// URL"),
        ({"ACTIONS_ID_TOKEN_REQUEST_URL": ""}, "a job needs the permission id-token: write"),
    ],
)
def test_an_odd_variable_gets_a_message_without_its_secret(
    warren: Run, pipelines: Pipelines, enter: Enter, variables: dict[str, str], message: str
) -> None:
    enter({**pipelines.github_job(), **variables})

    failed = warren("ls")

    assert failed.code == 1
    assert message in failed.err
    assert "hunter2" not in failed.err


def test_a_redirect_does_not_get_the_secret_of_the_job(
    warren: Run, pipelines: Pipelines, enter: Enter
) -> None:
    enter(pipelines.github_job())
    pipelines.status = 302

    assert warren("ls").err.endswith("it responded with status 302\n")
    assert pipelines.github.requests == []


def test_a_cluster_without_a_provider_for_github_names_the_issuer(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter
) -> None:
    cluster.configure(pipelines.providers()[0])
    enter(pipelines.github_job())

    assert f"no identity provider for the jobs of {pipelines.github.url};" in warren("ls").err


def test_a_job_signs_in_at_the_first_url_that_responds(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter
) -> None:
    pipelines.github.overrides["/api/v1/login"] = (502, b"<html>")
    closed = cluster.context.gateways[0].replace(":7442", ":7441")
    urls = (closed, pipelines.github.url, cluster.context.gateways[0] + "/")
    contexts.save("production", replace(cluster.context, gateways=urls))
    enter(pipelines.gitlab_job())

    assert warren("ls").code == 0


def test_a_provider_that_is_down_is_asked_again_and_then_reported(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter, monkeypatch
) -> None:
    monkeypatch.setattr(gateway, "RETRY_DELAYS", (0, 0, 0))
    pipelines.gitlab.overrides["/jwks"] = (500, {})
    pipelines.github.overrides["/api/v1/login"] = (502, b"<html>")
    urls = (*cluster.context.gateways, pipelines.github.url)
    contexts.save("production", replace(cluster.context, gateways=urls))
    enter(pipelines.gitlab_job())

    failed = warren("ls")

    assert re.match(rf"warren: cannot sign in: {urls[0]}: .*gitlab.*: status 502$", failed.err)
    assert pipelines.github.requests == ["/api/v1/login"] * 3


def test_no_token_goes_to_a_gateway_that_the_context_does_not_trust(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter, start_manager
) -> None:
    other = start_manager("c2").authority.certificate
    contexts.save("production", replace(cluster.context, ca_cert=other))
    enter(pipelines.gitlab_job())

    failed = warren("ls")

    assert re.search("its certificate was rejected: .*export the context again", failed.err)
    assert cluster.sign_ins() == []


def test_a_url_that_is_no_gateway_is_named(
    warren: Run, cluster: Cluster, pipelines: Pipelines, enter: Enter
) -> None:
    contexts.save("production", replace(cluster.context, gateways=(pipelines.github.url,)))
    enter(pipelines.gitlab_job())

    assert f"{pipelines.github.url} responded with status 404; check that it" in warren("ls").err
