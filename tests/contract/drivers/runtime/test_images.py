"""Tests the `ImageStore` contract against the fake and the real driver."""

import asyncio
import subprocess
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.cri_images import CriImages
from warren.drivers.runtime.protocols import ImageStore, Runtime
from warren.model.errors import ImageUnavailable
from warren.model.image_names import repository_of
from warren.model.image_settings import ImageSettings
from warren.model.images import HostImage, ImageFindings
from warren.model.services import PullPolicy
from warren.testing.fake_images import FakeImages
from warren.testing.fake_runtime import FakeRuntime, digest_of

from tests.contract.drivers.runtime.test_runtime import wait_exited
from tests.contract.support import images, namespaces, registries
from tests.contract.support.images import BUSYBOX, PAUSE
from tests.contract.support.private_containerd import PrivateContainerd
from tests.contract.support.start_requests import FAILS, a_start_request

_REGISTRY = registries.Settings(port=5010)
PULLED = f"{_REGISTRY.address}/web:1"
CHECKED = ImageSettings(test=("CMD", "ok"))
FOREIGN = f"{_REGISTRY.address}/foreign:1"
"""An image with a single manifest for another architecture."""
NOT_HERE = f"{_REGISTRY.address}/elsewhere:1"
"""An image with an index for two other architectures."""


@dataclass(frozen=True, slots=True)
class Host:
    """A runtime and its image store."""

    runtime: Runtime
    store: ImageStore

    async def image(self, name: str) -> HostImage | None:
        """Returns the image with this tag, or None."""
        return next((each for each in await self.store.images() if name in each.tags), None)


@pytest.fixture(scope="module")
def registry(private_network: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Runs a registry with one image for this architecture and two for others."""
    namespaces.require("docker-registry", "skopeo")
    directory = tmp_path_factory.mktemp("registry")
    with registries.running(directory, _REGISTRY):
        _push(directory / "pulled", PULLED, "amd64", "s390x")
        _push(directory / "foreign", FOREIGN, "s390x")
        _push(directory / "elsewhere", NOT_HERE, "ppc64le", "s390x")
        yield


def _run(*command: str) -> None:
    subprocess.run(command, check=True, capture_output=True)


def _push(layout: Path, name: str, *architectures: str) -> None:
    layout.mkdir()
    images.write_layout(layout, architectures, indexed=len(architectures) > 1)
    copy = ["skopeo", "copy", "--quiet", "--all", "--dest-tls-verify=false"]
    subprocess.run([*copy, f"oci:{layout}", f"docker://{name}"], check=True)


@pytest.fixture
async def host(request: pytest.FixtureRequest, runtime: Runtime) -> AsyncIterator[Host]:
    """Provides a host on which the registry's test images have not been pulled yet."""
    if isinstance(runtime, FakeRuntime):
        runtime.registry = {BUSYBOX, PULLED, FOREIGN, NOT_HERE}
        runtime.platforms = {NOT_HERE: ("ppc64le", "s390x")}
        runtime.local_images.add(PAUSE)
        fake = FakeImages(runtime)
        fake.pinned.add(PAUSE)
        fake.architectures = {FOREIGN: "s390x"}
        fake.findings = {
            PULLED: ImageFindings(
                digest=digest_of(PULLED),
                architectures=("amd64", "s390x"),
                volumes=("/data",),
                settings=CHECKED,
            ),
            FOREIGN: ImageFindings(
                digest=digest_of(FOREIGN), architectures=("s390x",), volumes=("/data",)
            ),
        }
        yield Host(runtime, fake)
        return
    containerd: PrivateContainerd = request.getfixturevalue("containerd")
    request.getfixturevalue("registry")
    real = Host(runtime, CriImages(containerd.endpoint))
    yield real
    for name in (PULLED, FOREIGN):
        found = await real.image(name)
        if found is not None:
            await real.store.remove(found.id)
    await real.store.close()


async def test_an_imported_image_has_no_digest_and_a_pulled_one_has(host: Host) -> None:
    await host.runtime.ensure_image(PULLED, PullPolicy.MISSING, None)

    imported, pulled = await host.image(PAUSE), await host.image(PULLED)  # No test pulls PAUSE.

    assert imported is not None
    assert imported.digests == ()
    assert pulled is not None
    assert (pulled.pinned, pulled.used_by) == (False, ())
    assert {repository_of(digest) for digest in pulled.digests} == {repository_of(PULLED)}
    assert pulled.size > 100_000


async def test_an_image_that_was_imported_with_its_digest_was_not_pulled(
    real_runtime: Containerd, containerd: PrivateContainerd, tmp_path: Path
) -> None:
    """Covers a host without a registry whose service references the image by digest."""
    images.write_layout(tmp_path, ("amd64",), indexed=True)
    archive = tmp_path / "image.tar"
    named = ["--base-name", "registry.example/shop", "--digests", str(archive)]
    ctr = ["ctr", "-a", str(containerd.socket), "-n", "k8s.io", "images"]
    await asyncio.to_thread(_run, "skopeo", "copy", f"oci:{tmp_path}", f"oci-archive:{archive}:1")
    await asyncio.to_thread(_run, *ctr, "import", *named)
    store = CriImages(containerd.endpoint)

    found = [each for each in await store.images() if "registry.example/shop:1" in each.tags]
    examined = await store.examine("registry.example/shop:1", None)
    await store.remove(found[0].id)
    await store.close()

    assert [image.digests for image in found] == [()]
    assert (examined.digest, examined.settings) == ("", CHECKED)


async def test_the_image_of_sandboxes_is_pinned(host: Host) -> None:
    found = await host.image(PAUSE)

    assert found is not None
    assert found.pinned


async def test_an_image_is_used_until_its_last_container_is_removed(
    host: Host, log_dir: Path
) -> None:
    await host.runtime.start(a_start_request(log_dir, command=FAILS))
    ended = await wait_exited(host.runtime, "web-1-aaaaa")

    used = await host.image(BUSYBOX)
    await host.runtime.remove(ended)
    unused = await host.image(BUSYBOX)

    assert used is not None
    assert unused is not None
    assert (used.used_by, unused.used_by) == (("web-1-aaaaa",), ())


async def test_a_removed_image_is_gone_and_comes_back_with_a_pull(host: Host) -> None:
    await host.runtime.ensure_image(PULLED, PullPolicy.MISSING, None)
    pulled = await host.image(PULLED)
    assert pulled is not None

    await host.store.remove(pulled.id)
    await host.store.remove(pulled.id)

    assert await host.image(PULLED) is None
    with pytest.raises(ImageUnavailable):
        await host.runtime.ensure_image(PULLED, PullPolicy.NEVER, None)
    await host.runtime.ensure_image(PULLED, PullPolicy.MISSING, None)
    assert await host.image(PULLED) == pulled


async def test_the_disk_has_room_for_all_that_is_there(host: Host) -> None:
    disk = await host.store.disk()

    assert disk.total >= disk.used + disk.available > 0
    assert 0 < disk.used_percent <= 100


async def test_a_missing_architecture_is_distinguished_from_a_missing_image(
    host: Host,
) -> None:
    with pytest.raises(ImageUnavailable) as refused:
        await host.runtime.ensure_image(NOT_HERE, PullPolicy.MISSING, None)

    assert str(refused.value) == f"image {NOT_HERE} has no build for amd64 (only ppc64le, s390x)"


async def test_a_single_image_of_another_architecture_is_pulled_and_reported(host: Host) -> None:
    await host.runtime.ensure_image(FOREIGN, PullPolicy.MISSING, None)

    assert await host.store.misfit(FOREIGN) == (
        f"image {FOREIGN} has no build for amd64 (only s390x)"
    )
    assert await host.store.misfit(BUSYBOX) == ""


async def test_an_image_can_be_inspected_before_it_is_pulled(host: Host) -> None:
    found = await host.store.examine(PULLED, None)
    before = await host.image(PULLED)
    await host.runtime.ensure_image(PULLED, PullPolicy.MISSING, None)
    pulled = await host.image(PULLED)

    assert (found.architectures, found.volumes) == (("amd64", "s390x"), ("/data",))
    assert found.settings == CHECKED
    assert before is None
    assert pulled is not None
    assert pulled.digests == (f"{repository_of(PULLED)}@{found.digest}",)


async def test_a_name_with_the_digest_leads_to_the_same_image(host: Host) -> None:
    found = await host.store.examine(PULLED, None)
    await host.runtime.ensure_image(PULLED, PullPolicy.MISSING, None)
    if isinstance(host.runtime, FakeRuntime):
        return  # The fake does not resolve names.

    digest = await host.runtime.ensure_image(f"{PULLED}@{found.digest}", PullPolicy.NEVER, None)

    assert digest == await host.runtime.ensure_image(PULLED, PullPolicy.NEVER, None)


async def test_an_image_can_be_pulled_by_digest_after_its_tag_moves(
    real_runtime: Containerd, containerd: PrivateContainerd, registry: None, tmp_path: Path
) -> None:
    """Covers a node that gets a task of a resolved service after the tag has moved."""
    store, name = CriImages(containerd.endpoint), f"{_REGISTRY.address}/moving:1"
    await asyncio.to_thread(_push, tmp_path / "first", name, "amd64")
    first = await store.examine(name, None)
    await asyncio.to_thread(_push, tmp_path / "second", name, "amd64", "s390x")
    second = await store.examine(name, None)

    await real_runtime.ensure_image(f"{name}@{first.digest}", PullPolicy.MISSING, None)
    (pulled,) = (i for i in await store.images() if any("/moving@" in d for d in i.digests))
    await store.remove(pulled.id)
    await store.close()

    assert first.digest != second.digest
    assert pulled.digests == (f"{repository_of(name)}@{first.digest}",)


async def test_an_image_without_an_index_is_for_one_architecture(host: Host) -> None:
    found = await host.store.examine(FOREIGN, None)

    assert (found.architectures, found.volumes) == (("s390x",), ("/data",))


async def test_no_registry_is_asked_about_an_image_that_was_imported(host: Host) -> None:
    assert await host.store.examine(PAUSE, None) == ImageFindings(
        digest="", settings=ImageSettings()
    )


async def test_an_image_missing_from_the_registry_is_reported(host: Host) -> None:
    missing = f"{_REGISTRY.address}/missing:1"

    with pytest.raises(ImageUnavailable) as refused:
        await host.store.examine(missing, None)

    assert str(refused.value) == f"image {missing} does not exist in its registry"


async def test_a_wrong_architecture_is_reported_in_the_task_log(
    real_runtime: Containerd, registry: None, log_dir: Path
) -> None:
    """Checks the log line that `worker/tasks/images.py` relies on."""
    order = a_start_request(log_dir, image=FOREIGN, command=())
    await real_runtime.ensure_image(FOREIGN, PullPolicy.MISSING, None)

    await real_runtime.start(order)
    ended = await wait_exited(real_runtime, order.task.id)

    assert ended.exit_code == 1
    assert "exec format error" in order.log_path.read_text()
