"""Exports the released protocols of drivers. Each is defined beside its drivers."""

from warren.drivers.acme.protocols import AcmeClient as AcmeClient
from warren.drivers.balancer.protocols import Balancer as Balancer
from warren.drivers.balancer.protocols import BalancerConfig as BalancerConfig
from warren.drivers.checks.protocols import AnalysisRunner as AnalysisRunner
from warren.drivers.checks.protocols import Prober as Prober
from warren.drivers.checks.protocols import ProbeResult as ProbeResult
from warren.drivers.dns.protocols import Resolver as Resolver
from warren.drivers.dns.protocols import ResolverConfig as ResolverConfig
from warren.drivers.edge.protocols import Ingress as Ingress
from warren.drivers.edge.protocols import IngressReport as IngressReport
from warren.drivers.edge.protocols import IngressStats as IngressStats
from warren.drivers.edge.protocols import RouteStats as RouteStats
from warren.drivers.files.protocols import PlacedFile as PlacedFile
from warren.drivers.files.protocols import TaskFiles as TaskFiles
from warren.drivers.firewall.protocols import DropCounts as DropCounts
from warren.drivers.firewall.protocols import Guard as Guard
from warren.drivers.firewall.protocols import GuardConfig as GuardConfig
from warren.drivers.host.protocols import HostMounts as HostMounts
from warren.drivers.host.protocols import Mount as Mount
from warren.drivers.runtime.protocols import CommandRequest as CommandRequest
from warren.drivers.runtime.protocols import Commands as Commands
from warren.drivers.runtime.protocols import ExecOutput as ExecOutput
from warren.drivers.runtime.protocols import ImageStore as ImageStore
from warren.drivers.runtime.protocols import RunningCommand as RunningCommand
from warren.drivers.runtime.protocols import Runtime as Runtime
from warren.drivers.runtime.protocols import SandboxReserve as SandboxReserve
from warren.drivers.runtime.protocols import StartRequest as StartRequest
from warren.drivers.runtime.protocols import TaskNetwork as TaskNetwork
from warren.drivers.volumes.protocols import MountDrivers as MountDrivers
from warren.drivers.volumes.protocols import VolumeDriver as VolumeDriver
from warren.drivers.wireguard.protocols import Mesh as Mesh
from warren.drivers.wireguard.protocols import MeshConfig as MeshConfig
from warren.drivers.wireguard.protocols import PeerStatus as PeerStatus
from warren.model.images import DiskSpace as DiskSpace
from warren.model.images import HostImage as HostImage
from warren.model.images import ImageFindings as ImageFindings
from warren.model.instances import Instance as Instance
from warren.model.instances import InstanceState as InstanceState
from warren.model.nodes import HeldPort as HeldPort

# These names were released and remain as aliases.
StartOrder = StartRequest
CommandOrder = CommandRequest
Dropped = DropCounts
Examiner = AnalysisRunner
Authority = AcmeClient
RouteFigures = RouteStats
IngressFigures = IngressStats
