"""The `warren-worker` daemon: loads the configuration, creates the drivers, runs until SIGTERM.

It logs one line per event to standard error, and journald adds the time. It exits with 78
(EX_CONFIG) on a host that is not in a cluster. The systemd unit is conditional on node.json, so
this happens only when the daemon is started by hand.
"""

import argparse
import asyncio
import logging
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING

from warren import config as configuration
from warren import crashes, daemon_log
from warren.config import Config
from warren.core.proxies import layout
from warren.crashes import EX_CONFIG
from warren.drivers.host import systemd
from warren.model.errors import WarrenError
from warren.telemetry import debugging
from warren.worker import certificates
from warren.worker.network import node_network, traffic
from warren.worker.network.border_role import BorderDrivers
from warren.worker.network.protection import ProtectionDrivers
from warren.worker.session import membership
from warren.worker.session.membership import NodeMembership
from warren.worker.tasks.proxies import ProxyDrivers
from warren.worker.worker import Drivers, Worker

if TYPE_CHECKING:
    from warren.drivers.border.protocols import Border

log = logging.getLogger("warren.worker")

EDGE_RUN_DIR = Path("/run/warren-edge")
"""The directory that the systemd unit of the ingress proxy creates."""
THREADS_MAX = 256
"""The size of the thread pool. Each copy or deletion of a volume can block a thread, and Python's
default on a small host is five or six. Threads are created only when they are needed.
"""


def main() -> None:
    """Runs the `warren-worker` command."""
    parser = argparse.ArgumentParser(prog="warren-worker", description="Runs this node's tasks.")
    parser.add_argument("--config", type=Path, default=configuration.DEFAULT_PATH)
    options = parser.parse_args()
    with crashes.crash_backoff("worker"):
        sys.exit(run(options.config))


def run(config_path: Path) -> int:
    """Runs the worker and returns the exit status."""
    try:
        config = configuration.load(config_path)
        member = membership.load(config.state_dir / "node.json")
    except WarrenError as error:
        print(f"warren-worker: {error}", file=sys.stderr)
        return EX_CONFIG
    if member is None:
        print("warren-worker: this host is not a member of a cluster yet", file=sys.stderr)
        return EX_CONFIG
    daemon_log.configure(config.log_level, f"node {member.name}", log_format=config.log_format)
    asyncio.run(_serve(config, member))
    return 0


async def _serve(config: Config, member: NodeMembership) -> None:
    stop = asyncio.Event()

    def begin_stop() -> None:
        systemd.notify("STOPPING=1")
        stop.set()

    loop = asyncio.get_running_loop()
    loop.set_default_executor(ThreadPoolExecutor(THREADS_MAX))
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, begin_stop)
    worker = Worker(config, member, _drivers(config, member))
    systemd.notify("READY=1")
    log.info("worker of cluster %s started", member.cluster_id)
    async with debugging.serve(config.debug_socket_path("worker")):
        await worker.run(stop)
    log.info("worker stopped, its tasks keep running")


def _drivers(config: Config, member: NodeMembership) -> Drivers:
    """Creates the drivers. They are imported here, so that other code paths do not load them."""
    from warren.drivers.balancer.ipv6 import RelayedPorts
    from warren.drivers.balancer.nftables import Nftables
    from warren.drivers.checks.node_checks import CheckHost
    from warren.drivers.checks.probes import HealthProber
    from warren.drivers.dns.unbound import Unbound
    from warren.drivers.edge.haproxy import HAProxy
    from warren.drivers.files.task_files import HostTaskFiles
    from warren.drivers.firewall.guard import NftablesGuard
    from warren.drivers.firewall.protection import NftablesNodeFirewall
    from warren.drivers.firewall.ssh_ports import SshPorts
    from warren.drivers.host.host_mounts import SystemMounts
    from warren.drivers.images.image_peers import MeshImagePeers
    from warren.drivers.proxy import proxy_programs
    from warren.drivers.proxy.haproxy import HAProxySidecars
    from warren.drivers.runtime import cdi
    from warren.drivers.runtime.cni import CniNetwork
    from warren.drivers.runtime.containerd import Containerd
    from warren.drivers.runtime.containerd_commands import ContainerdCommands
    from warren.drivers.runtime.content_store import ContainerdContent
    from warren.drivers.runtime.cri_images import CriImages
    from warren.drivers.volumes.builtin import available_drivers
    from warren.drivers.volumes.custom.programs import ProgramHost
    from warren.drivers.volumes.custom.registry import DriverRegistry
    from warren.drivers.volumes.protocols import MountDrivers
    from warren.drivers.wireguard.interface import WireGuard
    from warren.drivers.wireguard.pings import Pinger

    mounts = SystemMounts()
    runtime = Containerd(
        config.runtime_endpoint,
        cluster_id=member.cluster_id,
        cgroup_parent=config.cgroup_parent,
        mounts=mounts,
        mounts_dir=config.mounts_dir,
        keeps_reserve=True,
        registry_config_dir=config.registry_config_dir,
    )
    content = ContainerdContent(config.runtime_endpoint)
    identity = certificates.files(config.state_dir)
    return Drivers(
        runtime=runtime,
        reserve=runtime.reserve,
        read_cdi_specs=cdi.read_specs,
        cdi_dirs=cdi.SPEC_DIRS,
        commands=ContainerdCommands(config.runtime_endpoint, config.run_dir / "commands"),
        images=CriImages(config.runtime_endpoint, registry_config_dir=config.registry_config_dir),
        content=content,
        image_peers=MeshImagePeers(
            content, ca=identity.ca, certificate=identity.certificate, key=identity.key
        ),
        prober=HealthProber(runtime),
        network=node_network.NetworkDrivers(
            mesh=WireGuard(
                config.mesh_interface,
                userspace=config.mesh_driver == "userspace",
                key_path=config.mesh_key_path,
                underlay_address=config.advertise_address,
            ),
            task_network=CniNetwork(config.cni_config_dir, runtime_dir=runtime.network_dir),
        ),
        traffic=traffic.TrafficDrivers(
            pinger=Pinger,
            balancer=Nftables(),
            resolver=Unbound(config.dns_dir) if config.dns else None,
            guard=NftablesGuard(),
            ingress=HAProxy(config.state_dir / "edge", EDGE_RUN_DIR, user=config.edge_user),
            ingress_user=config.edge_user,
            ipv6=RelayedPorts(config.published_ipv6),
        ),
        proxies=ProxyDrivers(
            proxies=HAProxySidecars(config.run_dir, layout.arrange),
            find_programs=lambda: proxy_programs.find(config.runtime_dir),
        ),
        border=BorderDrivers(
            create=lambda: _border(config),
            has_key=config.border_key_path.exists(),
            mesh_interface=config.mesh_interface,
        ),
        check_host=CheckHost(config.runtime_dir),
        protection=ProtectionDrivers(
            firewall=NftablesNodeFirewall(), read_ssh_ports=SshPorts().read
        ),
        files=HostTaskFiles(config.run_dir, config.state_dir),
        mounts=MountDrivers(
            volumes=available_drivers(config.volumes_dir, config.mounts_dir, mounts),
            mounts=mounts,
            mounts_dir=config.mounts_dir,
            bind_paths=config.bind_paths,
            custom=DriverRegistry(
                config.volume_drivers_dir,
                ProgramHost(mounts_dir=config.mounts_dir, volumes_dir=config.volumes_dir),
            ),
        ),
    )


def _border(config: Config) -> "Border":
    """Creates the driver for links, which only a border node loads."""
    from warren.drivers.border.interface import KernelInterface, UserspaceInterface
    from warren.drivers.border.links import WireGuardLinks

    kind = UserspaceInterface if config.mesh_driver == "userspace" else KernelInterface
    return WireGuardLinks(kind(), config.border_key_path)
