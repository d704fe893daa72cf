"""Decides whether a proxy that does not respond is frozen, or only slow.

A restart ends all of a task's connections, and adds load to a host that may be overloaded already.
A proxy is therefore restarted early only if it also uses no CPU time. Silence is counted in samples
instead of seconds, so a pause of the agent or of the whole host counts only once.
"""

from dataclasses import dataclass

SAMPLE_SECONDS = 1.0
IDLE_SAMPLES_MAX = 4
SAMPLES_MAX = 60
"""The limit for a proxy that does use CPU time, such as one whose socket is gone."""
_PROGRESS_SECONDS = 0.001
"""The least CPU time that counts as work. The master process of a frozen worker uses less."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Silence:
    """The samples that were taken since a proxy last responded."""

    samples: int = 0
    idle_samples: int = 0
    """The number of samples since the proxy last used CPU time."""
    cpu_seconds: float | None = None
    """The proxy's total CPU time at that point, or None if it is unknown."""

    @property
    def is_frozen(self) -> bool:
        """True if the proxy should be restarted."""
        return self.idle_samples >= IDLE_SAMPLES_MAX or self.samples >= SAMPLES_MAX


def record(silence: Silence, cpu_seconds: float | None) -> Silence:
    """Returns the silence with one more sample of the proxy's total CPU time."""
    samples, before = silence.samples + 1, silence.cpu_seconds
    if before is None or cpu_seconds is None or cpu_seconds - before >= _PROGRESS_SECONDS:
        return Silence(samples=samples, cpu_seconds=cpu_seconds)
    return Silence(samples=samples, idle_samples=silence.idle_samples + 1, cpu_seconds=before)
