"""Expands placeholders such as `$(WARREN_SLOT)` in a task's command, args, env and host name.

A service opts in with `placeholders`, so the text of all other services stays literal. The syntax
is that of Kubernetes, which neither Jinja nor YAML interprets. Only names that start with `WARREN_`
are placeholders, so a script's own `$(date)` stays as it is, and `$$(WARREN_SLOT)` is an escape.
The API validates the names, and the worker expands them before each start.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace

from warren.model import containers
from warren.model.services import TaskTemplate
from warren.model.tasks import Task

SLOT = "WARREN_SLOT"
SERVICE = "WARREN_SERVICE"
NODE = "WARREN_NODE"
NODE_ID = "WARREN_NODE_ID"
TASK = "WARREN_TASK"
TASK_ID = "WARREN_TASK_ID"
NAMES = (SLOT, SERVICE, NODE, NODE_ID, TASK, TASK_ID)
_LABEL_CHARACTERS_MAX = 63
_PLACEHOLDER = re.compile(r"(\$?)\$\((WARREN_\w*)\)", re.IGNORECASE)
"""It also matches lower-case names, so that validation can point them out."""


def reference(name: str) -> str:
    """Returns the placeholder with this name."""
    return f"$({name})"


def names_in(text: str) -> tuple[str, ...]:
    """Returns the names of the text's placeholders, including unknown ones."""
    return tuple(name for escaped, name in _PLACEHOLDER.findall(text) if not escaped)


def texts_of(template: TaskTemplate, path: str) -> Iterator[tuple[str, str]]:
    """Yields the path and value of each text in which placeholders are expanded."""
    yield f"{path}.hostname", template.hostname
    for prefix, view in containers.by_path(template, path).items():
        for key, words in (("command", view.command), ("args", view.args)):
            yield from ((f"{prefix}.{key}[{index}]", word) for index, word in enumerate(words))
        yield from ((f"{prefix}.env.{name}", value) for name, value in view.env.items())


def expand(text: str, values: Mapping[str, str]) -> str:
    """Replaces the placeholders in one pass. Those without a value stay as they are."""
    return _PLACEHOLDER.sub(
        lambda found: found[0][1:] if found[1] else values.get(found[2], found[0]), text
    )


def expand_task(task: Task, node_name: str) -> Task:
    """Returns the task with the placeholders of all its containers expanded."""
    if not task.template.placeholders:
        return task
    values = _values(task, node_name)

    def expand_container(_: str, view: TaskTemplate) -> TaskTemplate:
        return replace(
            view,
            command=tuple(expand(each, values) for each in view.command),
            args=tuple(expand(each, values) for each in view.args),
            env={name: expand(value, values) for name, value in view.env.items()},
        )

    template = containers.map_containers(task.template, expand_container)
    hostname = host_name(task, node_name) if template.hostname else ""
    return replace(task, template=replace(template, hostname=hostname, placeholders=False))


def host_name(task: Task, node_name: str) -> str:
    """Returns the host name that the task has on the node."""
    if not (task.template.placeholders and task.template.hostname):
        return task.host_name
    expanded = expand(task.template.hostname, _values(task, node_name))
    return expanded[:_LABEL_CHARACTERS_MAX].rstrip("-")  # A node's name may be of any length.


def _values(task: Task, node_name: str) -> Mapping[str, str]:
    return {
        SLOT: str(task.slot),
        SERVICE: task.service,
        NODE: node_name,
        NODE_ID: task.node_id,
        TASK: task.name,
        TASK_ID: task.id,
    }
