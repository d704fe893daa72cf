"""Writes `metadata.json` next to each container's logs, so that a log shipper can label them.

The file exists before the container starts, and is replaced atomically when labels change. Its
keys are a public interface (docs/monitor/log-shipping.md). They are listed one by one here, so that
no environment variable or secret can get into it.
"""

import json
import logging
from collections.abc import Mapping
from pathlib import Path

from warren.core.tasks import proxy_sidecar
from warren.files import write_atomic
from warren.model import containers, proxies
from warren.model.assignments import Assignment
from warren.model.tasks import Task
from warren.worker.logs import task_logs

log = logging.getLogger(__name__)

FILE_NAME = "metadata.json"

_Labels = tuple[Mapping[str, str], Mapping[str, str]]
"""The labels of a task's service and of the node. Nothing else in the file can change."""


class MetadataWriter:
    """Keeps the metadata of this node's tasks current. It is removed with their logs."""

    def __init__(self, log_dir: Path, node_name: str) -> None:
        self._log_dir = log_dir
        self._node_name = node_name
        self._written: dict[str, _Labels] = {}
        self._is_failing = False

    def assign(self, assignment: Assignment) -> None:
        """Writes the missing and outdated files. After a failure, the next call tries again."""
        written, failure = {}, None
        for task in assignment.tasks:
            if task.status.state.terminal:
                continue
            service = assignment.services.get(task.service)
            labels = service.labels if service is not None else {}, assignment.labels
            try:
                if self._written.get(task.id) != labels:
                    self._write(task, labels)
                written[task.id] = labels
            except OSError as error:
                failure = error
        if failure is not None and not self._is_failing:
            log.warning("cannot write the metadata of task logs: %s", failure)
        self._written, self._is_failing = written, failure is not None

    def _write(self, task: Task, labels: _Labels) -> None:
        for container, view in containers.by_name(proxy_sidecar.add(task).template).items():
            metadata = {
                "service": task.service,
                "stack": task.template.stack,
                "task": task.name,
                "task_id": task.id,
                "slot": task.slot,
                "revision": task.revision,
                "container": container or task.service,
                "image": "" if container == proxies.CONTAINER else view.image,
                "node": self._node_name,
                "labels": dict(sorted(labels[0].items())),
                "node_labels": dict(sorted(labels[1].items())),
            }
            directory = self._log_dir / task_logs.key_of(task.id, container)
            directory.mkdir(parents=True, exist_ok=True)
            data = f"{json.dumps(metadata)}\n".encode()
            # A new worker writes every file again, so none needs to survive a host crash.
            write_atomic(directory / FILE_NAME, data, mode=0o640, durable=False)
