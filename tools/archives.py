"""Writes tar archives whose bytes depend only on the names and contents of their files."""

import io
import tarfile
from collections.abc import Mapping
from pathlib import Path

MODIFIED = 1577836800
"""The time of every file. The agent's wheel has the same one."""


def write(archive: Path, directory: str, files: Mapping[str, Path | bytes]) -> None:
    """Writes the files below one directory. They are not compressed, because most already are."""
    with tarfile.open(archive, "w", format=tarfile.PAX_FORMAT) as tar:
        for name, content in sorted(files.items()):
            member = tarfile.TarInfo(f"{directory}/{name}")
            member.mtime = MODIFIED
            with content.open("rb") if isinstance(content, Path) else io.BytesIO(content) as file:
                member.size = file.seek(0, io.SEEK_END)
                file.seek(0)
                tar.addfile(member, file)
