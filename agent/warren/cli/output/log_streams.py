"""Reads and merges the log lines of services, tasks and job runs."""

import argparse
import heapq
import queue
import threading
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from warren.cli import common
from warren.model import containers
from warren.model.errors import NotFound, WarrenError

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.views import LogLine

_BUFFERED_LINES = 1000
"""The maximum number of lines that are buffered before they are printed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LogSource:
    """A service, job run or task whose logs are read."""

    service: str = ""
    task: str = ""
    run: int = 0
    """The run number of a job, or 0 for the latest run."""
    container: str = ""
    """The sidecar to read. Its name is added to the task ID of each line."""


def lines(
    options: argparse.Namespace, client: "Client", sources: Sequence[LogSource]
) -> Iterator["LogLine"]:
    """Returns the lines of all sources in time order, or in arrival order with `--follow`."""
    if len(sources) == 1:
        return _lines_of(options, client, sources[0])
    if options.follow:
        return _follow_all(options, sources)
    return heapq.merge(
        *(_lines_of(options, client, source) for source in sources), key=lambda line: line.time
    )


def _lines_of(
    options: argparse.Namespace, client: "Client", source: LogSource
) -> Iterator["LogLine"]:
    try:
        found = client.logs(
            service=source.service,
            task=source.task,
            container=source.container or options.container,
            run=source.run,
            follow=options.follow,
            tail=options.tail,
            since=options.since,
            until=options.until,
            on_notice=common.print_stderr,
        )
        for line in found:
            yield replace(line, task_id=containers.qualified(line.task_id, source.container))
    except NotFound:
        if source.service:
            raise
        raise NotFound(f"no service or task named {source.task}") from None


def _follow_all(options: argparse.Namespace, sources: Sequence[LogSource]) -> Iterator["LogLine"]:
    """Follows each source over its own connection. An error in one source stops all of them."""
    read: queue.Queue[LogLine | WarrenError | None] = queue.Queue(_BUFFERED_LINES)

    def follow(source: LogSource) -> None:
        try:
            with common.client(options) as client:
                for line in _lines_of(options, client, source):
                    read.put(line)
        except WarrenError as error:
            read.put(error)
        else:
            read.put(None)

    for source in sources:
        threading.Thread(target=follow, args=(source,), daemon=True).start()
    left = len(sources)
    while left:
        found = read.get()
        if isinstance(found, WarrenError):
            raise found
        if found is None:
            left -= 1
        else:
            yield found
