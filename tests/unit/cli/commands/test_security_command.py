"""Tests `warren security check`: its output, exit codes, baseline and isolation test."""

import json
from dataclasses import replace
from datetime import UTC, datetime
from html.parser import HTMLParser
from pathlib import Path

import grpc
import pytest
import yaml
from warren.client import Client
from warren.client.connection import Connection, Credentials
from warren.core.security.checks import Finding, NotRun
from warren.model.errors import Unavailable
from warren.model.nodes import NodeDescription
from warren.model.views import ClusterView
from warren.model.volumes import MountKind, MountSpec
from warren.pki import certificates
from warren.security import api_probe
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import Run

CHECK = ("security", "check")
UNSAFE = a_spec("db", image="db:1", env={"DB_PASSWORD": "hunter2"})


@pytest.fixture(autouse=True)
def new_cluster(manager: InMemoryManager) -> None:
    """Turns on node protection, as the creation of a cluster does."""
    cluster = manager.state.cluster
    spec = replace(cluster.spec, protect_nodes=True)
    manager.state = replace(manager.state, cluster=replace(cluster, spec=spec))


def test_a_new_cluster_has_no_findings_and_says_what_did_not_run(warren: Run) -> None:
    done = warren(*CHECK, "--fail-on", "LOW")

    assert (done.code, done.err) == (0, "")
    assert done.out.splitlines() == [
        "Not run:",
        "  - HOST-01 to HOST-10, RUN-01 to RUN-05, MGR-10, MGR-11: they need SSH; run audit.yml",
        "  - ISO-01 to ISO-03: isolation tests run only on request",
        "",
        "Security check passed (fail on low); new findings: 0 high, 0 medium, 0 low",
    ]


def test_the_exit_code_depends_on_the_severity(warren: Run, manager: InMemoryManager) -> None:
    manager.put(a_spec("web", image="web:latest"))

    codes = [warren(*CHECK, "--fail-on", each).code for each in ("high", "medium", "low", "never")]

    assert codes == [0, 3, 3, 0]


def test_a_check_that_cannot_run_fails_the_command(warren: Run, manager: InMemoryManager) -> None:
    manager.faults.unimplemented = {"ListAccesses"}

    done = warren(*CHECK)

    assert done.code == 1
    assert "  - ERROR: MGR-05, MGR-06: " in done.out


def test_a_cluster_without_a_leader_is_checked_from_a_stale_copy(
    warren: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    get_cluster = Client.get_cluster

    def only_stale(client: Client, *, stale: bool = False) -> ClusterView:
        if not stale:
            raise Unavailable("there is no leader")
        return get_cluster(client, stale=True)

    monkeypatch.setattr(Client, "get_cluster", only_stale)

    assert "  - cluster: has no leader\n" in warren(*CHECK).out


def test_the_json_format_is_stable(warren: Run, manager: InMemoryManager) -> None:
    manager.put(UNSAFE)

    text = warren(*CHECK, "-o", "json").out

    report = json.loads(text)
    assert "hunter2" not in text
    assert " ".join(report) == (
        "schema cluster checked_at fail_on result summary findings fixed not_run checks"
    )
    assert [" ".join(report[key][0]) for key in ("findings", "not_run", "checks")] == [
        "check severity title object item message why fix accepted reason",
        "checks object reason error",
        "id severity title status",
    ]
    assert report["summary"] == {
        "high": 1,
        "medium": 0,
        "low": 5,
        "accepted": 0,
        "fixed": 0,
        "errors": 0,
    }


def test_a_baseline_survives_a_rollout_and_fails_only_on_what_is_new(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    path = str(tmp_path / "baseline.yml")
    manager.put(UNSAFE)
    assert warren(*CHECK, "--write-baseline", path).code == 0

    manager.put(replace(UNSAFE, image="db:2"))
    same = warren(*CHECK, "--baseline", path, "--fail-on", "low")
    manager.put(replace(UNSAFE, env={"API_KEY": "x"}))
    changed = warren(*CHECK, "--baseline", path)

    assert (same.code, changed.code) == (0, 3)
    assert "  - service db: env has API_KEY" in changed.out
    assert "baseline:\n  - SVC-04 service db DB_PASSWORD\n" in changed.out


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_writing_a_baseline_keeps_reasons_and_entries_that_were_not_checked(
    warren: Run, manager: InMemoryManager, tmp_path: Path, encoding: str
) -> None:
    manager.put(UNSAFE)
    path = tmp_path / "baseline.yml"
    path.write_text(
        "accepted:\r\n"
        "- {check: svc-06, object: service db, reason: Zoë's image}\r\n"
        "- {check: HOST-03, object: host m1, reason: no}\r\n"
        "- {check: SVC-01, object: service gone}\r\n",
        encoding=encoding,
    )

    warren(*CHECK, "--write-baseline", str(path))

    entries = yaml.safe_load(path.read_bytes())["accepted"]
    assert {e["check"]: e["reason"] for e in entries if e["reason"] or "gone" in e["object"]} == {
        "HOST-03": "no",
        "SVC-06": "Zoë's image",
    }


@pytest.mark.parametrize(
    ("option", "name", "content", "problem"),
    [
        ("--baseline", "b.yml", None, "cannot read the baseline: No such file or directory"),
        ("--baseline", "b.yml", b"accepted: [", "is not valid YAML"),
        ("--baseline", "b.yml", b"accepted: caf\xe9", "is not UTF-8 text"),
        ("--baseline", "b.yml", b"accepted: [SVC-01]", "accepted[0]: must be a mapping"),
        ("--baseline", "b.yml", b"accepted: [{check: SVC-01}]", "needs a check such as"),
        ("--baseline", "b.yml", b"accepted: [{why: x}]", "unknown key why"),
        ("--write-baseline", "site.yml", b"- hosts: all", "is not a baseline"),
        ("--report", "report.pdf", None, "must end with .html, .json or .txt"),
        ("--report", "missing/report.html", None, "must be a file in a directory that exists"),
    ],
)
def test_a_bad_file_is_refused_in_one_line_and_left_alone(
    warren: Run, tmp_path: Path, option: str, name: str, content: bytes | None, problem: str
) -> None:
    path = tmp_path / name
    if content:
        path.write_bytes(content)

    done = warren(*CHECK, option, str(path))

    assert (done.code, done.out, done.err.count("\n")) == (1, "", 1)
    assert problem in done.err
    assert (path.read_bytes() if path.exists() else None) == content


def test_the_page_shows_markup_as_text(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    source = "/<script>a</script>`<img src=x>"
    manager.put(a_spec(mounts=(MountSpec(type=MountKind.BIND, source=source, target="/x"),)))
    path, tags, texts = tmp_path / "report.html", set(), []

    class Reader(HTMLParser):
        def handle_starttag(self, tag: str, attrs: object) -> None:
            tags.add(tag)

        def handle_data(self, data: str) -> None:
            texts.append(data)

    warren(*CHECK, "--report", str(path))
    Reader().feed(path.read_text())

    assert tags.isdisjoint({"script", "img", "link"})
    assert f"mounts {source} writable" in texts
    assert path.stat().st_mode & 0o777 == 0o600


def test_the_api_is_tested_only_at_an_address_of_a_manager(
    manager: InMemoryManager, monkeypatch: pytest.MonkeyPatch
) -> None:
    key = certificates.new_key()
    request = certificates.signing_request(key, "ci")
    signed = certificates.sign_operator(
        manager.authority, request, name="ci", now=datetime.now(UTC)
    )
    keys = Credentials(ca_cert=manager.authority.certificate, client_cert=signed, client_key=key)
    connection = Connection(endpoints=(manager.listen_tls(),), credentials=keys, source="test")
    with Client(connection) as client:
        cluster = client.get_cluster()
    first, second, _ = cluster.managers
    local = replace(first.node, description=NodeDescription(address="127.0.0.1"))
    cluster = replace(cluster, managers=(replace(first, node=local), second))

    def outcomes() -> list[tuple[str, object]]:
        return [
            (each.object, each.error if isinstance(each, NotRun) else Finding)
            for each in api_probe.run(connection, cluster)
        ]

    closed = outcomes()
    monkeypatch.setattr(api_probe, "_call", lambda *_: grpc.StatusCode.UNAVAILABLE)
    broken = outcomes()
    monkeypatch.setattr(api_probe, "_call", lambda *_: grpc.StatusCode.OK)

    assert closed == [("node m2", False)]
    assert broken == [("node m1", True), ("node m2", False)]
    assert outcomes() == [("node m1", Finding), ("node m2", False)]
