import os
from pathlib import Path

import pytest

from tests.unit.installer import stand_ins


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Returns the directory of the programs on the host that every ssh command reaches."""
    directory = stand_ins.local_host(tmp_path / "host")
    monkeypatch.setenv("PATH", f"{directory}/client:{os.environ['PATH']}")
    return directory
