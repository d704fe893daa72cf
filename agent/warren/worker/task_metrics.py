"""What tasks use, as metrics. Pure."""

from collections.abc import Callable, Iterable, Mapping
from types import MappingProxyType

from warren.api.exposition import Metric, Sample, many
from warren.core.tasks.task import TaskProgress
from warren.model.tasks import Task, TaskState
from warren.model.usages import TaskUsage

_Followed = Iterable[tuple[Task, TaskProgress]]
_COUNTER, _GAUGE = "counter", "gauge"
_FIGURES: tuple[tuple[str, str, str, Callable[[TaskUsage], float]], ...] = (
    (
        "cpu_seconds_total",
        _COUNTER,
        "CPU time that a task has used since its container was started.",
        lambda task: task.usage.cpu_seconds,
    ),
    (
        "cpu_throttled_seconds_total",
        _COUNTER,
        "Time in which a task had to wait because it had reached its CPU limit.",
        lambda task: task.usage.cpu_throttled_seconds,
    ),
    (
        "memory_working_set_bytes",
        _GAUGE,
        "Memory of a task, without cached files that can be dropped at once.",
        lambda task: task.usage.memory_bytes,
    ),
    (
        "memory_limit_bytes",
        _GAUGE,
        "Most memory that a task may have; 0: it has no limit.",
        lambda task: task.memory_limit_bytes,
    ),
    (
        "network_receive_bytes_total",
        _COUNTER,
        "Received by a task.",
        lambda task: task.usage.received_bytes,
    ),
    (
        "network_transmit_bytes_total",
        _COUNTER,
        "Sent by a task.",
        lambda task: task.usage.sent_bytes,
    ),
    (
        "processes",
        _GAUGE,
        "Processes and threads of a task.",
        lambda task: task.usage.processes,
    ),
    (
        "oom_kills_total",
        _COUNTER,
        "Processes of a task that were killed because its memory was at the limit.",
        lambda task: task.usage.oom_kills,
    ),
)


def of_tasks(
    usages: Iterable[TaskUsage],
    tasks: Iterable[Task],
    progress: Mapping[str, TaskProgress] = MappingProxyType({}),
) -> tuple[Metric, ...]:
    """By the names of tasks. Ids, which are new with every rollout, are in `task_info` alone. Of
    two with the same name, one of which replaces the other, the later of `usages` counts.
    `progress` is by task id, and covers the tasks that are not running too."""
    shown = {each.name: each for each in usages}.values()
    known = {task.id: task for task in tasks}
    figures = (
        many(
            f"task_{name}",
            text,
            [Sample(labels=_labels(task), value=value(task)) for task in shown],
            kind=kind,
        )
        for name, kind, text, value in _FIGURES
    )
    info = [
        Sample(labels={**_labels(task), **_what(known[task.task_id])}, value=1)
        for task in shown
        if task.task_id in known
    ]
    by_age = sorted(known.values(), key=lambda task: task.created_at)
    followed = [(task, progress[task.id]) for task in by_age if task.id in progress]
    return (
        *figures,
        _restarts(shown, followed),
        _out_of_memory(followed),
        many("task_info", "Always 1; the labels say what runs.", info),
    )


def _restarts(usages: Iterable[TaskUsage], followed: _Followed) -> Metric:
    """A task that exits at once is never running at a scrape, so its progress has the count."""
    counts = {(each.service, each.name): each.restarts for each in usages}
    for task, progress in followed:
        if task.wanted and not progress.status.state.terminal:
            is_next = progress.status.state is not TaskState.RUNNING
            counts[task.service, task.name] = max(0, progress.attempt - is_next)
    text = "How often the process of a task was started again on this node."
    return many("task_restarts_total", text, _samples(counts), kind=_COUNTER)


def _out_of_memory(followed: _Followed) -> Metric:
    """A time and not a counter: `increase` misses a kill that comes before the first scrape."""
    times = {
        (task.service, task.name): progress.out_of_memory_at.timestamp()
        for task, progress in followed
        if progress.out_of_memory_at is not None
    }
    text = "When the container of a task last ended because it was out of memory, in Unix time."
    return many("task_last_oom_timestamp_seconds", text, _samples(times))


def _samples(values: Mapping[tuple[str, str], float]) -> list[Sample]:
    return [
        Sample(labels={"service": service, "task": name}, value=value)
        for (service, name), value in sorted(values.items())
    ]


def _labels(task: TaskUsage) -> dict[str, str]:
    return {"service": task.service, "task": task.name}


def _what(task: Task) -> dict[str, str]:
    return {"id": task.id, "image": task.template.image, "revision": str(task.revision)}
