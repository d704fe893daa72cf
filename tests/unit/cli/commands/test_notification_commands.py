"""Tests `warren problems`, `warren notification` and `warren init --notify`, with Apprise."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from warren.client.client import connect
from warren.installer import notifications
from warren.model.errors import InvalidInput
from warren.model.tasks import TaskState

from tests.harness import receivers
from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.receivers import TOKEN, Receiver
from tests.unit.cli.command import CliResult, Run

UNKNOWN = "chat.value: unknown notification scheme slak://; use an Apprise URL, such as slack://..."


@pytest.fixture
def web() -> Iterator[Receiver]:
    with receivers.http_receiver() as receiver:
        yield receiver


def apply(warren: Run, directory: Path, url: str, *options: str, **settings: object) -> CliResult:
    cluster = {"cluster": {"notifications": settings}} if settings else {}
    path = directory / "cluster.yml"
    path.write_text(yaml.safe_dump({"secrets": {"chat": {"value": url}}, **cluster}))
    return warren("apply", "-f", str(path), *options)


def crash(warren: Run, manager: InMemoryManager) -> None:
    warren("service", "create", "web", "registry.example/web:1")
    manager.change_task("web.1", state=TaskState.RESTARTING, failures=3, exit_code=1)


def test_problems_fails_from_the_chosen_severity(warren: Run, manager: InMemoryManager) -> None:
    assert warren("problems", "--fail-on", "info") == CliResult(0, "No problems.\n", "")
    crash(warren, manager)
    assert warren("problems").code == 3

    manager.change_task("web.1", state=TaskState.RUNNING, failures=3, exit_code=1)
    listed = warren("problems", "--fail-on", "WARNING", "-o", "json")

    (problem,) = json.loads(listed.out)
    assert (listed.code, warren("problems", "--fail-on", "never").code) == (3, 0)
    assert problem["message"].startswith("crash loop: web.1 on m1 failed 3 times")


@pytest.mark.parametrize("options", [(), ("--dry-run",)])
def test_a_declaration_with_an_unknown_scheme_changes_nothing(
    warren: Run, manager: InMemoryManager, tmp_path: Path, options: tuple[str, ...]
) -> None:
    refused = apply(warren, tmp_path, f"slak://{TOKEN}", *options, channels=[{"secret": "chat"}])

    assert (refused.code, refused.out, refused.err.count("\n")) == (1, "", 1)
    assert refused.err.endswith(f"{UNKNOWN}\n")
    assert (manager.state.secrets, manager.state.notifications.secrets) == ({}, ())


def test_a_channel_keeps_a_usable_secret(warren: Run, web: Receiver, tmp_path: Path) -> None:
    assert "secret chat not found" in warren("notification", "add", "chat").err
    apply(warren, tmp_path, f"slak://{TOKEN}")
    assert UNKNOWN in warren("notification", "add", "chat").err
    apply(warren, tmp_path, web.url())
    assert warren("notification", "add", "chat").code == 0

    assert UNKNOWN in apply(warren, tmp_path, f"slak://{TOKEN}").err
    assert "is used by the cluster's notifications" in warren("secret", "rm", "chat").err
    assert "used more than once" in warren("notification", "add", "chat", "--heartbeat").err
    assert warren("notification", "rm", "chat").code == 0
    assert warren("secret", "rm", "chat").code == 0


def test_a_dry_run_lists_what_a_new_channel_would_get(
    warren: Run, manager: InMemoryManager, web: Receiver, tmp_path: Path
) -> None:
    crash(warren, manager)

    planned = apply(warren, tmp_path, web.url(), "--dry-run", channels=[{"secret": "chat"}])

    assert "channel chat will be sent critical: service web: web.1 on m1 failed" in planned.err
    assert TOKEN not in planned.out + planned.err
    assert (manager.state.notifications.secrets, web.received) == ((), [])


def test_a_test_message_reports_the_answer(warren: Run, web: Receiver, tmp_path: Path) -> None:
    apply(warren, tmp_path, web.url(), channels=[{"secret": "chat", "stacks": ["shop"]}])

    delivered = warren("notification", "test", "chat")
    web.status = 403

    assert (delivered.code, delivered.out) == (0, "chat: delivered\n")
    assert [each.title for each in web.received] == ["demo: test message"]
    assert "cannot deliver to chat: HTTP status 403" in warren("notification", "test", "chat").err
    assert "they use: chat" in warren("notification", "test", "mail").err
    assert TOKEN not in warren("notification", "test", web.url()).err
    assert warren("notification", "ls").out.split()[5:8] == ["chat", "warning", "shop"]


def test_info_is_not_a_severity_for_a_channel(warren: Run, web: Receiver, tmp_path: Path) -> None:
    refused = apply(warren, tmp_path, web.url(), channels=[{"secret": "chat", "severity": "info"}])

    assert "channels[0].severity: must be warning or critical" in refused.err


def test_init_adds_and_tests_its_channel_once(endpoint: str, web: Receiver, tmp_path: Path) -> None:
    (tmp_path / "url").write_text(f"\ufeff{web.url()}\r\n")
    url = notifications.read_url(f"@{tmp_path / 'url'}", {})

    with connect(endpoints=[endpoint]) as client:
        changed = [
            notifications.configure(client, url, dry_run=dry) for dry in (True, False, False)
        ]

    assert (changed, len(web.received)) == ([True, True, False], 1)


def test_init_refuses_what_cannot_work_before_it_installs() -> None:
    with pytest.raises(InvalidInput, match="must be an Apprise URL"):
        notifications.read_url("ops@shop.example", {})
    with pytest.raises(InvalidInput, match="the inventory sets warren_notifications"):
        notifications.read_url("json://127.0.0.1", {"warren_notifications": {}})


def test_a_receiver_waits_for_the_upgrade_of_all_managers(
    warren: Run, manager: InMemoryManager, web: Receiver, tmp_path: Path
) -> None:
    apply(warren, tmp_path, web.url())
    manager.downgrade_managers(6)

    refused = warren("notification", "add", "chat")

    assert (refused.code, "upgrade" in refused.err) == (1, True)
    assert warren("problems").code == 0


def test_pruning_keeps_the_secret_of_a_channel(
    warren: Run, manager: InMemoryManager, web: Receiver, tmp_path: Path
) -> None:
    apply(warren, tmp_path, web.url(), "--owner", "ops", channels=[{"secret": "chat"}])
    (tmp_path / "other.yml").write_text("configs: {motd: {content: hello}}")

    pruned = warren("apply", "-f", str(tmp_path / "other.yml"), "--owner", "ops", "--prune")

    assert "is used by the cluster's notifications" in pruned.out + pruned.err
    assert list(manager.state.secrets) == ["chat"]
