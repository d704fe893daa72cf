"""Builds the resource usage metrics of tasks. This module does no I/O."""

from collections.abc import Callable, Iterable, Mapping
from types import MappingProxyType

from warren.core.tasks.lifecycle import TaskProgress
from warren.model.identity_ca import ServedIdentity
from warren.model.tasks import Task, TaskState
from warren.model.usages import TaskUsage
from warren.telemetry.exposition import Metric, Sample, metric_family

_TasksWithProgress = Iterable[tuple[Task, TaskProgress]]
_COUNTER, _GAUGE = "counter", "gauge"
_USAGE_METRICS: tuple[tuple[str, str, str, Callable[[TaskUsage], float]], ...] = (
    (
        "cpu_seconds_total",
        _COUNTER,
        "CPU time that a task has used since its container was started.",
        lambda task: task.usage.cpu_seconds,
    ),
    (
        "cpu_throttled_seconds_total",
        _COUNTER,
        "Time that a task was throttled because it reached its CPU limit.",
        lambda task: task.usage.cpu_throttled_seconds,
    ),
    (
        "memory_working_set_bytes",
        _GAUGE,
        "Memory usage of a task, excluding reclaimable page cache.",
        lambda task: task.usage.memory_bytes,
    ),
    (
        "memory_limit_bytes",
        _GAUGE,
        "Memory limit of a task, or 0 if it has none.",
        lambda task: task.memory_limit_bytes,
    ),
    (
        "network_receive_bytes_total",
        _COUNTER,
        "Bytes received by a task.",
        lambda task: task.usage.received_bytes,
    ),
    (
        "network_transmit_bytes_total",
        _COUNTER,
        "Bytes sent by a task.",
        lambda task: task.usage.sent_bytes,
    ),
    (
        "processes",
        _GAUGE,
        "Number of processes and threads in a task.",
        lambda task: task.usage.processes,
    ),
    (
        "oom_kills_total",
        _COUNTER,
        "Processes of a task that were killed because it reached its memory limit.",
        lambda task: task.usage.oom_kills,
    ),
)


def of_tasks(
    usages: Iterable[TaskUsage],
    tasks: Iterable[Task],
    progress: Mapping[str, TaskProgress] = MappingProxyType({}),
) -> tuple[Metric, ...]:
    """Returns the task metrics, labeled by task name.

    IDs change with every rollout, so only `task_info` has them. If a task and its replacement have
    the same name, the later one in `usages` is used. `progress` is keyed by task ID, and also
    covers tasks that are not running.
    """
    shown = {each.name: each for each in usages}.values()
    known = {task.id: task for task in tasks}
    usage_metrics = (
        metric_family(
            f"task_{name}",
            text,
            [Sample(labels=_labels(task), value=value(task)) for task in shown],
            kind=kind,
        )
        for name, kind, text, value in _USAGE_METRICS
    )
    info = [
        Sample(labels={**_labels(task), **_info_labels(known[task.task_id])}, value=1)
        for task in shown
        if task.task_id in known
    ]
    by_age = sorted(known.values(), key=lambda task: task.created_at)
    tracked = [(task, progress[task.id]) for task in by_age if task.id in progress]
    return (
        *usage_metrics,
        _restarts(shown, tracked),
        _out_of_memory(tracked),
        metric_family("task_info", "ID, image and revision of a task, as labels. Always 1.", info),
    )


def of_identities(served: Iterable[ServedIdentity], tasks: Iterable[Task]) -> tuple[Metric, ...]:
    """Returns the expiry of the certificates in use, or nothing if no task has an identity.

    If a task and its replacement have the same name, the certificate that expires first is used.
    """
    known = {task.id: task for task in tasks}
    expiries = {
        (task.service, task.name): each.expires_at.timestamp()
        for each in sorted(served, key=lambda each: each.expires_at, reverse=True)
        if (task := known.get(each.task_id)) is not None
    }
    samples = [
        Sample(labels={"service": service, "task": name}, value=value)
        for (service, name), value in sorted(expiries.items())
    ]
    text = "Time at which the identity certificate that a task or its proxy uses expires."
    name = "task_identity_expires_timestamp_seconds"
    return (metric_family(name, text, samples),) if samples else ()


def _restarts(usages: Iterable[TaskUsage], tracked: _TasksWithProgress) -> Metric:
    """Returns restart counts. These come from the progress, as scrapes miss a crash-looping
    task.
    """
    counts = {(each.service, each.name): each.restarts for each in usages}
    for task, progress in tracked:
        if task.wanted and not progress.status.state.terminal:
            is_next = progress.status.state is not TaskState.RUNNING
            counts[task.service, task.name] = max(0, progress.attempt - is_next)
    text = "Number of times that a task was restarted on this node."
    return metric_family("task_restarts_total", text, _samples(counts), kind=_COUNTER)


def _out_of_memory(tracked: _TasksWithProgress) -> Metric:
    """Returns OOM times. A counter would not do: `increase` misses a kill before the first
    scrape.
    """
    times = {
        (task.service, task.name): progress.out_of_memory_at.timestamp()
        for task, progress in tracked
        if progress.out_of_memory_at is not None
    }
    text = "Unix time at which the container of a task was last OOM-killed."
    return metric_family("task_last_oom_timestamp_seconds", text, _samples(times))


def _samples(values: Mapping[tuple[str, str], float]) -> list[Sample]:
    return [
        Sample(labels={"service": service, "task": name}, value=value)
        for (service, name), value in sorted(values.items())
    ]


def _labels(task: TaskUsage) -> dict[str, str]:
    return {"service": task.service, "task": task.name}


def _info_labels(task: Task) -> dict[str, str]:
    return {"id": task.id, "image": task.template.image, "revision": str(task.revision)}
