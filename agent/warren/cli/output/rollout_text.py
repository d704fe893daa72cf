"""Formats a rollout as a one-line progress message, or as the details of `rollout status`."""

from collections.abc import Iterator
from datetime import datetime, timedelta

from warren.model.image_names import with_short_digests
from warren.model.rollouts import Rollout, RolloutPhase, RolloutState, Strategy
from warren.model.units import format_duration
from warren.model.views import FailingTask, RolloutView

BAR_WIDTH = 40


def line(view: RolloutView) -> str:
    """Returns a one-line summary that changes only when the rollout does.

    An example is `web: revision 4 -> 5: 2 of 6 tasks ready, 10 % of the traffic; …`.
    """
    rollout = view.rollout
    shown = [f"{view.ready_new} of {view.replicas} tasks ready"]
    if view.weight is not None:
        shown.append(f"{view.weight} % of the traffic")
    text = f"{view.service}: {format_revisions(rollout)}: {', '.join(shown)}"
    what = rollout.reason if rollout.backwards else view.waiting_for
    if rollout.state is not RolloutState.RUNNING:
        text = f"{text}; {state(rollout)}"
    return with_short_digests(f"{text}; {what}" if what else text)


def status_lines(view: RolloutView, now: datetime) -> list[str]:
    """Returns the full status of a rollout as lines of text."""
    rollout = view.rollout
    rows = [
        ("revision", f"{rollout.from_revision} -> {rollout.to_revision}{_images(view)}"),
        ("rollout", f"{rollout.id}, {rollout.policy.strategy.value}, {_since(rollout, now)}"),
        ("cause", rollout.started_because),
        ("state", format_progress(rollout)),
        ("traffic", _traffic(view)),
        ("pinned", _pinned(rollout)),
        ("new", _tasks(view.tasks_new, view.ready_new)),
        ("old", _tasks(view.tasks_old, view.ready_old)),
        ("serving", f"{view.served} of {view.replicas} (minimum {view.min_healthy})"),
        ("waiting", _waiting_for(view, now)),
        ("reason", rollout.reason),
        *(("failing", failing(task)) for task in view.failing),
        *(
            (
                "analysis",
                f"{each.name}: {each.good} passed, {each.bad} failed in a row: {each.output}",
            )
            for each in rollout.analyses
        ),
    ]
    lines = (f"  {name.ljust(9)}  {with_short_digests(text)}" for name, text in rows if text)
    return [view.service, *lines]


def format_revisions(rollout: Rollout) -> str:
    """Formats the revisions in the rollout's current direction, such as `revision 4 -> 5`."""
    first, last = rollout.from_revision, rollout.to_revision
    return f"revision {last} -> {first}" if rollout.backwards else f"revision {first} -> {last}"


def state(rollout: Rollout) -> str:
    """Formats the rollout's state, such as `rolled back`."""
    return rollout.state.value.replace("_", " ")


def format_progress(rollout: Rollout) -> str:
    """Formats the rollout's state and phase, such as `running, step 2 of 3`."""
    at = "".join(f", {text}" for text in _phase(rollout)) if rollout.live else ""
    return f"{state(rollout)}{at}"


def time_left(until: datetime | None, now: datetime) -> str:
    """Formats the remaining time, such as `1m12s left`.

    Returns an empty string if there is no deadline or it has passed. The cluster's clock may be
    ahead of the local one.
    """
    if until is None or until <= now:
        return ""
    seconds = timedelta(seconds=int((until - now).total_seconds()) or 1)
    return f"{format_duration(seconds)} left"


def failing(task: FailingTask) -> str:
    """Formats a failing task, such as `web.7 on w1: exit code 1; last log line: …`."""
    last = f"; last log line: {task.last_log}" if task.last_log not in task.message else ""
    return f"{task.name} on {task.node}: {task.message}{last}"


def _phase(rollout: Rollout) -> Iterator[str]:
    if rollout.prepares or rollout.concludes:
        job = rollout.policy.before if rollout.prepares else rollout.policy.after
        yield f"{'before' if rollout.prepares else 'after'} job {job.job if job else ''}"
        return
    match rollout.phase:
        case RolloutPhase.STEP:
            yield f"step {rollout.step} of {len(rollout.policy.steps)}"
        case RolloutPhase.REPLACE if rollout.batches:
            yield f"batch {rollout.batches}"
        case RolloutPhase.SURGE:
            yield "starting the new tasks"
        case RolloutPhase.TRIAL:
            yield "testing the new tasks"
        case RolloutPhase.SWITCHED:
            yield "all traffic is on the new tasks"
        case _:
            pass


def _traffic(view: RolloutView) -> str:
    if view.weight is None:
        return ""
    full = round(view.weight * BAR_WIDTH / 100)
    to_revision = view.rollout.to_revision
    return f"{'#' * full}{'.' * (BAR_WIDTH - full)}  {view.weight} % to revision {to_revision}"


def _pinned(rollout: Rollout) -> str:
    """Formats the clients that are currently pinned to the new revision."""
    if rollout.pin is None:
        return ""
    return f"{', '.join(rollout.pin.clients)} to revision {rollout.to_revision}"


def _tasks(count: int, ready: int) -> str:
    noun = "task" if count == 1 else "tasks"
    return f"{count} {noun}, {ready} ready"


def _waiting_for(view: RolloutView, now: datetime) -> str:
    left = time_left(view.until, now)
    return f"{view.waiting_for} ({left})" if left else view.waiting_for


def _images(view: RolloutView) -> str:
    if not view.image_after or view.image_before == view.image_after:
        return f" ({view.image_after})" if view.image_after else ""
    return f" ({view.image_before} -> {view.image_after})"


def _since(rollout: Rollout, now: datetime) -> str:
    by = f" by {rollout.started_by}" if rollout.started_by else ""
    if rollout.ended_at is not None:
        took = rollout.ended_at - rollout.started_at
        return f"took {format_duration(timedelta(seconds=int(took.total_seconds())))}{by}"
    running = max(timedelta(), now - rollout.started_at)
    return f"for {format_duration(timedelta(seconds=int(running.total_seconds())))}{by}"


def strategy_label(rollout: Rollout) -> str:
    """Formats the strategy, with the current step of a canary, such as `canary 2/3`."""
    value = rollout.policy.strategy.value
    if rollout.policy.strategy is Strategy.CANARY and rollout.live and rollout.step:
        return f"{value} {rollout.step}/{len(rollout.policy.steps)}"
    return value
