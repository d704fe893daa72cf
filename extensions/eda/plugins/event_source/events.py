# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Provides an `ansible-rulebook` event source for the events of a Warren cluster."""

from __future__ import annotations

import asyncio
import importlib
import json
import logging
import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any
from unittest import mock

try:
    # ansible-rulebook forks for each action, and gRPC's fork handlers can abort that child while a
    # poll is in progress. gRPC reads the variable at import time, and again for its first channel.
    # The actions must not inherit it.
    with mock.patch.dict(os.environ, GRPC_ENABLE_FORK_SUPPORT="0"):
        importlib.import_module("grpc").insecure_channel("unix:unused").close()

    from warren import files
    from warren.client import connect, renewal
    from warren.client.bookmarks import START, Bookmark
    from warren.model.errors import DeadlineExceeded, InvalidInput, Unavailable
    from warren.model.events import Event
    from warren.reports import change_reports
except ImportError as error:
    raise ImportError(
        f"warren.core.events requires this collection's warren-cluster Python package ({error}): "
        "run pip install ./agent in the collection's directory"
    ) from error

DOCUMENTATION = r"""
---
short_description: Receive the events of a Warren cluster
description:
  - Each event has C(kind), C(message) and C(at) and, if applicable, C(service), C(task),
    C(node), C(resource_kind) and C(resource_name), as printed by C(warren events -o json).
  - Sequences that Ansible would evaluate get a space after their first character, so a log line
    with C({{ a }}) arrives as C({ { a }}).
  - If a manager becomes unavailable, the source fails over to another one. An event may then be
    delivered twice.
  - The cluster and credentials are selected in the same way as in this collection's modules.
options:
  endpoints:
    description: Manager addresses, as C(host:port).
    type: list
    elements: str
  ca_cert:
    description: Path of the cluster's CA certificate.
    type: path
  client_cert:
    description: Path of the client certificate.
    type: path
  client_key:
    description: Path of the client's private key.
    type: path
  context:
    description: Name of a context to use instead of O(endpoints).
    type: str
  timeout:
    description: Timeout for each API call, in seconds.
    type: float
    default: 10
  state_file:
    description:
      - Path of a file that stores the position of the last event read. A restarted rulebook resumes
        from there.
      - If this option is omitted or the file does not exist, only events that occur after startup
        are delivered.
    type: path
"""

EXAMPLES = r"""
- name: Handle cluster events
  hosts: all
  sources:
    - warren.core.events:
        context: demo
        state_file: /var/lib/rulebooks/demo.json
  rules:
    - name: Report a node that is down
      condition: event.kind == "node_down"
      action:
        debug:
          msg: "{{ event.message }}"
"""

CONNECTION = ("endpoints", "ca_cert", "client_cert", "client_key", "context", "timeout")
POLL_INTERVAL = 1.0
"""The interval between polls for new events, in seconds."""
EVALUATED = re.compile(
    r"""
      \{ (?= [{%\#] )                                    # a Jinja expression, statement or comment
    | \\ (?= (?:x|u00|U000000) (?:7[bB]|2[35]) | N\{ )   # an escape that key=value arguments decode
    | \$ (?= ANSIBLE_VAULT )                             # ansible-rulebook would try to decrypt it
    """,
    re.VERBOSE,
)
"""The first character of each sequence that Ansible or ansible-rulebook would interpret."""

logger = logging.getLogger(__name__)


async def main(queue: asyncio.Queue[dict[str, Any]], args: Mapping[str, Any]) -> None:
    """Puts cluster events into the queue until it is cancelled."""
    reader = EventReader(args)
    while True:
        for event in await asyncio.to_thread(reader.poll):
            await queue.put(inert(change_reports.event(event)))
            reader.advance(event)
        await asyncio.sleep(POLL_INTERVAL)


def inert(value: Any) -> Any:
    """Returns the value with template syntax broken up in every string and key.

    Events quote task logs. ansible-rulebook writes them into playbooks and extra variables, which
    Ansible trusts and evaluates. No `!unsafe` tag survives the rule engine, so the text itself has
    to change.
    """
    match value:
        case str():
            return EVALUATED.sub(r"\g<0> ", value)
        case Mapping():
            return {inert(key): inert(item) for key, item in value.items()}
        case list() | tuple():
            return [inert(item) for item in value]
        case _:
            return value


class EventReader:
    """Polls for events instead of streaming them, so that a rulebook can exit without blocking."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        if unknown := sorted(set(options) - {*CONNECTION, "state_file"}):
            known = ", ".join((*CONNECTION, "state_file"))
            raise InvalidInput(
                f"is not an option of warren.core.events; valid options are {known}",
                path=unknown[0],
            )
        connection = {name: options[name] for name in CONNECTION if options.get(name)}
        if isinstance(connection.get("endpoints"), str):
            connection["endpoints"] = connection["endpoints"].replace(",", " ").split()
        self._timeout = float(connection.setdefault("timeout", 10.0))
        self._client = connect(**connection)
        self._file = Path(options["state_file"]) if options.get("state_file") else None
        self._bookmark = _load(self._file) if self._file and self._file.exists() else None
        self._initialized = False

    def poll(self) -> tuple[Event, ...]:
        """Returns the events after the bookmark, or nothing if no manager responds."""
        try:
            renewal.renew(self._client)
            if not self._initialized:
                self._initialize()
            return tuple(self._events(self._bookmark or START))
        except (DeadlineExceeded, Unavailable) as error:
            logger.warning("warren.core.events: %s", error)
            return ()

    def advance(self, event: Event) -> None:
        """Advances the bookmark past the event."""
        self._save_bookmark((self._bookmark or START).moved(event))

    def _initialize(self) -> None:
        """Skips past events if there is no bookmark, or if a restore has reset the cluster's log
        index.
        """
        newest = START
        for event in self._events(START):
            newest = newest.moved(event)
        if self._bookmark is None or 0 < newest.index < self._bookmark.index:
            self._save_bookmark(newest)
        self._initialized = True

    def _events(self, bookmark: Bookmark) -> Iterator[Event]:
        return self._client.events(after=bookmark, timeout=self._timeout)

    def _save_bookmark(self, bookmark: Bookmark) -> None:
        self._bookmark = bookmark
        if self._file:
            text = json.dumps({"index": bookmark.index, "messages": bookmark.messages})
            files.write_atomic(self._file, text.encode(), durable=False)


def _load(path: Path) -> Bookmark:
    try:
        data = json.loads(path.read_text())
        return Bookmark(index=int(data["index"]), messages=tuple(data["messages"]))
    except (KeyError, TypeError, ValueError):
        message = (
            f"{path} was not written by warren.core.events: remove it, or specify another file"
        )
        raise InvalidInput(message, path="state_file") from None
