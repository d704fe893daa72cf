"""Tests the dependencies and local files of a project, and that its manifests are valid."""

import os
from pathlib import Path

import pytest
from warren.compose.converting.files import (
    FILES_MAX,
    LocalFile,
    PathContents,
    is_private,
    read_path,
)
from warren.model import declarations
from warren.model.dependencies import DependencyCondition
from warren.model.errors import InvalidInput
from warren.model.secrets import VALUE_BYTES_MAX

from tests.unit.compose.converting.shop import a_file, convert_services


def test_a_service_waits_for_others_as_the_file_says() -> None:
    converted = convert_services(
        {
            "web": {
                "image": "web:1",
                "links": ["cache"],
                "depends_on": {
                    "db": {"condition": "service_healthy", "required": True},
                    "setup": {"condition": "service_completed_successfully"},
                    "absent": {"condition": "service_started", "required": False},
                },
            },
            "db": {"image": "db:1"},
            "setup": {"image": "setup:1"},
            "cache": {"image": "cache:1"},
        }
    )

    assert converted.dependencies == {
        "shop-web": {
            "shop-cache": DependencyCondition.SERVICE_STARTED,
            "shop-db": DependencyCondition.SERVICE_HEALTHY,
            "shop-setup": DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY,
        }
    }
    restarts = {each["name"]: each["restart"] for each in converted.sections["services"]}
    assert restarts == {
        "shop-web": {"condition": "on_failure"},
        "shop-db": {"condition": "on_failure"},
        "shop-setup": {"condition": "none"},
        "shop-cache": {"condition": "on_failure"},
    }
    assert [str(each) for each in converted.notes] == [
        "compose.yaml:5: services.web.depends_on.db: db has no healthcheck in this file, so it "
        "counts as healthy once it is running"
    ]


def test_a_converted_project_is_a_valid_declaration() -> None:
    converted = convert_services(
        {"web": {"image": "web:1", "container_name": "site", "deploy": {"mode": "global"}}},
        {"key": a_file()},
        volumes={"data": {}},
        configs={"app": {"content": "a"}},
        secrets={"key": {"content": "a"}},
    )

    declaration = declarations.parse(converted.sections_with_defaults, lambda path: b"")

    assert [each.spec.name for each in declaration.services] == ["shop-web"]
    assert [each.spec.name for each in declaration.volumes] == ["shop-data"]
    assert [(each.spec.name, each.value) for each in declaration.configs] == [("shop-app", b"a")]
    assert [(each.spec.name, each.value) for each in declaration.secrets] == [("shop-key", b"a")]


def test_a_project_without_services_cannot_be_applied() -> None:
    with pytest.raises(InvalidInput) as error:
        convert_services({}, volumes={"data": {}}).raise_for_errors()

    assert str(error.value) == "shop: all services have a profile: select one"


def test_files_are_found_on_the_disk(tmp_path: Path) -> None:
    (tmp_path / "conf" / "d").mkdir(parents=True)
    (tmp_path / "conf" / "d" / "a").write_text("a")
    (tmp_path / "conf" / "start").write_text("#!")
    (tmp_path / "conf" / "start").chmod(0o755)
    (tmp_path / "conf" / "d" / "a").chmod(0o640)
    (tmp_path / "data").mkdir()
    (tmp_path / "data" / ".gitkeep").touch()

    assert read_path(f"{tmp_path}/conf") == PathContents(
        files={"start": _own(b"#!", 0o755), "d/a": _own(b"a", 0o640)},
        is_directory=True,
    )
    assert read_path(f"{tmp_path}/conf/d/a") == PathContents(files={"": _own(b"a", 0o640)})
    assert read_path(f"{tmp_path}/data") == PathContents(is_directory=True)
    assert read_path(f"{tmp_path}/none") is None


@pytest.mark.parametrize(
    ("path", "mode", "data", "private"),
    [
        ("conf/nginx.conf", 0o644, b"a", False),
        ("conf/nginx.conf", 0o640, b"a", True),
        ("tls.pem", 0o644, b"-----BEGIN CERTIFICATE-----", False),
        ("tls.pem", 0o644, b"-----BEGIN RSA PRIVATE KEY-----", True),
        (".env", 0o644, b"a", True),
        ("app/.env.local", 0o644, b"a", True),
        ("environment", 0o644, b"a", False),
        ("secrets/db", 0o644, b"a", True),
        ("db_password.txt", 0o644, b"a", True),
        ("db_password.txt", 0o600, b"", False),
    ],
)
def test_what_is_to_be_kept_is_known(path: str, mode: int, data: bytes, private: bool) -> None:
    assert is_private(path, LocalFile(data=data, mode=mode)) is private


def test_too_many_and_too_large_files_are_not_read(tmp_path: Path) -> None:
    (tmp_path / "many").mkdir()
    for number in range(FILES_MAX + 1):
        (tmp_path / "many" / str(number)).touch()
    (tmp_path / "large").mkdir()
    (tmp_path / "large" / "dump.sql").write_bytes(bytes(2 * VALUE_BYTES_MAX))

    found = [read_path(f"{tmp_path}/{name}") for name in ("many", "large", "large/dump.sql")]

    assert [each and each.error for each in found] == [
        "has more than 50 files",
        "contains dump.sql, which is 1000 KiB, but a config can be at most 500 KiB",
        "is 1000 KiB, but a config can be at most 500 KiB",
    ]


def _own(data: bytes, mode: int) -> LocalFile:
    return LocalFile(data=data, mode=mode, uid=os.getuid(), gid=os.getgid())
