# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Events of a Warren cluster for rulebooks, as `ansible-rulebook` loads them."""

from __future__ import annotations

import asyncio
import json
import logging
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

try:
    from warren import files
    from warren.client import connect, renewal, reports
    from warren.client.bookmarks import START, Bookmark
    from warren.model.errors import DeadlineExceeded, InvalidInput, Unavailable
    from warren.model.events import Event
except ImportError as error:
    raise ImportError(
        f"warren.core.events needs the Python package warren-cluster of this collection ({error}): "
        "run pip install ./agent in the collection's directory"
    ) from error

DOCUMENTATION = r"""
---
short_description: Receive the events of a Warren cluster
description:
  - Each event has C(kind), C(message) and C(at) and, where they apply, C(service), C(task) and C(node), as
    C(warren events -o json) prints them.
  - Text that Ansible would evaluate gets a space after its first character, so a log line with C({{ a }}) arrives
    as C({ { a }}).
  - It goes on with another manager when one is lost. An event may come twice then.
  - Where the cluster is and who asks is found as by the modules of this collection.
options:
  endpoints:
    description: Managers, as C(host:port).
    type: list
    elements: str
  ca_cert:
    description: File with the certificate of the cluster's CA.
    type: path
  client_cert:
    description: File with the client certificate.
    type: path
  client_key:
    description: File with its key.
    type: path
  context:
    description: Name of a context, instead of O(endpoints).
    type: str
  timeout:
    description: Seconds that a call may take.
    type: float
    default: 10
  state_file:
    description:
      - File that keeps how far events were read. A rulebook that is started again goes on there.
      - Without it, or without the file, the first event is the first one after the start.
    type: path
"""

EXAMPLES = r"""
- name: Events of the cluster
  hosts: all
  sources:
    - warren.core.events:
        context: demo
        state_file: /var/lib/rulebooks/demo.json
  rules:
    - name: A node is down
      condition: event.kind == "node_down"
      action:
        debug:
          msg: "{{ event.message }}"
"""

CONNECTION = ("endpoints", "ca_cert", "client_cert", "client_key", "context", "timeout")
PAUSE = 1.0
"""Seconds between two questions for news."""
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
    """Put what happens into the queue, for ever."""
    reader = Reader(args)
    while True:
        for event in await asyncio.to_thread(reader.news):
            await queue.put(inert(reports.event(event)))
            reader.go_behind(event)
        await asyncio.sleep(PAUSE)


def inert(value: Any) -> Any:
    """Return the value with template syntax broken up in every string and key.

    Events quote what tasks log. ansible-rulebook writes them into playbooks and extra variables,
    which Ansible trusts and evaluates. No `!unsafe` tag survives the rule engine, so the text
    itself has to change.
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


class Reader:
    """Asks for events again and again, so that a rulebook that ends need not wait for an answer."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        if unknown := sorted(set(options) - {*CONNECTION, "state_file"}):
            known = ", ".join((*CONNECTION, "state_file"))
            raise InvalidInput(f"is not an option of warren.core.events: {known}", path=unknown[0])
        wanted = {name: options[name] for name in CONNECTION if options.get(name)}
        if isinstance(wanted.get("endpoints"), str):
            wanted["endpoints"] = wanted["endpoints"].replace(",", " ").split()
        self._timeout = float(wanted.setdefault("timeout", 10.0))
        self._client = connect(**wanted)
        self._file = Path(options["state_file"]) if options.get("state_file") else None
        self._bookmark = _load(self._file) if self._file and self._file.exists() else None
        self._begun = False

    def news(self) -> tuple[Event, ...]:
        """What has happened since the last event that was read; nothing while no manager answers."""
        try:
            renewal.renew(self._client)
            if not self._begun:
                self._begin()
            return tuple(self._events(self._bookmark or START))
        except (DeadlineExceeded, Unavailable) as error:
            logger.warning("warren.core.events: %s", error)
            return ()

    def go_behind(self, event: Event) -> None:
        """The event was read."""
        self._keep((self._bookmark or START).moved(event))

    def _begin(self) -> None:
        """Old events are no news. A cluster that was restored has begun to count anew."""
        newest = START
        for event in self._events(START):
            newest = newest.moved(event)
        if self._bookmark is None or 0 < newest.index < self._bookmark.index:
            self._keep(newest)
        self._begun = True

    def _events(self, bookmark: Bookmark) -> Iterator[Event]:
        return self._client.events(after=bookmark, timeout=self._timeout)

    def _keep(self, bookmark: Bookmark) -> None:
        self._bookmark = bookmark
        if self._file:
            text = json.dumps({"index": bookmark.index, "messages": bookmark.messages})
            files.write_whole(self._file, text.encode(), durable=False)


def _load(path: Path) -> Bookmark:
    try:
        data = json.loads(path.read_text())
        return Bookmark(index=int(data["index"]), messages=tuple(data["messages"]))
    except (KeyError, TypeError, ValueError):
        message = f"{path} was not written by warren.core.events: remove it, or name another file"
        raise InvalidInput(message, path="state_file") from None
