"""Defines every command that can change the replicated state, in one module for each subject.

A command's docstring names the component that proposes it. The proposer chooses all times and IDs.
The wire format is `warren.v1.Command`, a oneof with the same names. `Batch` and `Transaction` are
defined here because they refer to the `Command` union.
"""

from dataclasses import dataclass
from datetime import datetime

from warren.model.leases import LeaseClaim
from warren.model.provenance import ManifestKeys, ObjectKey
from warren.state.commands.admission import PutAdmissionPolicy as PutAdmissionPolicy
from warren.state.commands.admission import RemoveAdmissionPolicy as RemoveAdmissionPolicy
from warren.state.commands.autoscaling import ScaleService as ScaleService
from warren.state.commands.autoscaling import SetAutoscaleProblem as SetAutoscaleProblem
from warren.state.commands.backups import BeginBackupRun as BeginBackupRun
from warren.state.commands.backups import SetBackupRun as SetBackupRun
from warren.state.commands.backups import TakeOver as TakeOver
from warren.state.commands.catalogs import SetDialerCredential as SetDialerCredential
from warren.state.commands.catalogs import SetPeeringCatalog as SetPeeringCatalog
from warren.state.commands.catalogs import SetPeeringProblem as SetPeeringProblem
from warren.state.commands.certificates import ForgetCertificate as ForgetCertificate
from warren.state.commands.certificates import PutCertificate as PutCertificate
from warren.state.commands.cluster import AddJoinToken as AddJoinToken
from warren.state.commands.cluster import AddLogin as AddLogin
from warren.state.commands.cluster import BeginStoreMove as BeginStoreMove
from warren.state.commands.cluster import CreateCluster as CreateCluster
from warren.state.commands.cluster import ForgetUsedToken as ForgetUsedToken
from warren.state.commands.cluster import PutAccess as PutAccess
from warren.state.commands.cluster import PutClusterSpec as PutClusterSpec
from warren.state.commands.cluster import RemoveAccess as RemoveAccess
from warren.state.commands.cluster import RemoveJoinToken as RemoveJoinToken
from warren.state.commands.cluster import SetCa as SetCa
from warren.state.commands.cluster import SetIdentityCa as SetIdentityCa
from warren.state.commands.custom_resources import (
    FinishCustomResourceDeletion as FinishCustomResourceDeletion,
)
from warren.state.commands.custom_resources import PutCustomResource as PutCustomResource
from warren.state.commands.custom_resources import (
    PutCustomResourceDefinition as PutCustomResourceDefinition,
)
from warren.state.commands.custom_resources import RemoveCustomResource as RemoveCustomResource
from warren.state.commands.custom_resources import (
    RemoveCustomResourceDefinition as RemoveCustomResourceDefinition,
)
from warren.state.commands.custom_resources import (
    SetCustomResourceStatus as SetCustomResourceStatus,
)
from warren.state.commands.image_volumes import AttachImageVolumes as AttachImageVolumes
from warren.state.commands.images import PutImage as PutImage
from warren.state.commands.images import PutImageTag as PutImageTag
from warren.state.commands.images import RemoveImage as RemoveImage
from warren.state.commands.images import SetImageCopies as SetImageCopies
from warren.state.commands.imports import PutImport as PutImport
from warren.state.commands.imports import RemoveImport as RemoveImport
from warren.state.commands.jobs import AddRunTasks as AddRunTasks
from warren.state.commands.jobs import EndRun as EndRun
from warren.state.commands.jobs import SetCalendar as SetCalendar
from warren.state.commands.jobs import StartRun as StartRun
from warren.state.commands.leases import ReleaseLease as ReleaseLease
from warren.state.commands.leases import RenewLease as RenewLease
from warren.state.commands.leases import TakeLease as TakeLease
from warren.state.commands.links import SetExportNumbers as SetExportNumbers
from warren.state.commands.links import SetLinks as SetLinks
from warren.state.commands.nodes import AddNode as AddNode
from warren.state.commands.nodes import AllowKeySwitch as AllowKeySwitch
from warren.state.commands.nodes import FinishKeyRotation as FinishKeyRotation
from warren.state.commands.nodes import OfferNodeKey as OfferNodeKey
from warren.state.commands.nodes import PutNodeSpec as PutNodeSpec
from warren.state.commands.nodes import RemoveNode as RemoveNode
from warren.state.commands.nodes import RenameNode as RenameNode
from warren.state.commands.nodes import RequestKeyRotation as RequestKeyRotation
from warren.state.commands.nodes import SetHeldPorts as SetHeldPorts
from warren.state.commands.nodes import SetImagePruning as SetImagePruning
from warren.state.commands.nodes import SetNodeConditions as SetNodeConditions
from warren.state.commands.nodes import SetNodeDescription as SetNodeDescription
from warren.state.commands.nodes import SetNodePublicKey as SetNodePublicKey
from warren.state.commands.nodes import SetNodeSeenAddress as SetNodeSeenAddress
from warren.state.commands.nodes import SetNodeStatus as SetNodeStatus
from warren.state.commands.notifications import SetReceiverStatus as SetReceiverStatus
from warren.state.commands.peerings import AcceptInvitation as AcceptInvitation
from warren.state.commands.peerings import ForgetPeer as ForgetPeer
from warren.state.commands.peerings import PutInvitation as PutInvitation
from warren.state.commands.peerings import PutPeeringSpec as PutPeeringSpec
from warren.state.commands.peerings import RedeemInvitation as RedeemInvitation
from warren.state.commands.peerings import RemovePeering as RemovePeering
from warren.state.commands.rankings import ExpireRanking as ExpireRanking
from warren.state.commands.rankings import PutRanking as PutRanking
from warren.state.commands.rankings import RemoveRanking as RemoveRanking
from warren.state.commands.rollouts import RecordAnalysis as RecordAnalysis
from warren.state.commands.rollouts import SetRollout as SetRollout
from warren.state.commands.rollouts import StartRollout as StartRollout
from warren.state.commands.routes import PutRoute as PutRoute
from warren.state.commands.routes import RemoveRoute as RemoveRoute
from warren.state.commands.routes import SetEdgeProblems as SetEdgeProblems
from warren.state.commands.secrets import AddSecretKey as AddSecretKey
from warren.state.commands.secrets import LockSecretKeys as LockSecretKeys
from warren.state.commands.secrets import PutConfig as PutConfig
from warren.state.commands.secrets import PutSecret as PutSecret
from warren.state.commands.secrets import RemoveConfig as RemoveConfig
from warren.state.commands.secrets import RemoveSecret as RemoveSecret
from warren.state.commands.secrets import ResealedSecret as ResealedSecret
from warren.state.commands.secrets import ResealSecrets as ResealSecrets
from warren.state.commands.secrets import SetFileImport as SetFileImport
from warren.state.commands.secrets import SetSecretKeys as SetSecretKeys
from warren.state.commands.services import ForgetService as ForgetService
from warren.state.commands.services import PutService as PutService
from warren.state.commands.services import RemoveService as RemoveService
from warren.state.commands.services import SetServiceVip as SetServiceVip
from warren.state.commands.services import SetStopTimeout as SetStopTimeout
from warren.state.commands.services import StartService as StartService
from warren.state.commands.services import StopService as StopService
from warren.state.commands.tasks import AssignTask as AssignTask
from warren.state.commands.tasks import CreateTask as CreateTask
from warren.state.commands.tasks import QueueRestart as QueueRestart
from warren.state.commands.tasks import RemoveTask as RemoveTask
from warren.state.commands.tasks import ReplaceTask as ReplaceTask
from warren.state.commands.tasks import SetPreemption as SetPreemption
from warren.state.commands.tasks import SetTaskDesired as SetTaskDesired
from warren.state.commands.tasks import SetTaskStatus as SetTaskStatus
from warren.state.commands.tasks import WithdrawTask as WithdrawTask
from warren.state.commands.versioning import since
from warren.state.commands.volume_moves import BeginVolumeMove as BeginVolumeMove
from warren.state.commands.volume_moves import CancelVolumeMove as CancelVolumeMove
from warren.state.commands.volume_moves import ForgetVolumeLeftover as ForgetVolumeLeftover
from warren.state.commands.volume_moves import SetVolumeMove as SetVolumeMove
from warren.state.commands.volumes import ForgetVolume as ForgetVolume
from warren.state.commands.volumes import HoldVolume as HoldVolume
from warren.state.commands.volumes import PutVolume as PutVolume
from warren.state.commands.volumes import ReleaseVolume as ReleaseVolume
from warren.state.commands.volumes import RemoveVolume as RemoveVolume
from warren.state.commands.volumes import ResumeVolume as ResumeVolume
from warren.state.commands.volumes import SetVolumeData as SetVolumeData
from warren.state.commands.webhooks import SetWebhookProblem as SetWebhookProblem
from warren.state.outcomes import Applied as Applied
from warren.state.outcomes import Outcome as Outcome
from warren.state.outcomes import Rejected as Rejected


@dataclass(frozen=True, slots=True, kw_only=True)
class Batch:
    """Groups several commands into one log entry. Each is applied or rejected independently."""

    commands: "tuple[Command, ...]"


@since(5, admitted_at=6, warnings=6, declared=6, lease=6)
@dataclass(frozen=True, slots=True, kw_only=True)
class Transaction:
    """Applies all changes of one user request atomically. Proposed by the API.

    Each object whose declaration changes records who changed it; see `Provenance`.
    """

    commands: "tuple[Command, ...]"
    based_on: int = 0
    """The index of the state that the commands were computed from.

    A command that expects version `based_on + 1` refers to the object as an earlier command of this
    transaction left it.
    """
    by: str = ""
    """The name of the user."""
    origin: str = ""
    """The automation job that made the request, as reported by the client."""
    owner: str = ""
    owned: tuple[ObjectKey, ...] = ()
    """The objects that belong to `owner` from now on."""
    declared: tuple[ManifestKeys, ...] = ()
    """The new values of `Provenance.declared_keys`."""
    admitted_at: int = 0
    """The index of the state whose admission policies the commands passed, or 0 if exempt."""
    warnings: tuple[str, ...] = ()
    """The warnings of admission policies, for the audit trail."""
    lease: LeaseClaim | None = None
    """The lease that the user must still hold, or else the transaction is rejected."""
    now: datetime


TaskCommand = (
    CreateTask
    | AssignTask
    | SetTaskDesired
    | WithdrawTask
    | SetTaskStatus
    | ReplaceTask
    | SetPreemption
    | RemoveTask
)
"""The commands that change a single task. `AssignTask` may also bind volumes to the node."""

Command = (
    CreateCluster
    | PutClusterSpec
    | PutService
    | RemoveService
    | ForgetService
    | AddNode
    | PutNodeSpec
    | SetNodeDescription
    | SetNodeStatus
    | SetNodePublicKey
    | RemoveNode
    | CreateTask
    | AssignTask
    | SetTaskDesired
    | SetTaskStatus
    | RemoveTask
    | AddJoinToken
    | RemoveJoinToken
    | Batch
    | WithdrawTask
    | SetServiceVip
    | SetNodeSeenAddress
    | RequestKeyRotation
    | OfferNodeKey
    | AllowKeySwitch
    | FinishKeyRotation
    | SetHeldPorts
    | ReplaceTask
    | StartRollout
    | SetRollout
    | RecordAnalysis
    | SetSecretKeys
    | PutSecret
    | RemoveSecret
    | PutConfig
    | RemoveConfig
    | AddSecretKey
    | ResealSecrets
    | PutVolume
    | RemoveVolume
    | ForgetVolume
    | ReleaseVolume
    | SetVolumeData
    | HoldVolume
    | ResumeVolume
    | BeginVolumeMove
    | SetVolumeMove
    | CancelVolumeMove
    | BeginBackupRun
    | SetBackupRun
    | TakeOver
    | ForgetVolumeLeftover
    | LockSecretKeys
    | SetFileImport
    | SetImagePruning
    | PutAccess
    | RemoveAccess
    | AddLogin
    | ForgetUsedToken
    | SetCa
    | SetIdentityCa
    | BeginStoreMove
    | SetPreemption
    | StartRun
    | SetCalendar
    | AddRunTasks
    | EndRun
    | TakeLease
    | RenewLease
    | ReleaseLease
    | PutRoute
    | RemoveRoute
    | PutImport
    | RemoveImport
    | PutAdmissionPolicy
    | RemoveAdmissionPolicy
    | SetWebhookProblem
    | PutCustomResourceDefinition
    | RemoveCustomResourceDefinition
    | PutCustomResource
    | RemoveCustomResource
    | SetCustomResourceStatus
    | FinishCustomResourceDeletion
    | PutCertificate
    | ForgetCertificate
    | RenameNode
    | SetEdgeProblems
    | SetReceiverStatus
    | SetNodeConditions
    | ScaleService
    | SetAutoscaleProblem
    | PutImage
    | RemoveImage
    | SetImageCopies
    | SetLinks
    | SetExportNumbers
    | SetDialerCredential
    | SetPeeringCatalog
    | SetPeeringProblem
    | AcceptInvitation
    | PutInvitation
    | PutPeeringSpec
    | RedeemInvitation
    | RemovePeering
    | ForgetPeer
    | PutRanking
    | ExpireRanking
    | RemoveRanking
    | QueueRestart
    | StopService
    | StartService
    | SetStopTimeout
    | AttachImageVolumes
    | PutImageTag
    | Transaction
)
