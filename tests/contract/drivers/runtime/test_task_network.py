"""The contract of `TaskNetwork`."""

import json
from pathlib import Path

import pytest
from warren.drivers.runtime.cni import CniNetwork
from warren.drivers.runtime.protocols import TaskNetwork
from warren.model.errors import DriverError, RuntimeUnavailable
from warren.testing.fake_network import FakeTaskNetwork


class Configured:
    """A task network and its most recent configuration."""

    def __init__(self, network: TaskNetwork, directory: Path) -> None:
        self.network = network
        self.path = directory / "cni" / "10-warren.conflist"

    def last(self) -> tuple[str, int]:
        """Returns the most recently configured subnet and MTU."""
        if isinstance(self.network, FakeTaskNetwork):
            return self.network.configured[-1]
        (plugin,) = json.loads(self.path.read_text())["plugins"]
        ((subnet,),) = plugin["ipam"]["ranges"]
        return subnet["subnet"], plugin["mtu"]


@pytest.fixture(params=["fake", "cni"])
def configured(request: pytest.FixtureRequest, tmp_path: Path) -> Configured:
    (tmp_path / "ip_forward").write_text("0\n")
    cni = CniNetwork(tmp_path / "cni", ip_forward=tmp_path / "ip_forward")
    return Configured(FakeTaskNetwork() if request.param == "fake" else cni, tmp_path)


async def test_the_latest_configuration_applies(configured: Configured) -> None:
    await configured.network.configure("10.88.1.0/24", 1420)
    await configured.network.configure("10.88.1.0/24", 1400)

    assert configured.last() == ("10.88.1.0/24", 1400)


async def test_the_same_again_does_not_disturb_the_runtime(tmp_path: Path) -> None:
    (tmp_path / "ip_forward").write_text("0\n")
    network = CniNetwork(tmp_path, ip_forward=tmp_path / "ip_forward")
    await network.configure("10.88.1.0/24", 1420)
    before = (tmp_path / "10-warren.conflist").stat()

    await network.configure("10.88.1.0/24", 1420)

    after = (tmp_path / "10-warren.conflist").stat()
    assert (before.st_ino, before.st_mtime_ns) == (after.st_ino, after.st_mtime_ns)


class HostDirectories:
    """The directories of a host on which other programs also have CNI networks."""

    def __init__(self, root: Path) -> None:
        self.shared, self.ours = root / "net.d", root / "warren"
        self.read_by_runtime: Path | None = self.ours
        self.ip_forward = root / "ip_forward"
        self.ip_forward.write_text("1\n")
        self.shared.mkdir()
        (self.shared / "10-containerd-net.conflist").write_text("{}")
        (self.shared / "10-warren.conflist").write_text("of an earlier version")

    async def ask_runtime(self) -> Path:
        if self.read_by_runtime is None:
            raise RuntimeUnavailable("it is being restarted")
        return self.read_by_runtime

    async def configure(self) -> None:
        network = CniNetwork(
            self.ours,
            runtime_dir=self.ask_runtime,
            shared_dir=self.shared,
            ip_forward=self.ip_forward,
        )
        await network.configure("10.88.1.0/24", 1420)

    def files(self) -> set[str]:
        found = self.shared.parent.glob("*/*")
        return {str(path.relative_to(self.shared.parent)) for path in found}


async def test_the_configuration_is_written_only_where_the_runtime_reads(tmp_path: Path) -> None:
    places = HostDirectories(tmp_path)

    await places.configure()

    assert places.files() == {"warren/10-warren.conflist", "net.d/10-containerd-net.conflist"}


async def test_a_runtime_that_is_away_leaves_what_an_earlier_version_wrote(tmp_path: Path) -> None:
    places = HostDirectories(tmp_path)
    places.read_by_runtime = None

    await places.configure()

    assert places.files() == {
        "warren/10-warren.conflist",
        "net.d/10-containerd-net.conflist",
        "net.d/10-warren.conflist",
    }


async def test_a_network_of_others_that_the_runtime_would_take_is_named(tmp_path: Path) -> None:
    places = HostDirectories(tmp_path)
    places.read_by_runtime = places.shared

    with pytest.raises(DriverError) as refused:
        await places.configure()

    assert str(refused.value) == (
        "the container runtime would attach tasks to the network in "
        f"{places.shared}/10-containerd-net.conflist, which takes precedence over Warren's: run "
        "site.yml to give Warren a dedicated CNI directory"
    )


async def test_the_host_forwards_packets(tmp_path: Path) -> None:
    (tmp_path / "ip_forward").write_text("0\n")

    await CniNetwork(tmp_path, ip_forward=tmp_path / "ip_forward").configure("10.88.1.0/24", 1420)

    assert (tmp_path / "ip_forward").read_text() == "1\n"


async def test_a_write_error_is_reported(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")

    with pytest.raises(DriverError) as refused:
        await CniNetwork(tmp_path / "file").configure("10.88.1.0/24", 1420)

    assert str(refused.value).startswith("cannot configure the task network: ")
    assert str(tmp_path / "file") in str(refused.value)
