"""Tests the GitHub Action, which comments the plan on pull requests and otherwise deploys."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread
from typing import Any
from urllib.parse import parse_qsl

import pytest
import yaml
from markdown_it import MarkdownIt
from warren.client import contexts
from warren.model.services import ServiceSpec
from warren.pki import certificates

from tests.harness.in_memory.fixtures import config_dir, manager, start_manager
from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.sign_in import Cluster, Pipelines, cluster, pipelines

__all__ = ["cluster", "config_dir", "manager", "pipelines", "start_manager"]

ROOT = Path(__file__).resolve().parents[2]
DEFINITION = yaml.safe_load((ROOT / "action.yml").read_text())
WEB = "service: {name: web, image: 'web:1'}\n"
BOT = {"login": "github-actions[bot]", "type": "Bot"}


class GitHub(HTTPServer):
    """Serves the comments of pull request 7, as GitHub's REST API does for a workflow's token."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), GitHubHandler)
        self.comments: list[dict[str, Any]] = []
        self.writable = True

    def add(self, body: str, user: dict[str, str] = BOT) -> None:
        self.comments.append({"id": len(self.comments), "body": body, "user": user})

    def answer(self, method: str, url: str, body: str) -> tuple[int, Any]:
        path, _, query = url.removeprefix("/repos/acme/shop/issues/").partition("?")
        match method, path.split("/"):
            case "GET", ["7", "comments"]:
                size, page = (int(dict(parse_qsl(query))[key]) for key in ("per_page", "page"))
                return 200, self.comments[size * (page - 1) : size * page]
            case "POST", ["7", "comments"] if self.writable:
                self.add(body)
                return 201, self.comments[-1]
            case "PATCH", ["comments", number] if self.writable:
                self.comments[int(number)]["body"] = body
                return 200, self.comments[int(number)]
        return 403, {"message": "Resource not accessible by integration"}


class GitHubHandler(BaseHTTPRequestHandler):
    server: GitHub

    def answer(self) -> None:
        data = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        status, content = self.server.answer(self.command, self.path, data.get("body"))
        self.send_response(status if self.headers["Authorization"] == "Bearer token" else 401)
        self.end_headers()
        self.wfile.write(json.dumps(content).encode())

    do_GET = do_POST = do_PATCH = answer  # noqa: N815 - names of http.server


@dataclass
class Action:
    """A single job on a GitHub runner."""

    directory: Path
    context: contexts.Context
    github: GitHub
    file: str = "web.yml"
    inputs: dict[str, str] = field(default_factory=dict)
    variables: dict[str, str] = field(default_factory=dict)

    def run(self, manifest: str, pull_request: str = "", owner: str = "") -> tuple[int, str, str]:
        """Returns the job's exit code, its output, and the latest comment without its marker."""
        (self.directory / self.file).write_text(manifest)
        inputs = {"file": self.file, "owner": owner, "context": contexts.to_text(self.context)}
        inputs |= {"context-file": "", "fail-on": "", "wait-timeout": "30s", "token": "token"}
        inputs |= self.inputs
        values = {f"${{{{ inputs.{name} }}}}": inputs[name] for name in DEFINITION["inputs"]}
        values["${{ github.event.pull_request.number }}"] = pull_request
        step = DEFINITION["runs"]["steps"][-1]  # The one before it installs the CLI.
        environment = {
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
            "TMPDIR": str(self.directory),
            "RUNNER_TEMP": str(self.directory),
            "GITHUB_ACTION_PATH": str(ROOT),
            "GITHUB_API_URL": f"http://127.0.0.1:{self.github.server_port}",
            "GITHUB_REPOSITORY": "acme/shop",
            **{name: values[expression] for name, expression in step["env"].items()},
            **self.variables,
        }
        done = subprocess.run(
            ["bash", "-e", "-c", step["run"]],
            cwd=self.directory,
            env=environment,
            check=False,
            capture_output=True,
            text=True,
        )
        newest = self.github.comments[-1]["body"] if self.github.comments else ""
        printed = done.stdout + (done.stderr if done.returncode else "")
        return done.returncode, printed, newest.partition("-->\n")[2]


@pytest.fixture
def action(manager: InMemoryManager, tmp_path: Path) -> Iterator[Action]:
    key = certificates.new_key()
    request = certificates.signing_request(key, "ci")
    context = contexts.Context(
        cluster="demo",
        endpoints=(manager.listen_tls(),),
        ca_cert=manager.authority.certificate,
        client_cert=certificates.sign_operator(
            manager.authority, request, name="ci", now=datetime.now(UTC)
        ),
        client_key=str(key),
    )
    with GitHub() as github:
        Thread(target=github.serve_forever, args=(0.01,), daemon=True).start()
        yield Action(tmp_path, context, github)
        github.shutdown()


def test_a_pull_request_gets_the_plan_and_changes_nothing(
    action: Action, manager: InMemoryManager
) -> None:
    code, printed, comment = action.run(WEB, pull_request="7")

    plan = "".join(f"    {line}\n" for line in printed.splitlines())
    assert (code, comment) == (0, f"**Warren plan for `web.yml` on `demo`**\n\n{plan}")
    assert "service web" in plan
    assert manager.state.services == {}


def test_a_manifest_that_is_rejected_fails_the_check_and_says_why(action: Action) -> None:
    code, _, comment = action.run("service: {name: web, imaeg: 'web:1'}\n", pull_request="7")

    assert code == 1
    assert comment.startswith("**Warren rejected `web.yml` on `demo`**\n\n    warren: ")
    assert "imaeg" in comment


def test_after_the_merge_the_services_are_deployed(
    action: Action, manager: InMemoryManager
) -> None:
    code, printed, comment = action.run(WEB)

    assert (code, printed, comment) == (0, "web: created, revision 1, 1 of 1 tasks running\n", "")
    assert manager.state.services["web"].spec == ServiceSpec(name="web", image="web:1")
    assert list(action.directory.rglob("action.yml")) == []


def test_without_a_secret_a_pull_request_gets_the_plan_and_only_the_main_branch_deploys(
    action: Action, cluster: Cluster, pipelines: Pipelines
) -> None:
    (action.directory / "warren-context.yml").write_text(contexts.to_text(cluster.context))
    action.inputs = {"context": "", "context-file": "warren-context.yml"}
    shop = WEB.replace("name: web", "name: shop-web")

    action.variables = pipelines.github_job("refs/pull/7/merge", "pull_request")
    planned, _, comment = action.run(shop, pull_request="7", owner="shop")
    refused, reason, _ = action.run(shop, owner="shop")
    before = list(cluster.manager.state.services)
    action.variables = pipelines.github_job()
    deployed, _, _ = action.run(shop, owner="shop")

    assert (planned, refused, deployed) == (0, 1, 0)
    assert "service shop-web" in comment
    assert "planner" in reason
    assert (before, list(cluster.manager.state.services)) == ([], ["shop-web"])


@pytest.mark.parametrize("inputs", [{"context": ""}, {"context-file": "both.yml"}], ids=str)
def test_exactly_one_context_is_required(action: Action, inputs: dict[str, str]) -> None:
    code, printed, _ = replace(action, inputs=inputs).run(WEB)

    assert code == 1
    assert printed.startswith("set exactly one of the inputs context-file and context")


def test_an_object_that_is_no_longer_declared_is_shown_and_then_removed(
    action: Action, manager: InMemoryManager
) -> None:
    action.run(WEB, owner="shop")
    other = WEB.replace("name: web", "name: api")

    _, _, comment = action.run(other, pull_request="7", owner="shop")
    there = sorted(manager.state.services)
    code, _, _ = action.run(other, owner="shop")

    assert "    service web: would be removed\n" in comment
    assert (code, there, sorted(manager.state.services)) == (0, ["web"], ["api"])


def test_each_cluster_updates_its_own_comment_and_no_other(action: Action) -> None:
    github, staging = action.github, replace(action, context=replace(action.context, cluster="lab"))
    for _ in range(100):
        github.add("Coverage is 90 %.")
    action.run(WEB, pull_request="7")
    copy = github.comments.pop()["body"]
    github.add(copy, {"login": "alice", "type": "User"})
    github.add(copy)
    staging.run(WEB, pull_request="7")
    github.add("Coverage is 91 %.")
    expected = [each["body"] for each in github.comments]
    expected[101] = copy.replace("web:1", "web:2")

    action.run(WEB.replace("web:1", "web:2"), pull_request="7")

    assert [each["body"] for each in github.comments] == expected
    assert len(expected) == 104


def test_the_comment_shows_neither_the_stored_nor_the_new_value_of_a_variable(
    action: Action, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", env={"PASSWORD": "hunter2"}))

    _, printed, comment = action.run(
        "service: {name: web, image: 'web:2', env: {PASSWORD: hunter3}}", pull_request="7"
    )

    assert "image         web:1 -> web:2\n      env.PASSWORD  (hidden) (changed)\n" in comment
    assert "hunter" not in printed + comment


def test_no_text_of_a_long_plan_leaves_its_code_block(action: Action) -> None:
    labels = {f"{number:04}{'ü' * 40}": "a" for number in range(800)}
    service = {"name": "web", "image": "web:1", "labels": labels}
    manifests = [{"service": service}, {"service": {**service, "a\r# b\n```\n<img src=c>": 1}}]

    comments = [
        replace(action, file="a`[b](c).yml").run(json.dumps(each), pull_request="7")[2]
        for each in manifests
    ]

    paragraph = ["paragraph_open", "inline", "paragraph_close"]
    long, refused = (MarkdownIt().parse(each) for each in comments)
    assert [each.type for each in long] == [*paragraph, "code_block", *paragraph]
    assert [each.type for each in refused] == [*paragraph, "code_block"]
    assert "<code>a`[b](c).yml</code>" in MarkdownIt().render(comments[1])
    assert len(comments[0].encode()) < 65_536


def test_a_token_that_may_not_comment_fails_the_job_and_names_the_permission(
    action: Action,
) -> None:
    action.github.writable = False

    code, printed, _ = action.run(WEB, pull_request="7")

    assert code == 1
    assert printed.endswith("the job needs the permission pull-requests: write\n")


def test_the_documented_workflow_queues_pull_requests_apart_from_deployments() -> None:
    page = (ROOT / "docs/deploy/pipelines.md").read_text()

    workflow = yaml.safe_load(page.partition("deploy.yml\n")[2].partition("```")[0])

    assert workflow["concurrency"] == "${{ github.workflow }}-${{ github.ref }}"


PUBLISHED = """service:
  name: web
  image: web:1
  ports: [{target: 80, published: 80}]
  allow_from: [192.0.2.0/24]
  mounts: [{type: bind, source: "/srv/``` @all <b>", target: /srv, read_only: true}]
"""
EXPOSURE = """Exposure:

    port 80 of web becomes reachable from 192.0.2.0/24
    web can now read the node's /srv/``` @all <b>

Plan:

    service web: will be created
"""


@pytest.mark.parametrize(
    ("fail_on", "expected", "title"),
    [("", 0, "Warren plan for"), ("exposure", 1, "Warren rejected")],
)
def test_the_exposure_comes_first_in_the_comment_and_stays_text(
    action: Action, fail_on: str, expected: int, title: str
) -> None:
    action.inputs["fail-on"] = fail_on

    code, _, comment = action.run(PUBLISHED, pull_request="7")

    start = f"**{title} `web.yml` on `demo`**\n\n{EXPOSURE}"
    assert (code, comment[: len(start)]) == (expected, start)
    assert [line for line in comment[len(start) :].splitlines() if line[:4] != "    "] == []


def test_the_gate_also_stops_a_deployment(action: Action, manager: InMemoryManager) -> None:
    action.inputs["fail-on"] = "exposure"

    code, printed, _ = action.run(PUBLISHED)

    assert (code, manager.state.services) == (1, {})
    assert printed.startswith("warren: the change is refused because it adds exposure: port 80 ")
