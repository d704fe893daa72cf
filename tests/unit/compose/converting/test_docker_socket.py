"""Tests the conversion of services that use Docker's socket, with and without consent."""

from typing import Any

import pytest
from warren.compose.converting import ConvertedProject, convert
from warren.compose.project import Project

PATH = "/var/run/docker.sock"
SOCKET = {"type": "bind", "source": PATH, "target": PATH, "read_only": True}
DATA = {"type": "volume", "source": "data", "target": "/data"}


def converted(services: dict[str, Any], **options: Any) -> ConvertedProject:
    volumes: dict[str, Any] = {"data": {}}
    project = Project(name="shop", directory="/work/shop", services=services, volumes=volumes)
    return convert(project, lambda _path: None, **options)


def with_web(image: str, **keys: Any) -> dict[str, Any]:
    return {"web": {"image": "web:1"}, "other": {"image": image, "volumes": [SOCKET], **keys}}


def names_in(project: ConvertedProject, section: str = "services") -> list[str]:
    project.raise_for_errors()
    return [each["name"] for each in project.sections[section]]


@pytest.mark.parametrize(
    "image",
    [
        "containrrr/watchtower",
        "mirror.example:5000/amir20/dozzle:v8@sha256:" + "0" * 64,
        "gcr.io/cadvisor/cadvisor:v0.52.1",
        "someone/unknown-helper:1",
    ],
)
def test_a_watcher_is_left_out_only_with_consent(image: str) -> None:
    refused = converted(with_web(image))
    accepted = converted(with_web(image), without_docker_socket=True)

    (refusal,) = refused.refusals
    assert "other only watches it: leave it out with --without-docker-socket" in refusal.text
    assert names_in(accepted) == ["shop-web"]
    assert accepted.warning_lines[0].startswith("services.other: is left out, because it only")


def test_nothing_refers_to_a_service_that_is_left_out() -> None:
    services = with_web("timberio/vector:0.28", volumes=[SOCKET, DATA])
    services["web"] |= {"depends_on": {"other": {"condition": "service_healthy"}}}

    project = converted(services, without_docker_socket=True)

    assert (names_in(project), names_in(project, "volumes")) == (["shop-web"], [])
    assert project.dependencies == {}
    assert "services.web.depends_on.other: is ignored: other is left out" in project.warning_lines


@pytest.mark.parametrize(
    ("image", "keys"),
    [
        ("ghcr.io/gethomepage/homepage", {}),
        ("someone/backup:1", {"volumes": [SOCKET, DATA]}),
        ("someone/status-page:1", {"ports": [{"target": 81, "published": "81"}]}),
        ("web:1", {}),
        ("web:1", {"volumes": [], "use_api_socket": True}),
    ],
)
def test_a_service_with_a_purpose_of_its_own_runs_without_the_socket(
    image: str, keys: dict[str, Any]
) -> None:
    refused = converted(with_web(image, **keys))
    accepted = converted(with_web(image, **keys), without_docker_socket=True)

    assert "if other works without it, use --without-docker-socket" in refused.refusals[0].text
    assert names_in(accepted) == ["shop-web", "shop-other"]
    assert "docker.sock" not in str(accepted.sections)
    assert "other runs without" in accepted.warning_lines[0]


@pytest.mark.parametrize("has_consent", [False, True])
@pytest.mark.parametrize(
    ("image", "name"),
    [
        ("portainer/portainer-ce:lts", "Portainer"),
        ("ghcr.io/nextcloud-releases/all-in-one", "Nextcloud AIO"),
        ("gitlab/gitlab-runner:alpine", "GitLab Runner"),
        ("someone/code-sandbox:1", "someone/code-sandbox"),
    ],
)
def test_an_application_that_controls_docker_is_rejected_by_name(
    image: str, name: str, has_consent: bool
) -> None:
    (refusal,) = converted(with_web(image), without_docker_socket=has_consent).refusals

    assert refusal.text == (
        f"{PATH}: {name} controls Docker, and the nodes do not run Docker: keep it on a Docker host"
    )


@pytest.mark.parametrize(
    ("image", "kept"), [("amir20/dozzle", []), ("louislam/uptime-kuma", ["shop-client"])]
)
def test_the_clients_of_a_socket_proxy_count_as_users(image: str, kept: list[str]) -> None:
    services = with_web("tecnativa/docker-socket-proxy")
    services["client"] = {"image": image, "environment": {"DOCKER_HOST": "tcp://other:2375"}}

    assert names_in(converted(services, without_docker_socket=True)) == ["shop-web", *kept]


def test_a_project_of_watchers_is_rejected() -> None:
    services = {"logs": {"image": "amir20/dozzle", "volumes": [SOCKET]}}

    (refusal,) = converted(services, without_docker_socket=True).refusals

    assert refusal.text == "all of them only watch Docker, so nothing is left to run"


def test_the_swarm_import_says_what_replaces_a_watcher() -> None:
    (refusal,) = converted(with_web("willfarrell/autoheal"), from_swarm=True).refusals

    assert refusal.text.endswith("so leave it out: Warren restarts unhealthy tasks itself")


def test_coolify_is_rejected_although_it_mounts_no_socket() -> None:
    (refusal,) = converted(with_web("ghcr.io/coollabsio/coolify:4", volumes=[])).refusals

    assert "Coolify controls Docker" in refusal.text
