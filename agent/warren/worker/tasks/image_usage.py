"""Records when each image was last used, so that the pruning order survives an agent restart.

The records are a separate table in the worker's database, which older releases ignore. If the file
is unusable, only the order is lost: all images then count as first seen when this agent started.
"""

import logging
import os
import sqlite3
from collections.abc import Iterable, Mapping
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path

from warren.core.tasks.images import KnownImage
from warren.model.images import HostImage

log = logging.getLogger(__name__)

SAVE_INTERVAL = timedelta(minutes=10)
"""The longest time between saves while the same images are in use."""
_CREATE = """
CREATE TABLE IF NOT EXISTS images (
  id TEXT PRIMARY KEY, first_seen REAL NOT NULL, last_used REAL NOT NULL
) WITHOUT ROWID
"""


class ImageUsageStore:
    """Tracks image use. The file is read on first use, after the worker has discarded a corrupt
    one.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._known: Mapping[str, tuple[datetime, datetime]] | None = None
        """The times at which each image was first seen and last used, by image ID."""
        self._saved: tuple[frozenset[tuple[str, bool]], datetime] | None = None
        """The images at the last save, whether each was in use, and the time of that save."""
        self._save_failed = False

    def record(self, images: Iterable[HostImage], now: datetime) -> tuple[KnownImage, ...]:
        """Records the current images and returns them with their usage times."""
        before = self._load() if self._known is None else self._known
        known = tuple(_known(image, before.get(image.id, (now, now)), now) for image in images)
        self._known = {each.image.id: (each.first_seen, each.last_used) for each in known}
        shape = frozenset((each.image.id, bool(each.image.used_by)) for each in known)
        if self._saved is None or self._saved[0] != shape or now - self._saved[1] > SAVE_INTERVAL:
            self._save(self._known)
            self._saved = shape, now
        return known

    def _load(self) -> Mapping[str, tuple[datetime, datetime]]:
        try:
            with closing(self._open()) as database:
                rows = database.execute("SELECT id, first_seen, last_used FROM images").fetchall()
            return {image: (_time(first), _time(last)) for image, first, last in rows}
        except (sqlite3.Error, OSError, ValueError, OverflowError, TypeError) as error:
            log.warning("cannot read image usage times: %s", error)
            return {}

    def _save(self, known: Mapping[str, tuple[datetime, datetime]]) -> None:
        rows = [(key, first.timestamp(), last.timestamp()) for key, (first, last) in known.items()]
        try:
            with closing(self._open()) as database, database:
                database.execute("DELETE FROM images")
                database.executemany("INSERT INTO images VALUES (?, ?, ?)", rows)
            self._save_failed = False
        except (sqlite3.Error, OSError) as error:
            if not self._save_failed:
                log.warning("cannot save image usage times: %s", error)
            self._save_failed = True

    def _open(self) -> sqlite3.Connection:
        """Opens a short-lived connection, so that the file can safely be recreated between uses."""
        self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        os.close(os.open(self._path, os.O_RDWR | os.O_CREAT, 0o600))
        database = sqlite3.connect(self._path)
        try:
            database.execute(_CREATE)
        except BaseException:
            database.close()
            raise
        return database


def _known(image: HostImage, times: tuple[datetime, datetime], now: datetime) -> KnownImage:
    """Returns the image with its times. A future time means the clock was set back, and is
    capped.
    """
    first_seen, last_used = times
    return KnownImage(
        image=image,
        first_seen=min(first_seen, now),
        last_used=now if image.used_by else min(last_used, now),
    )


def _time(seconds: float) -> datetime:
    return datetime.fromtimestamp(seconds, UTC)
