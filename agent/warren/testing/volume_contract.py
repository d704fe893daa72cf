"""Provides the contract tests for volume drivers, which driver authors can run against their own.

    @pytest.mark.parametrize("check", volume_contract.CHECKS, ids=lambda check: check.__name__)
    def test_my_driver_meets_the_contract(check, tmp_path):
        asyncio.run(check(Subject(make=lambda: MyVolumes(tmp_path))))

The tests need the driver's own prerequisites, and permission to write to what it mounts. Each check
starts with a volume that does not exist yet. The docstrings of `VolumeDriver` describe the
contract.
"""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime

from warren.drivers.volumes.protocols import VolumeDriver
from warren.model.volumes import Volume, VolumeSpec

_NOW = datetime(2026, 6, 1, 12, tzinfo=UTC)


@dataclass(frozen=True, slots=True, kw_only=True)
class Subject:
    """The driver under test."""

    make: Callable[[], VolumeDriver]
    """A factory for a new driver instance on the same host, as after an agent restart."""
    driver: str = "local"
    """The driver's name."""
    options: Mapping[str, str] = field(default_factory=dict)
    """The options of the test volumes."""
    other_options: Mapping[str, str] | None = None
    """The options of a second volume, for drivers whose options identify the volume."""
    deletes: bool = True
    """True if removing a volume deletes its data, or False if the data is managed externally."""
    measures: bool = True
    """True if the driver reports the size of a volume."""

    def volume(self, name: str = "data", id: str = "v1", **spec: object) -> Volume:  # noqa: A002
        """Builds a volume that uses the driver."""
        given = {"options": self.options, **spec}
        return Volume(
            spec=VolumeSpec(name=name, driver=self.driver, **given),  # type: ignore[arg-type]
            id=id,
            version=1,
            created_at=_NOW,
            updated_at=_NOW,
        )


async def a_new_volume_is_an_empty_directory_to_write_to(subject: Subject) -> None:
    path = await subject.make().mount(subject.volume())

    assert path.is_absolute()
    assert list(path.iterdir()) == []
    (path / "row").write_text("1")


async def contents_persist(subject: Subject) -> None:
    """Checks that the contents survive a repeated mount, an unmount and an agent restart."""
    driver, volume = subject.make(), subject.volume()
    path = await driver.mount(volume)
    (path / "row").write_text("1")

    assert await driver.mount(volume) == path
    assert (path / "row").read_text() == "1"
    await driver.unmount(volume)
    again = await subject.make().mount(volume)
    assert (again / "row").read_text() == "1"


async def changed_mode_persists(subject: Subject) -> None:
    """Checks that a changed mode is kept. Databases set their own and reject any other."""
    driver, volume = subject.make(), subject.volume()
    path = await driver.mount(volume)
    path.chmod(0o700)

    again = await driver.mount(volume)

    assert again.stat().st_mode & 0o7777 == 0o700


async def volumes_are_isolated(subject: Subject) -> None:
    """Checks that volumes are isolated, even from an earlier one with the same name."""
    driver = subject.make()
    options = subject.other_options if subject.other_options is not None else subject.options
    others = [subject.volume("logs", options=options)]
    if subject.deletes:
        others.append(subject.volume(id="v2"))
    path = await driver.mount(subject.volume())
    (path / "row").write_text("1")

    for other in others:
        assert list((await driver.mount(other)).iterdir()) == []


async def delete_removes_data(subject: Subject) -> None:
    driver, volume = subject.make(), subject.volume()
    path = await driver.mount(volume)
    (path / "directory").mkdir()
    (path / "directory" / "row").write_text("1")
    await driver.unmount(volume)

    await driver.delete(volume)
    await driver.delete(volume)

    after = await driver.mount(volume)
    assert (list(after.iterdir()) == []) is subject.deletes


async def deleting_one_leaves_the_others(subject: Subject) -> None:
    driver, volume = subject.make(), subject.volume()
    options = subject.other_options if subject.other_options is not None else subject.options
    other = subject.volume("logs", options=options)
    (await driver.mount(other) / "row").write_text("1")
    await driver.mount(volume)
    await driver.unmount(volume)

    await driver.delete(volume)

    assert (await driver.mount(other) / "row").read_text() == "1"


async def missing_volume_is_not_an_error(subject: Subject) -> None:
    """Checks that unmounting, deleting or measuring a nonexistent volume succeeds."""
    driver, volume = subject.make(), subject.volume()

    await driver.unmount(volume)
    await driver.delete(volume)

    assert await driver.measure(volume) is None


async def size_reflects_written_data(subject: Subject) -> None:
    driver, volume = subject.make(), subject.volume()
    path = await driver.mount(volume)
    before = await driver.measure(volume)
    (path / "row").write_bytes(b"1" * 100_000)

    after = await driver.measure(volume)

    if not subject.measures:
        assert (before, after) == (None, None)
        return
    assert before is not None
    assert after is not None
    assert (after.name, after.id, after.path) == ("data", "v1", str(path))
    assert 90_000 < after.size - before.size < 120_000


CHECKS: tuple[Callable[[Subject], Awaitable[None]], ...] = (
    a_new_volume_is_an_empty_directory_to_write_to,
    contents_persist,
    changed_mode_persists,
    volumes_are_isolated,
    delete_removes_data,
    deleting_one_leaves_the_others,
    missing_volume_is_not_an_error,
    size_reflects_written_data,
)


# These names were released and remain as aliases.
what_is_in_it_stays = contents_persist
what_a_task_made_of_its_owner_and_mode_stays = changed_mode_persists
volumes_are_apart = volumes_are_isolated
what_is_deleted_is_gone = delete_removes_data
nothing_is_no_trouble = missing_volume_is_not_an_error
its_size_is_what_was_written = size_reflects_written_data
LAWS = CHECKS
