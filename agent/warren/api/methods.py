"""Lists the API's methods: which roles may call them, who serves them, and what can be retried.

Managers and clients follow this table, and infer nothing from a method's name. A test checks that
every method in the schema has one row.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from warren.model import kinds
from warren.model.kinds import Kind
from warren.model.nodes import NodeRole

PACKAGE = "warren.v1"

OPERATOR = "operator"
"""A user with full access, authenticated by certificate or as root on a manager's Unix socket."""
DEPLOYER = "deployer"
"""A user who changes workloads, but not the cluster, its credentials or its admission policies."""
PLANNER = "planner"
"""A user who reads, and makes the dry runs that a deployer can make."""
VIEWER = "viewer"
"""A read-only user, who never sees secret values."""
BACKUP = "backup"
"""A user, typically a scheduled job, that can create backups and read what they require."""
PEER = "peer"
"""The leader of a peered cluster that dials this one."""
MANAGER = NodeRole.MANAGER.value
WORKER = NodeRole.WORKER.value

ANYONE: frozenset[str] = frozenset()
"""Allows every caller, including those without a certificate."""
USERS = frozenset({OPERATOR, MANAGER})
DEPLOYERS = USERS | {DEPLOYER}
READERS = DEPLOYERS | {PLANNER, VIEWER}
NODES = frozenset({MANAGER, WORKER})


@dataclass(frozen=True, slots=True)
class Method:
    """The properties of one API method."""

    service: str
    name: str
    callers: frozenset[str]
    """The roles that may call the method."""
    changes: bool = False
    """True if the method has side effects. If the connection breaks, the caller must then be told
    that the outcome is unknown.
    """
    leader: bool = True
    """True if followers forward the call to the leader. If false, any manager serves the call
    itself and rejects a forwarded one.
    """
    repeatable: bool = True
    """True if the call can be retried, because all its attempts together take effect once."""
    resumable: bool = False
    """True if the stream starts with the current state, so that it can be reopened
    transparently.
    """
    enters_tasks: bool = False
    """True if a deployer that is limited to stacks may call it too, for the tasks of those."""

    @property
    def path(self) -> str:
        """Returns the gRPC path, such as `/warren.v1.Control/GetNode`."""
        return f"/{PACKAGE}.{self.service}/{self.name}"


def _methods_of(kind: Kind) -> Iterator[Method]:
    is_backed_up = kind in (kinds.SERVICE, kinds.VOLUME, kinds.NODE)
    for verb in ("Get", "List"):
        yield Method("Control", kind.named(verb), READERS | {BACKUP} if is_backed_up else READERS)
    for verb in ("Apply", "Delete") if kind.has_apply else ("Delete",):
        yield Method(
            "Control", kind.named(verb), DEPLOYERS if kind.deployer else USERS, changes=True
        )


METHODS: tuple[Method, ...] = (
    *(method for kind in kinds.KINDS for method in _methods_of(kind)),
    Method("Control", "WatchService", READERS, resumable=True),
    Method("Control", "GetRollout", READERS),
    Method("Control", "ListRollouts", READERS),
    Method("Control", "WatchRollout", READERS, resumable=True),
    Method("Control", "GetHistory", READERS),
    Method("Control", "PromoteRollout", DEPLOYERS, changes=True),
    Method("Control", "PauseRollout", DEPLOYERS, changes=True),
    Method("Control", "ResumeRollout", DEPLOYERS, changes=True),
    Method("Control", "AbortRollout", DEPLOYERS, changes=True),
    Method("Control", "RollBackService", DEPLOYERS, changes=True),
    Method("Control", "RestartService", DEPLOYERS, changes=True),
    Method("Control", "StopService", DEPLOYERS, changes=True),
    Method("Control", "StartService", DEPLOYERS, changes=True),
    Method("Control", "SetStopTimeout", DEPLOYERS, changes=True),
    Method("Control", "RunJob", DEPLOYERS, changes=True),
    Method("Control", "CancelRun", DEPLOYERS, changes=True),
    Method("Control", "GetRun", READERS),
    Method("Control", "ListRuns", READERS),
    Method("Control", "WatchRun", READERS, resumable=True),
    Method("Control", "GetSecretKeys", READERS),
    Method("Control", "RotateSecretKeys", USERS, changes=True),
    # The response contains the encrypted unlock key, which allows guessing passphrases offline.
    Method("Control", "GetAutolock", USERS),
    Method("Control", "ApplyAutolock", USERS, changes=True),
    Method("Control", "Unlock", USERS, changes=True),
    Method("Control", "ReleaseVolume", DEPLOYERS, changes=True),
    Method("Control", "HoldVolume", DEPLOYERS, changes=True),
    Method("Control", "ResumeVolume", DEPLOYERS, changes=True),
    Method("Control", "MoveVolume", DEPLOYERS, changes=True),
    Method("Control", "CancelVolumeMove", DEPLOYERS, changes=True),
    Method("Control", "RunBackup", DEPLOYERS, changes=True),
    Method("Control", "CancelBackup", DEPLOYERS, changes=True),
    Method("Control", "RestoreVolume", DEPLOYERS, changes=True),
    Method("Control", "ListSnapshots", READERS),
    Method("Control", "TakeOverCluster", USERS, changes=True),
    Method("Control", "WatchCustomResources", READERS),
    # These two also require a credential that controls the kind.
    Method("Control", "SetCustomResourceStatus", DEPLOYERS, changes=True),
    Method("Control", "FinishCustomResourceDeletion", DEPLOYERS, changes=True),
    Method("Control", "InvitePeer", USERS, changes=True),
    Method("Control", "AcceptPeering", USERS, changes=True),
    Method("Control", "PausePeering", USERS, changes=True),
    Method("Control", "ResumePeering", USERS, changes=True),
    Method("Control", "ForgetPeer", USERS, changes=True),
    Method("Control", "CheckNodes", USERS, changes=True),
    Method("Control", "ListImages", READERS),
    Method("Control", "PruneImages", USERS, changes=True),
    Method("Control", "PushImage", DEPLOYERS, changes=True),
    Method("Control", "UploadBlob", DEPLOYERS, changes=True, repeatable=False),
    Method("Control", "ResolveImage", DEPLOYERS, changes=True),
    Method("Control", "GetPushedImage", READERS),
    Method("Control", "ListPushedImages", READERS),
    Method("Control", "DeletePushedImage", DEPLOYERS, changes=True),
    Method("Control", "PrunePushedImages", DEPLOYERS, changes=True),
    Method("Control", "MeasureUsage", READERS),
    Method("Control", "MeasureTraffic", READERS),
    Method("Control", "GetUsageHistory", READERS),
    Method("Control", "MeasureMesh", READERS),
    Method("Control", "RotateKeys", USERS, changes=True),
    Method("Control", "RotateCa", USERS, changes=True),
    Method("Control", "GetIdentityCa", READERS),
    Method("Control", "RotateIdentityCa", USERS, changes=True),
    Method("Control", "ListIdentities", READERS),
    Method("Control", "GetStore", READERS, leader=False),
    Method("Control", "MoveStore", USERS, changes=True),
    Method("Control", "GetCluster", READERS | {BACKUP}),
    Method("Control", "ApplyCluster", USERS, changes=True),
    Method("Control", "ApplyDeclaration", DEPLOYERS, changes=True),
    # The handler also requires the role of the method that it calls.
    Method("Control", "ConditionalWrite", DEPLOYERS, changes=True),
    Method("Control", "CreateJoinToken", USERS, changes=True),
    Method("Control", "ListJoinTokens", READERS),
    Method("Control", "DeleteJoinToken", USERS, changes=True),
    Method("Control", "IssueOperatorCertificate", USERS, changes=True),
    Method("Control", "RenewAccess", (READERS - {MANAGER}) | {BACKUP, PEER}, changes=True),
    Method("Control", "ListAccesses", READERS),
    Method("Control", "RevokeAccess", USERS, changes=True),
    Method("Control", "CreateToken", USERS, changes=True),
    # The sign-in code stays in the memory of the called manager, whose gateway redeems it.
    Method("Control", "CreateSignIn", READERS - {MANAGER}, leader=False),
    Method("Control", "TakeLease", DEPLOYERS, changes=True),
    Method("Control", "RenewLease", DEPLOYERS, changes=True),
    Method("Control", "ReleaseLease", DEPLOYERS, changes=True),
    Method("Control", "ListLeases", READERS),
    Method("Control", "ListProblems", READERS, leader=False),
    Method("Control", "TestNotification", USERS, changes=True, repeatable=False),
    Method("Control", "ListCertificates", READERS),
    Method("Control", "OrderCertificates", DEPLOYERS, changes=True),
    Method("Control", "PlanOutage", READERS),
    Method("Control", "Rebalance", USERS, changes=True),
    Method("Control", "Logs", READERS),
    *(
        Method("Control", name, USERS, changes=True, repeatable=False, enters_tasks=True)
        for name in ("Exec", "ExecStream", "ExecAsUser", "ExecStreamAsUser", "Copy", "PortForward")
    ),
    Method("Control", "Attach", DEPLOYERS, changes=True, repeatable=False),
    Method("Control", "FillVolume", DEPLOYERS, changes=True, repeatable=False),
    Method("Control", "StopTask", DEPLOYERS, changes=True),
    Method("Control", "Backup", frozenset({OPERATOR, BACKUP})),
    Method("Control", "Events", READERS, leader=False),
    Method("Control", "ReadAudit", READERS, leader=False),
    Method("Membership", "Join", ANYONE, changes=True),
    Method("Membership", "GetJoinKey", ANYONE),
    Method("Membership", "RedeemInvitation", ANYONE, changes=True),
    Method("Managers", "AddMember", NODES, changes=True),
    Method("Managers", "RenewCertificate", NODES),
    Method("Managers", "GetImageNeeds", NODES),
    Method("Managers", "ReportImagePruning", NODES, changes=True),
    Method("Managers", "GetLeader", NODES | READERS | {BACKUP, PEER}, leader=False),
    Method("Managers", "GetMember", NODES | READERS | {BACKUP}, leader=False),
    Method("Managers", "IssueLogin", frozenset({MANAGER}), changes=True),
    Method("Managers", "UnlockMember", frozenset({MANAGER}), changes=True, leader=False),
    # The response contains the key that encrypts the log in etcd.
    Method("Managers", "GetLogLocation", frozenset({MANAGER}), leader=False),
    Method("Managers", "CheckMove", frozenset({MANAGER}), leader=False),
    Method("Managers", "StageMove", frozenset({MANAGER}), changes=True, leader=False),
    # A follower redirects the worker to the leader, where the worker opens its session.
    Method("Dispatcher", "Session", NODES, changes=True, leader=False, repeatable=False),
    Method("Dispatcher", "ExecStream", NODES, changes=True, leader=False, repeatable=False),
    Method("Peers", "Exchange", frozenset({PEER}), changes=True, leader=False, repeatable=False),
)

BY_NAME: Mapping[tuple[str, str], Method] = {
    (method.service, method.name): method for method in METHODS
}


def control(name: str) -> Method:
    """Returns the method of the Control service with this name."""
    return BY_NAME["Control", name]
