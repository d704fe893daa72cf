from pathlib import Path

import pytest
from warren.drivers.edge import files
from warren.drivers.edge.config_versions import ConfigVersions, StoredConfig


@pytest.mark.parametrize(
    ("names", "warnings"),
    [
        pytest.param([files.CONFIGURATION], 0, id="as the role writes it"),
        pytest.param([files.CONFIGURATION, files.SECRETS], 1, id="damaged"),
    ],
)
def test_only_a_damaged_configuration_causes_a_warning(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, names: list[str], warnings: int
) -> None:
    (tmp_path / "current").mkdir()
    for name in names:
        (tmp_path / "current" / name).write_text("global\n")

    stored = ConfigVersions(tmp_path).load()

    assert (stored, len(caplog.records)) == (StoredConfig(), warnings)
