"""Tests that the Docker address is resolved as the docker CLI does it. No test connects to it."""

import hashlib
import json
from pathlib import Path

import pytest
from warren.model.errors import InvalidInput, NotFound
from warren.swarm import addresses
from warren.swarm.addresses import DockerAddress, DockerTls


def test_the_socket_that_is_named_comes_first(tmp_path: Path) -> None:
    found = addresses.find("/run/other.sock", {"DOCKER_HOST": "tcp://a.test"}, tmp_path)

    assert found == DockerAddress(scheme="unix", path="/run/other.sock")


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("unix:///run/a.sock", DockerAddress(scheme="unix", path="/run/a.sock")),
        ("tcp://a.test", DockerAddress(scheme="tcp", host="a.test", port=2375)),
        ("tcp://[2001:db8::1]:99", DockerAddress(scheme="tcp", host="2001:db8::1", port=99)),
        ("ssh://ops@a.test", DockerAddress(scheme="ssh", host="a.test", user="ops")),
    ],
)
def test_the_environment_names_an_address(
    tmp_path: Path, url: str, expected: DockerAddress
) -> None:
    assert addresses.find("", {"DOCKER_HOST": url}, tmp_path) == expected


def test_certificates_are_those_of_docker(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").touch()
    variables = {"DOCKER_HOST": "tcp://a.test", "DOCKER_TLS_VERIFY": "1"}

    found = addresses.find("", {**variables, "DOCKER_CERT_PATH": str(tmp_path)}, tmp_path / "home")

    certificates = DockerTls(authority=tmp_path / "ca.pem")
    assert found == DockerAddress(scheme="tcp", host="a.test", port=2376, certificates=certificates)


@pytest.mark.parametrize("by_variable", [True, False])
def test_a_context_has_an_address_and_certificates(tmp_path: Path, by_variable: bool) -> None:
    docker = tmp_path / ".docker"
    key = hashlib.sha256(b"lab").hexdigest()
    tls = docker / "contexts/tls" / key / "docker"
    tls.mkdir(parents=True)
    for name in ("ca.pem", "cert.pem", "key.pem"):
        (tls / name).touch()
    meta = docker / "contexts/meta" / key / "meta.json"
    meta.parent.mkdir(parents=True)
    meta.write_text(json.dumps({"Endpoints": {"docker": {"Host": "tcp://lab.test:2376"}}}))
    if not by_variable:
        (docker / "config.json").write_text('{"currentContext": "lab"}')

    found = addresses.find("", {"DOCKER_CONTEXT": "lab"} if by_variable else {}, tmp_path)

    certificates = DockerTls(
        authority=tls / "ca.pem", certificate=tls / "cert.pem", key=tls / "key.pem"
    )
    assert found == DockerAddress(
        scheme="tcp", host="lab.test", port=2376, certificates=certificates
    )


def test_the_default_is_the_local_socket(tmp_path: Path) -> None:
    assert str(addresses.find("", {}, tmp_path)) == "unix:///var/run/docker.sock"


def test_an_invalid_address_is_rejected_with_advice(tmp_path: Path) -> None:
    with pytest.raises(InvalidInput, match=r"^DOCKER_HOST: invalid address 'a\.test': use unix:"):
        addresses.find("", {"DOCKER_HOST": "a.test"}, tmp_path)
    with pytest.raises(NotFound, match="Docker context lab not found; run docker context ls"):
        addresses.find("", {"DOCKER_CONTEXT": "lab"}, tmp_path)
