"""Tests that a reset can finish the transfers of image volumes that a worker has left pending."""

import json
from pathlib import Path

import pytest
from warren.model.errors import DriverError
from warren.worker.tasks import image_volumes


@pytest.fixture
def worker(tmp_path: Path) -> Path:
    """Returns the directory of a worker whose container has data that belongs in a volume."""
    (tmp_path / "container/a1").mkdir(parents=True)
    (tmp_path / "container/a1/rows").write_text("400")
    transfer = dict.fromkeys(("task_id", "slot", "container_id", "path"), "db") | {"volume": ""}
    transfer |= {"source": f"{tmp_path}/container/a1", "root": f"{tmp_path}/db.v1", "below": "data"}
    (tmp_path / "image-volumes.json").write_text(json.dumps([transfer]))
    return tmp_path


async def test_the_data_is_moved_into_the_volume(worker: Path) -> None:
    (worker / "db.v1").mkdir()

    await image_volumes.save_pending(worker)

    assert (worker / "db.v1/data/rows").read_text() == "400"


async def test_a_missing_volume_stops_the_reset(worker: Path) -> None:
    with pytest.raises(DriverError, match="cannot move"):
        await image_volumes.save_pending(worker)

    assert (worker / "container/a1/rows").exists()
