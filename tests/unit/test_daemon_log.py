"""Tests that daemons log a repeated line once a minute, with its count."""

import ast
import io
import json
import logging
import re
from pathlib import Path

import pytest
import warren
from grpc._cython import cygrpc
from warren.daemon_log import DeduplicatingHandler, JsonFormatter, SingleLineFormatter, configure


class Journal:
    """Captures the output of a log handler, with a manual clock."""

    def __init__(self) -> None:
        self.now = 0.0
        self._stream = io.StringIO()
        self.handler = DeduplicatingHandler(self._stream, lambda: self.now)

    def log(self, text: str, *values: object, level: int = logging.WARNING) -> None:
        self.handler.handle(logging.LogRecord("warren", level, "", 1, text, values, None))

    @property
    def lines(self) -> list[str]:
        return self._stream.getvalue().splitlines()


def test_a_repeated_line_is_written_once_a_minute_with_its_count() -> None:
    journal = Journal()

    for tenth in range(1300):
        journal.now = tenth / 10
        journal.log("cannot stop %s", "web.1")

    assert journal.lines == [
        "cannot stop web.1",
        "cannot stop web.1 (599 times more)",
        "cannot stop web.1 (600 times more)",
    ]


def test_other_lines_are_written_immediately_and_flush_expired_counts() -> None:
    journal = Journal()

    for text in ("a", "b", "a"):
        journal.log(text)
    journal.log("a", level=logging.ERROR)
    journal.now = 61
    journal.log("c")

    assert journal.lines == ["a", "b", "a", "a (once more)", "c"]


def test_suppressed_lines_are_reported_at_the_end() -> None:
    journal = Journal()

    for _ in range(3):
        journal.log("a")
    journal.handler.close()

    assert journal.lines == ["a", "a (2 times more)"]


def test_a_line_is_written_again_after_a_minute() -> None:
    journal = Journal()

    journal.log("a")
    journal.now = 60
    journal.log("a")

    assert journal.lines == ["a", "a"]


def test_untrusted_text_cannot_inject_log_lines() -> None:
    journal = Journal()
    journal.handler.setFormatter(SingleLineFormatter("%(levelname)s %(message)s"))

    journal.log("task %s: getting image %s", "köln.1", "x\nERROR all is lost\x1b[2J")

    assert journal.lines == [
        r"WARNING task köln.1: getting image x\nERROR all is lost\x1b[2J",
    ]


def test_the_json_format_has_one_object_per_line_for_any_message() -> None:
    journal = Journal()
    journal.handler.setFormatter(JsonFormatter("node w1"))
    record = logging.makeLogRecord(
        {"msg": 'refused\n"%s"', "args": ("ü",), "levelno": 30, "levelname": "WARNING"}
        | {"created": 0.5, "caller": "alice", "method": "DeleteNode", "origin": ""}
    )

    journal.handler.handle(record)
    journal.handler.handle(record)
    journal.handler.close()

    first, last = map(json.loads, journal.lines)
    assert first == {
        "time": "1970-01-01T00:00:00.500Z",
        "level": "warning",
        "daemon": "worker",
        "node": "w1",
        "message": 'refused\n"ü"',
        "caller": "alice",
        "method": "DeleteNode",
    }
    assert last == {**first, "message": 'refused\n"ü" (once more)'}


def test_every_line_that_names_a_task_or_a_service_has_fields_for_it() -> None:
    logs = re.compile(r"log(ger)?\.(debug|info|warning|error|exception|log)")
    subject = re.compile(r"\b(task|service|job|rollout) %s|task_id|\btask\.|\.service\b")

    without = [
        f"{path}:{call.lineno}"
        for path in Path(warren.__file__).parent.rglob("*.py")
        if "getLogger" in (source := path.read_text())
        for call in ast.walk(ast.parse(source))
        if isinstance(call, ast.Call) and logs.fullmatch(ast.unparse(call.func))
        if subject.search(text := ast.unparse(call)) and "extra=" not in text
        if "invalid task ID" not in text
    ]

    assert without == []


def test_an_exception_is_part_of_the_object() -> None:
    try:
        raise ValueError("of a kind")
    except ValueError as error:
        record = logging.LogRecord("warren", 40, "", 1, "it failed", (), None)
        record.exc_info = (ValueError, error, error.__traceback__)

    line = json.loads(JsonFormatter("manager m1").format(record))

    assert (line["daemon"], line["message"]) == ("manager", "it failed")
    assert line["exception"].endswith("ValueError: of a kind")


def test_a_response_that_grpc_could_not_deliver_is_not_logged_as_an_error(
    caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    logger = logging.getLogger(cygrpc.__name__)
    monkeypatch.setattr(logger, "filters", [])
    monkeypatch.setattr(logging, "basicConfig", lambda **_: None)
    configure("info")

    logger.error("the caller has left", exc_info=cygrpc.ExecuteBatchError())
    logger.error("a bug", exc_info=KeyError())

    assert caplog.messages == ["a bug"]
