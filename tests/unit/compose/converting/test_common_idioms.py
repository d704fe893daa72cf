"""Tests spellings that Docker accepts, and that the files of published applications use."""

from pathlib import Path
from typing import Any

import pytest
from warren.compose import reading
from warren.compose.converting import ConvertedProject, convert
from warren.compose.converting.files import LocalFile, PathContents
from warren.model.errors import InvalidInput

from tests.unit.compose.converting.shop import convert_services, convert_web

ZONE = {"../../../etc/localtime": PathContents(files={"": LocalFile(data=b"TZif\0")})}
LOCALTIME = {"type": "bind", "source": "/etc/localtime", "target": "/etc/localtime"}


def converted(directory: Path, text: str) -> ConvertedProject:
    (directory / "compose.yaml").write_text(f"name: shop\n{text}")
    return convert(reading.load(directory=directory, environment={}))


def web(directory: Path, keys: str) -> ConvertedProject:
    return converted(directory, f"services: {{web: {{image: web, {keys}}}}}")


def test_paths_are_normalized_as_in_docker(tmp_path: Path) -> None:
    keys = "volumes: ['//srv/git://data/'], tmpfs: [//run], devices: [/dev/dri/]"

    (service,) = web(tmp_path, keys).sections["services"]

    mounts = {(each.get("source"), each["target"]) for each in service["mounts"]}
    assert mounts == {("/srv/git", "/data"), (None, "/run")}
    assert service["security"]["devices"] == [{"path": "/dev/dri"}]


@pytest.mark.parametrize(
    ("mount", "is_file"),
    [
        ("./seafile:/shared", False),
        ("./meili:/data.ms", False),
        ("./data.ms:/data.ms", False),
        ("./example.com:/var/www", False),
        ("./Caddyfile:/etc/caddy/Caddyfile", True),
        ("./proxy:/etc/nginx/nginx.conf", True),
        ("./a.vcl:/etc/default.vcl", True),
    ],
)
def test_a_missing_path_is_a_directory_unless_it_is_named_like_a_file(
    tmp_path: Path, mount: str, is_file: bool
) -> None:
    found = web(tmp_path, f"volumes: ['{mount}']")

    assert (bool(found.refusals), bool(found.sections["volumes"])) == (is_file, not is_file)


def test_a_relative_target_is_not_blamed_on_a_drive_letter(tmp_path: Path) -> None:
    (refusal,) = web(tmp_path, "volumes: [cache]").refusals

    assert refusal.text.endswith("begin the path in the container with /")


@pytest.mark.parametrize(("user", "expected"), [(":", "0"), (":100", "0:100")])
def test_a_user_without_a_name_is_root(user: str, expected: str) -> None:
    manifest, (note,) = convert_web(user=user)

    assert manifest == {"user": expected}
    assert "tasks run as root" in note


def test_the_time_zone_does_not_depend_on_the_machine_that_deploys() -> None:
    manifest, (note,) = convert_web(ZONE, volumes=[LOCALTIME])

    assert manifest == {}
    assert "TZ: Europe/Berlin" in note


@pytest.mark.parametrize(
    ("client", "is_used"),
    [
        ({"environment": {"UPSTREAM": "172.20.0.2#5054"}}, True),
        ({"command": ["--to", "http://172.20.0.2:80"]}, True),
        ({"environment": {"UPSTREAM": "172.20.0.20"}}, False),
    ],
)
def test_a_fixed_address_is_rejected_if_the_file_uses_it(
    client: dict[str, Any], is_used: bool
) -> None:
    fixed = {"image": "dns:1", "networks": {"default": {"ipv4_address": "172.20.0.2"}}}

    found = convert_services({"dns": fixed, "web": {"image": "web:1", **client}})

    uses = [each.text.partition(" ")[0] for each in found.refusals]
    assert uses == [f"services.web.{key}" for key in client if is_used]


def test_a_whole_media_stack_fits_behind_one_vpn() -> None:
    vpn = {"image": "vpn:1", "cap_add": ["NET_ADMIN"]}
    apps = {f"app{n}": {"image": "app:1", "network_mode": "service:vpn"} for n in range(20)}

    found = convert_services({"vpn": vpn, **apps})

    assert not found.refusals
    assert [len(each["sidecars"]) for each in found.sections["services"]] == [20]


def test_messages_name_a_job_as_the_file_does(tmp_path: Path) -> None:
    job = "services: {web: {image: web}}\njobs: {clean: {image: a, triggers: {manual: true}, %s}}"

    (refusal,) = converted(tmp_path, job % "cgroup_parent: a").refusals
    assert refusal.path == "jobs.clean.cgroup_parent"
    with pytest.raises(InvalidInput, match=r"compose\.yaml:3: jobs\.clean\.depends_on"):
        converted(tmp_path, job % "depends_on: [missing]")
