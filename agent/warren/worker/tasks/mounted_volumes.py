"""Remembers the volumes that a driver may have mounted, until it has unmounted them.

Shared storage can stay locked for other nodes until then. By that time, the volume may have left
the node's assignment, and the agent may have restarted.
"""

from pathlib import Path

from google.protobuf.message import DecodeError

from warren.api import convert, warren_pb2
from warren.config import Config
from warren.drivers.host import fallbacks
from warren.drivers.volumes.custom.programs import ProgramHost, ProgramVolumes
from warren.files import write_atomic
from warren.model.errors import DriverError
from warren.model.volumes import LOCAL, Volume

DIRECTORY_NAME = "mounted-volumes"


class MountedVolumes:
    """The volumes by their `directory`. A record that cannot be written lasts until the exit."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.by_directory: dict[str, Volume] = {}
        for file in path.glob("*.pb"):
            try:
                message = warren_pb2.Volume.FromString(file.read_bytes())
            except (OSError, DecodeError) as error:
                fallbacks.report(f"the record of a mount in {file} is ignored", error)
            else:
                self.by_directory[file.stem] = convert.from_message(message, Volume)

    def add(self, volume: Volume) -> None:
        """Records a volume before it is mounted. The driver `local` mounts nothing."""
        if volume.spec.driver != LOCAL and self.by_directory.get(volume.directory) != volume:
            self.by_directory[volume.directory] = volume
            with fallbacks.on_os_error("a restarted agent may leave a volume mounted"):
                self._path.mkdir(mode=0o700, parents=True, exist_ok=True)
                write_atomic(self._file(volume), convert.to_message(volume).SerializeToString())

    def discard(self, volume: Volume) -> None:
        """Forgets a volume that its driver has unmounted."""
        if self.by_directory.pop(volume.directory, None) is not None:
            with fallbacks.on_os_error("a restarted agent may unmount a volume again"):
                self._file(volume).unlink(missing_ok=True)

    def _file(self, volume: Volume) -> Path:
        return self._path / f"{volume.directory}.pb"


async def release_all(config: Config) -> list[str]:
    """Has driver programs unmount their volumes while no agent runs, and returns the errors."""
    host = ProgramHost(mounts_dir=config.mounts_dir, volumes_dir=config.volumes_dir)
    mounted, errors = MountedVolumes(config.state_dir / "worker" / DIRECTORY_NAME), []
    for volume in mounted.by_directory.values():
        if volume.traits is not None:
            name = volume.spec.driver
            try:
                await ProgramVolumes(name, config.volume_drivers_dir / name, host).unmount(volume)
            except DriverError as error:
                errors.append(str(error))
    return errors
