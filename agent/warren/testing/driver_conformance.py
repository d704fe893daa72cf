"""Runs the conformance checks of a volume driver program, for `warren volume check-driver`.

The program is called as the worker calls it, with real storage. The test volumes have random names,
so they cannot be mistaken for real ones, and each check deletes its own. Nothing is deleted once a
new volume turns out to have contents, because the options may then point to somebody's data.
"""

import secrets
import traceback
from collections.abc import AsyncIterator, Awaitable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

from warren.core.volumes import volume_drivers
from warren.drivers.volumes.custom import programs
from warren.model.errors import WarrenError
from warren.model.volume_drivers import SIZE, DriverTraits, parse_size
from warren.model.volumes import Volume, VolumeSpec, VolumeUsage
from warren.testing import volume_contract
from warren.testing.volume_contract import Subject

_DEFAULT_SIZE = "64MiB"


@dataclass(frozen=True, slots=True, kw_only=True)
class Candidate:
    """The program under test."""

    name: str
    program: Path
    host: programs.ProgramHost
    options: Mapping[str, str] = field(default_factory=dict)
    deletes: bool = True
    measures: bool = True


@dataclass(frozen=True, slots=True, kw_only=True)
class CheckResult:
    """The outcome of one check."""

    check: str
    problem: str = ""
    """The reason for a failure, or empty if the check passed."""


async def run(candidate: Candidate) -> AsyncIterator[CheckResult]:
    """Yields the result of each check. Raises InvalidInput for options that the driver lacks."""
    try:
        traits = await programs.describe(candidate.program, candidate.host)
    except WarrenError as error:
        yield CheckResult(check="describe", problem=str(error))
        return
    options = {**({SIZE: _DEFAULT_SIZE} if traits.resizable else {}), **candidate.options}
    volume_drivers.check_options(
        VolumeSpec(name=candidate.name, driver=candidate.name, options=options), traits
    )
    yield CheckResult(check="describe")
    candidate = replace(candidate, options=options)
    checks = (*volume_contract.CHECKS, unmount_releases_the_directory)
    for index, check in enumerate((*checks, *([growth_keeps_data] if traits.resizable else []))):
        volumes = _TestVolumes(candidate, traits)
        problem = await _attempt(check(volumes.subject()))
        is_hopeless = bool(problem) and index == 0
        cleanup = await volumes.clean_up(delete=not is_hopeless)
        yield CheckResult(
            check=check.__name__.replace("_", " "),
            problem="; ".join(filter(None, (problem, cleanup))),
        )
        if is_hopeless:
            return


async def unmount_releases_the_directory(subject: Subject) -> None:
    """Checks that the contents are gone from the path after an unmount, which can be repeated."""
    driver, volume = subject.make(), subject.volume()
    path = await driver.mount(volume)
    (path / "row").write_text("1")

    await driver.unmount(volume)
    await driver.unmount(volume)

    assert not (path / "row").exists()


async def growth_keeps_data(subject: Subject) -> None:
    """Checks that mounting a mounted volume with a larger size grows it."""
    driver, size = subject.make(), parse_size(subject.options[SIZE], SIZE)
    larger = subject.volume(options={**subject.options, SIZE: str(2 * size)})
    path = await driver.mount(subject.volume())
    (path / "row").write_text("1")

    assert await driver.mount(larger) == path
    usage = await driver.measure(larger)

    assert (path / "row").read_text() == "1"
    if usage is not None and usage.problem:
        raise WarrenError(usage.problem)
    assert usage is None or not usage.capacity or usage.capacity > size


async def _attempt(step: Awaitable[None]) -> str:
    try:
        await step
    except AssertionError as error:
        line = traceback.extract_tb(error.__traceback__)[-1].line or ""
        return f"expected {line.removeprefix('assert ')}"
    except (WarrenError, OSError) as error:
        return str(error)
    return ""


class _TestVolumes:
    """Gives the volumes of one check unique names, and remembers them for the cleanup."""

    def __init__(self, candidate: Candidate, traits: DriverTraits) -> None:
        self._candidate = candidate
        self._traits = traits
        self._prefix = f"check-{secrets.token_hex(4)}"
        self._driver = programs.ProgramVolumes(candidate.name, candidate.program, candidate.host)
        self._mounted: dict[str, Volume] = {}

    def subject(self) -> Subject:
        given = self._candidate
        return Subject(
            make=lambda: self,
            driver=given.name,
            options=given.options,
            deletes=given.deletes,
            measures=given.measures,
        )

    async def clean_up(self, *, delete: bool) -> str:
        """Returns what is left behind and why, or ""."""
        left, problems = [], []
        for volume in self._mounted.values():
            step = self._driver.delete(volume) if delete else self._driver.unmount(volume)
            if problem := await _attempt(step):
                problems.append(problem)
            if problem or not delete:
                left.append(volume.directory)
        if left:
            problems.append(f"check whether test volumes remain: {', '.join(left)}")
        return "; ".join(problems)

    async def mount(self, volume: Volume) -> Path:
        own = self._renamed(volume)
        self._mounted[own.directory] = own
        return await self._driver.mount(own)

    async def unmount(self, volume: Volume) -> None:
        await self._driver.unmount(self._renamed(volume))

    async def delete(self, volume: Volume) -> None:
        await self._driver.delete(self._renamed(volume))

    async def measure(self, volume: Volume) -> VolumeUsage | None:
        usage = await self._driver.measure(self._renamed(volume))
        return usage and replace(usage, name=volume.spec.name, id=volume.id)

    def _renamed(self, volume: Volume) -> Volume:
        spec = replace(volume.spec, name=f"{self._prefix}-{volume.spec.name}")
        unique = f"{self._prefix}-{volume.spec.name}-{volume.id}"
        return replace(volume, spec=spec, id=unique, traits=self._traits)
