"""Tests pulling images from a real registry, and the error messages when a pull fails."""

import http.server
import json
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import ClassVar
from unittest.mock import AsyncMock

import pytest
from ansible_collections.warren.core.plugins.module_utils.host.registries import (
    DIRECTORY,
    registry_files,
)
from warren.api import convert, warren_pb2
from warren.core.specs.placeholders import NodeFacts
from warren.drivers.files.task_files import HostTaskFiles
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.cri_images import CriImages
from warren.model.errors import CredentialsRefused, ImageUnavailable
from warren.model.registries import credentials
from warren.model.secrets import FileKey, FileKind, TaskFile
from warren.model.services import PullPolicy, RegistryAuth, Secret, TaskTemplate
from warren.worker.tasks.images import ImagePuller
from warren.worker.tasks.task_files import TaskFileStore

from tests.contract.support import images, namespaces, registries
from tests.contract.support.private_containerd import PrivateContainerd
from tests.contract.support.registries import Settings

_OPEN, _GUARDED, _DOWN, _TLS, _BELOW = 5000, 5001, 5002, 5003, 5004
_SETTINGS = {
    _OPEN: Settings(port=_OPEN),
    _GUARDED: Settings(port=_GUARDED, htpasswd=registries.HTPASSWD),
    _TLS: Settings(port=_TLS, htpasswd=registries.HTPASSWD, tls=True, images_of=_GUARDED),
    _BELOW: Settings(port=_BELOW, prefix="/mirrors/", images_of=_OPEN),
}
_OF_MIRRORS = ("library/tool:1", "hub/library/tool:1")
_IN_TLS = f"localhost:{_TLS}/busybox:1"
_AUTH = RegistryAuth(username=registries.USER, password=Secret(registries.PASSWORD))


@pytest.fixture(scope="module")
def directory(
    containerd: PrivateContainerd, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Path]:
    """Runs the registries and yields their directory.

    Each has `busybox:1`. One is open, one has a password, one has a password and a self-signed
    certificate, and one serves the open registry under a path prefix. The open one also has the
    images for mirroring all or part of Docker Hub.
    """
    namespaces.require("docker-registry")
    directory = tmp_path_factory.mktemp("registries")
    with ExitStack() as stack:
        for settings in _SETTINGS.values():
            stack.enter_context(registries.running(directory, settings))
            if settings.images_of:
                continue  # ctr would use plain HTTP, because it is on localhost.
            for name in ("busybox:1", *(_OF_MIRRORS if settings.port == _OPEN else ())):
                push(containerd, f"{settings.address}/{name}")
        yield directory


def push(containerd: PrivateContainerd, name: str) -> None:
    """Pushes the test image under another name."""
    ctr = ["ctr", "-a", str(containerd.socket), "-n", "k8s.io", "images"]
    user = f"{registries.USER}:{registries.PASSWORD}"
    for command in (
        ["tag", images.BUSYBOX, name],
        ["push", "--plain-http", "--user", user, name],
        ["rm", name],
    ):
        subprocess.run([*ctr, *command], check=True, capture_output=True)


@pytest.fixture
def runtime(directory: Path, containerd: PrivateContainerd, real_runtime: Containerd) -> Containerd:
    """Provides a runtime without the registries' images or any registry configuration."""
    for path in containerd.registries_dir.iterdir():
        shutil.rmtree(path)
    names = [f"localhost:{port}/busybox:1" for port in _SETTINGS]
    for name in (*names, "docker.io/library/tool:1"):
        namespaces.run(f"ctr -a {containerd.socket} -n k8s.io images rm {name}")
    return real_runtime


class Mirror(http.server.BaseHTTPRequestHandler):
    """Requires credentials and records the requests that it receives."""

    url = ""
    asked: ClassVar[list[str | None]] = []

    def do_HEAD(self) -> None:
        self.asked.append(self.headers.get("Authorization"))
        self.send_response(401)
        self.send_header("WWW-Authenticate", 'Basic realm="mirror"')
        self.end_headers()

    def do_GET(self) -> None:
        self.do_HEAD()

    def log_message(self, *arguments: object) -> None:
        """Suppresses logging."""


@pytest.fixture
def mirror(private_network: None) -> Iterator[type[Mirror]]:
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Mirror)
    Mirror.url, Mirror.asked = f"http://127.0.0.1:{server.server_port}", []
    serving = threading.Thread(target=server.serve_forever)
    serving.start()
    yield Mirror
    server.shutdown()
    serving.join()
    server.server_close()


def configure(containerd: PrivateContainerd, **registry: object) -> None:
    """Configures a registry as the role does."""
    version = namespaces.run("containerd --version").split()[2]
    for path, text in registry_files([registry], containerd=version).items():
        place = containerd.registries_dir / Path(path).relative_to(DIRECTORY)
        place.parent.mkdir(exist_ok=True)
        place.write_text(text.replace(DIRECTORY, str(containerd.registries_dir)))


def trust(containerd: PrivateContainerd, **authority: str) -> None:
    """Trusts a CA, given as a file (`ca`) or as text (`ca_certificate`)."""
    configure(containerd, host=f"localhost:{_TLS}", **authority)


def auth_from_secret(password: str) -> RegistryAuth:
    """Returns credentials parsed from a secret's value."""
    value = json.dumps({"username": registries.USER, "password": password}).encode()
    answer = credentials(value, _IN_TLS)
    assert isinstance(answer, RegistryAuth)
    return answer


async def pull_error(runtime: Containerd, image: str, auth: RegistryAuth | None = None) -> str:
    """Returns the error message of a failed pull."""
    with pytest.raises(ImageUnavailable) as refused:
        await runtime.ensure_image(image, PullPolicy.MISSING, auth)
    return str(refused.value)


async def test_pulls_an_image_that_is_missing(runtime: Containerd) -> None:
    image = f"localhost:{_OPEN}/busybox:1"

    digest = await runtime.ensure_image(image, PullPolicy.MISSING, None)

    assert digest.startswith("sha256:")
    assert digest == await runtime.ensure_image(image, PullPolicy.NEVER, None)


async def test_pulls_with_credentials(runtime: Containerd) -> None:
    image = f"localhost:{_GUARDED}/busybox:1"

    digest = await runtime.ensure_image(image, PullPolicy.MISSING, _AUTH)

    assert digest == await runtime.ensure_image(image, PullPolicy.NEVER, None)


async def test_always_asks_the_registry_even_for_an_image_that_is_here(runtime: Containerd) -> None:
    image = f"localhost:{_GUARDED}/busybox:1"
    await runtime.ensure_image(image, PullPolicy.ALWAYS, _AUTH)

    with pytest.raises(ImageUnavailable):
        await runtime.ensure_image(image, PullPolicy.ALWAYS, None)


async def test_reports_a_missing_tag(runtime: Containerd) -> None:
    image = f"localhost:{_OPEN}/busybox:9"

    assert await pull_error(runtime, image) == f"image {image} does not exist in its registry"


async def test_reports_a_missing_repository(runtime: Containerd) -> None:
    image = f"localhost:{_OPEN}/web:1"

    assert await pull_error(runtime, image) == f"image {image} does not exist in its registry"


async def test_reports_that_a_registry_is_down(runtime: Containerd) -> None:
    image = f"localhost:{_DOWN}/web:1"

    assert await pull_error(runtime, image) == (
        f"cannot pull image {image}: registry localhost:{_DOWN} is down: connection refused"
    )


async def test_reports_rejected_credentials(runtime: Containerd) -> None:
    image = f"localhost:{_GUARDED}/busybox:1"
    wrong = RegistryAuth(username=registries.USER, password=Secret("wrong"))

    assert await pull_error(runtime, image, wrong) == (
        f"cannot pull image {image}: registry localhost:{_GUARDED} rejected the credentials"
    )


async def test_reports_missing_credentials(runtime: Containerd) -> None:
    image = f"localhost:{_GUARDED}/busybox:1"

    assert await pull_error(runtime, image) == (
        f"cannot pull image {image}: registry localhost:{_GUARDED} requires credentials"
    )


async def test_reports_an_unresolvable_registry(runtime: Containerd) -> None:
    image = "registry.invalid/web:1"

    assert (await pull_error(runtime, image)).startswith(
        tuple(
            f"cannot pull image {image}: registry registry.invalid is {reason}"
            for reason in ("unknown", "not reachable")
        )
    )


async def test_reports_an_invalid_image_name(runtime: Containerd) -> None:
    assert await pull_error(runtime, "Web:1") == "Web:1 is not a valid image name"


async def test_pulls_over_tls_with_what_a_secret_holds(
    runtime: Containerd, containerd: PrivateContainerd, directory: Path
) -> None:
    certificate = registries.certificate_of(directory, _SETTINGS[_TLS]).read_text()
    trust(containerd, ca_certificate=certificate)

    digest = await runtime.ensure_image(
        _IN_TLS, PullPolicy.MISSING, auth_from_secret(registries.PASSWORD)
    )

    assert digest == await runtime.ensure_image(_IN_TLS, PullPolicy.NEVER, None)


async def test_a_registry_with_an_unknown_ca_gets_no_credentials(
    runtime: Containerd, containerd: PrivateContainerd
) -> None:
    trust(containerd, ca="/etc/ssl/certs/ca-certificates.crt")

    said = await pull_error(runtime, _IN_TLS, auth_from_secret(registries.PASSWORD))

    assert said == (
        f"cannot pull image {_IN_TLS}: registry localhost:{_TLS} has a certificate signed by an "
        "unknown CA"
    )


async def test_a_missing_image_is_reported_for_a_registry_with_a_private_ca(
    runtime: Containerd, containerd: PrivateContainerd, directory: Path
) -> None:
    trust(containerd, ca=str(registries.certificate_of(directory, _SETTINGS[_TLS])))
    image = f"localhost:{_TLS}/busybox:9"

    said = await pull_error(runtime, image, auth_from_secret(registries.PASSWORD))

    assert said == f"image {image} does not exist in its registry"


@pytest.mark.parametrize("port", [_GUARDED, _TLS], ids=["http", "any certificate"])
async def test_an_insecure_registry_works_over_http_or_tls(
    runtime: Containerd, containerd: PrivateContainerd, port: int
) -> None:
    configure(containerd, host=f"localhost:{port}", insecure=True)
    image = f"localhost:{port}/busybox"

    digest = await runtime.ensure_image(f"{image}:1", PullPolicy.MISSING, _AUTH)

    assert digest == await runtime.ensure_image(f"{image}:1", PullPolicy.NEVER, None)


async def test_errors_of_an_insecure_registry_do_not_blame_the_protocol(
    runtime: Containerd, containerd: PrivateContainerd
) -> None:
    """Covers containerd 1.6, which reports the first error and tries a TLS registry without TLS
    first.
    """
    for port in (_GUARDED, _TLS):
        configure(containerd, host=f"localhost:{port}", insecure=True)
    plain, tls = f"localhost:{_GUARDED}/busybox:9", f"localhost:{_TLS}/busybox:9"
    missing = f"image {tls} does not exist in its registry"
    unknown = (
        f"registry localhost:{_TLS} does not have the image, or these credentials cannot access it"
    )

    assert (
        await pull_error(runtime, plain, _AUTH) == f"image {plain} does not exist in its registry"
    )
    assert await pull_error(runtime, plain) == (
        f"cannot pull image {plain}: registry localhost:{_GUARDED} requires credentials"
    )
    assert await pull_error(runtime, tls, _AUTH) in (
        missing,
        f"cannot pull image {tls}: {unknown}",
    )


@pytest.mark.parametrize(
    "mirror",
    [
        f"http://localhost:{_OPEN}",
        f"http://localhost:{_BELOW}/mirrors",
        f"http://localhost:{_OPEN}/v2/hub",
    ],
    ids=["a host", "below a path", "a part of a registry"],
)
async def test_an_image_of_docker_hub_comes_from_a_mirror(
    runtime: Containerd, containerd: PrivateContainerd, mirror: str
) -> None:
    configure(containerd, host="index.docker.io", mirrors=[mirror])

    digest = await runtime.ensure_image("tool:1", PullPolicy.MISSING, None)

    assert digest.startswith("sha256:")


async def test_a_registry_is_asked_about_an_image_as_it_is_pulled(
    runtime: Containerd, containerd: PrivateContainerd, directory: Path
) -> None:
    """Checks that the lookup uses the registry's CA and the current credentials."""
    store = CriImages(containerd.endpoint, registry_config_dir=containerd.registries_dir)
    trust(containerd, ca=str(registries.certificate_of(directory, _SETTINGS[_TLS])))

    found = await store.examine(_IN_TLS, auth_from_secret(registries.PASSWORD))
    with pytest.raises(CredentialsRefused) as refused:
        await store.examine(_IN_TLS, auth_from_secret("wrong"))
    with pytest.raises(ImageUnavailable) as anonymous:
        await store.examine(_IN_TLS, None)
    await store.close()

    registry = f"registry localhost:{_TLS}"
    assert found.architectures == ("amd64",)
    assert str(refused.value) == f"{registry} rejected the credentials for image {_IN_TLS}"
    assert str(anonymous.value) == f"{registry} requires credentials for image {_IN_TLS}"


async def test_a_mirror_of_docker_hub_is_asked_about_an_image(
    runtime: Containerd, containerd: PrivateContainerd
) -> None:
    configure(containerd, host="docker.io", mirrors=[f"http://localhost:{_OPEN}"])
    store = CriImages(containerd.endpoint, registry_config_dir=containerd.registries_dir)

    found = await store.examine("tool:1", None)
    await store.close()

    assert found.architectures == ("amd64",)


async def test_a_mirror_is_asked_although_the_runtime_does_not_report_its_directory(
    runtime: Containerd, containerd: PrivateContainerd, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Covers containerd 2, whose status has no `registry`."""
    configure(containerd, host=f"localhost:{_DOWN}", mirrors=[f"http://localhost:{_OPEN}"])
    store = CriImages(containerd.endpoint, registry_config_dir=containerd.registries_dir)
    monkeypatch.setattr(store, "_status_info", AsyncMock(return_value={"config": "{}"}))

    found = await store.examine(f"localhost:{_DOWN}/busybox:1", None)
    await store.close()

    assert found.architectures == ("amd64",)


async def test_a_pull_uses_the_current_password(
    runtime: Containerd, containerd: PrivateContainerd, directory: Path
) -> None:
    settings = _SETTINGS[_TLS]
    trust(containerd, ca=str(registries.certificate_of(directory, settings)))
    old, new = auth_from_secret(registries.PASSWORD), auth_from_secret(registries.NEXT_PASSWORD)
    await runtime.ensure_image(_IN_TLS, PullPolicy.ALWAYS, old)

    registries.set_accounts(directory, settings, registries.NEXT_HTPASSWD)
    try:
        with pytest.raises(CredentialsRefused):
            await runtime.ensure_image(_IN_TLS, PullPolicy.ALWAYS, old)
        await runtime.ensure_image(_IN_TLS, PullPolicy.ALWAYS, new)
    finally:
        registries.set_accounts(directory, settings, registries.HTPASSWD)


async def test_a_mirror_is_not_sent_the_credentials_of_its_registry(
    runtime: Containerd, containerd: PrivateContainerd, mirror: type[Mirror]
) -> None:
    place = containerd.registries_dir / f"localhost:{_GUARDED}"
    place.mkdir()
    (place / "hosts.toml").write_text(
        f'server = "http://localhost:{_GUARDED}"\n[host."{mirror.url}"]\n'
        'capabilities = ["pull", "resolve"]\n'
    )

    await runtime.ensure_image(f"localhost:{_GUARDED}/busybox:1", PullPolicy.MISSING, _AUTH)

    assert mirror.asked
    assert set(mirror.asked) == {None}


def test_no_password_is_in_what_the_runtime_logs(
    runtime: Containerd, containerd: PrivateContainerd
) -> None:
    said = (containerd.directory / "containerd.log").read_text()

    assert "PullImage" in said
    assert registries.PASSWORD not in said


async def test_a_task_is_pulled_with_the_current_secret(
    runtime: Containerd,
    containerd: PrivateContainerd,
    directory: Path,
    memory: Path,
    tmp_path: Path,
) -> None:
    trust(containerd, ca=str(registries.certificate_of(directory, _SETTINGS[_TLS])))
    driver = HostTaskFiles(memory, tmp_path)
    files = TaskFileStore(driver, a_node)
    images_of_host = ImagePuller(runtime, files)
    template = TaskTemplate(image=_IN_TLS, registry_secret="registry")
    waits: list[str] = []

    files.take(task_files_message(1, "wrong"))
    with pytest.raises(ImageUnavailable) as refused:
        await images_of_host.ensure(template, waits.append)
    files.take(task_files_message(2, registries.PASSWORD))
    kept = [file.key.number for file in driver.kept()]
    digest = await images_of_host.ensure(template, waits.append)
    files.retain([])

    assert str(refused.value) == (
        f"cannot pull image {_IN_TLS}: registry localhost:{_TLS} rejected the credentials of "
        "secret registry"
    )
    assert digest == await runtime.ensure_image(_IN_TLS, PullPolicy.NEVER, None)
    assert (kept, waits) == ([2], [])
    assert driver.kept() == ()


@pytest.fixture
def memory() -> Iterator[Path]:
    directory = Path(tempfile.mkdtemp(dir="/dev/shm", prefix="warren-"))
    yield directory
    shutil.rmtree(directory)


def a_node() -> NodeFacts:
    return NodeFacts(id="n1", name="w1")


def task_files_message(number: int, password: str) -> warren_pb2.TaskFiles:
    """Returns the message in which a manager sends the pull secret."""
    file = TaskFile(
        key=FileKey(kind=FileKind.SECRET, name="registry", number=number),
        data=json.dumps({"username": registries.USER, "password": password}).encode(),
        for_pulls=True,
    )
    return warren_pb2.TaskFiles(files=[convert.to_message(file)])
