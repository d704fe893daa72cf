"""The table of the API's methods: who may call them, who answers, what may be attempted again.

Managers and clients treat a call as its row says, and guess nothing from its name. Each method of
the schema has one row; a test compares the two.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from warren.model.nodes import NodeRole

PACKAGE = "warren.v1"

OPERATOR = "operator"
"""A user: by certificate, or as root on a manager's unix socket."""
VIEWER = "viewer"
"""A user who only reads, and is shown no secret."""
BACKUP = "backup"
"""A user, mostly a timer, who may back up, and read what that needs."""
MANAGER = NodeRole.MANAGER.value
WORKER = NodeRole.WORKER.value

ANYONE: frozenset[str] = frozenset()
"""Also callers without a certificate."""
USERS = frozenset({OPERATOR, MANAGER})
READERS = USERS | {VIEWER}
NODES = frozenset({MANAGER, WORKER})


@dataclass(frozen=True, slots=True)
class Method:
    """One method of the API."""

    service: str
    name: str
    callers: frozenset[str]
    """Roles, of which a caller needs one."""
    changes: bool = False
    """It has an effect, so a caller whose connection breaks must be told that nobody knows whether
    it was done. False: it reads."""
    leader: bool = True
    """The leader answers, and another manager passes the call on. False: whoever is asked, and a
    call that comes as passed on is refused."""
    repeatable: bool = True
    """It may be attempted again: all attempts of a call have one effect."""
    resumable: bool = False
    """Of streams: it begins with how things are, so one that breaks may begin anew, unnoticed."""

    @property
    def path(self) -> str:
        """As gRPC names it: `/warren.v1.Control/GetNode`."""
        return f"/{PACKAGE}.{self.service}/{self.name}"


METHODS: tuple[Method, ...] = (
    Method("Control", "ApplyService", USERS, changes=True),
    Method("Control", "GetService", READERS | {BACKUP}),
    Method("Control", "ListServices", READERS | {BACKUP}),
    Method("Control", "DeleteService", USERS, changes=True),
    Method("Control", "WatchService", READERS, resumable=True),
    Method("Control", "GetRollout", READERS),
    Method("Control", "ListRollouts", READERS),
    Method("Control", "WatchRollout", READERS, resumable=True),
    Method("Control", "GetHistory", READERS),
    Method("Control", "PromoteRollout", USERS, changes=True),
    Method("Control", "PauseRollout", USERS, changes=True),
    Method("Control", "ResumeRollout", USERS, changes=True),
    Method("Control", "AbortRollout", USERS, changes=True),
    Method("Control", "RollBackService", USERS, changes=True),
    Method("Control", "RunJob", USERS, changes=True),
    Method("Control", "CancelRun", USERS, changes=True),
    Method("Control", "GetRun", READERS),
    Method("Control", "ListRuns", READERS),
    Method("Control", "WatchRun", READERS, resumable=True),
    Method("Control", "ApplySecret", USERS, changes=True),
    Method("Control", "GetSecret", READERS),
    Method("Control", "ListSecrets", READERS),
    Method("Control", "DeleteSecret", USERS, changes=True),
    Method("Control", "GetSecretKeys", READERS),
    Method("Control", "RotateSecretKeys", USERS, changes=True),
    # Its answer has the encrypted key of the lock: who has that can try passphrases at home.
    Method("Control", "GetAutolock", USERS),
    Method("Control", "ApplyAutolock", USERS, changes=True),
    Method("Control", "Unlock", USERS, changes=True),
    Method("Control", "ApplyConfig", USERS, changes=True),
    Method("Control", "GetConfig", READERS),
    Method("Control", "ListConfigs", READERS),
    Method("Control", "DeleteConfig", USERS, changes=True),
    Method("Control", "ApplyVolume", USERS, changes=True),
    Method("Control", "GetVolume", READERS | {BACKUP}),
    Method("Control", "ListVolumes", READERS | {BACKUP}),
    Method("Control", "DeleteVolume", USERS, changes=True),
    Method("Control", "ReleaseVolume", USERS, changes=True),
    Method("Control", "ApplyRoute", USERS, changes=True),
    Method("Control", "GetRoute", READERS),
    Method("Control", "ListRoutes", READERS),
    Method("Control", "DeleteRoute", USERS, changes=True),
    Method("Control", "ApplyNode", USERS, changes=True),
    Method("Control", "GetNode", READERS | {BACKUP}),
    Method("Control", "ListNodes", READERS | {BACKUP}),
    Method("Control", "DeleteNode", USERS, changes=True),
    Method("Control", "ListImages", READERS),
    Method("Control", "PruneImages", USERS, changes=True),
    Method("Control", "MeasureUsage", READERS),
    Method("Control", "MeasureMesh", READERS),
    Method("Control", "RotateKeys", USERS, changes=True),
    Method("Control", "RotateCa", USERS, changes=True),
    Method("Control", "GetCluster", READERS | {BACKUP}),
    Method("Control", "ApplyCluster", USERS, changes=True),
    Method("Control", "ApplyDeclaration", USERS, changes=True),
    Method("Control", "CreateJoinToken", USERS, changes=True),
    Method("Control", "ListJoinTokens", READERS),
    Method("Control", "DeleteJoinToken", USERS, changes=True),
    Method("Control", "IssueOperatorCertificate", USERS, changes=True),
    Method("Control", "RenewAccess", frozenset({OPERATOR, VIEWER, BACKUP}), changes=True),
    Method("Control", "ListAccesses", READERS),
    Method("Control", "RevokeAccess", USERS, changes=True),
    Method("Control", "CreateToken", USERS, changes=True),
    # The code is in the memory of the manager that is asked, and so is the gateway that takes it.
    Method("Control", "CreateSignIn", frozenset({OPERATOR, VIEWER}), leader=False),
    Method("Control", "TakeLease", USERS, changes=True),
    Method("Control", "RenewLease", USERS, changes=True),
    Method("Control", "ReleaseLease", USERS, changes=True),
    Method("Control", "ListLeases", READERS),
    Method("Control", "ListCertificates", READERS),
    Method("Control", "OrderCertificates", USERS, changes=True),
    Method("Control", "Rebalance", USERS, changes=True),
    Method("Control", "Logs", READERS),
    Method("Control", "Exec", USERS, changes=True, repeatable=False),
    Method("Control", "ExecStream", USERS, changes=True, repeatable=False),
    Method("Control", "ExecAsUser", USERS, changes=True, repeatable=False),
    Method("Control", "ExecStreamAsUser", USERS, changes=True, repeatable=False),
    Method("Control", "Copy", USERS, changes=True, repeatable=False),
    Method("Control", "StopTask", USERS, changes=True),
    Method("Control", "Backup", frozenset({OPERATOR, BACKUP})),
    Method("Control", "Events", READERS, leader=False),
    Method("Control", "ReadAudit", READERS, leader=False),
    Method("Membership", "Join", ANYONE, changes=True),
    Method("Membership", "GetJoinKey", ANYONE),
    Method("Managers", "AddMember", NODES, changes=True),
    Method("Managers", "RenewCertificate", NODES),
    Method("Managers", "GetImageNeeds", NODES),
    Method("Managers", "ReportImagePruning", NODES, changes=True),
    Method("Managers", "GetLeader", NODES | READERS | {BACKUP}, leader=False),
    Method("Managers", "GetMember", NODES | READERS | {BACKUP}, leader=False),
    Method("Managers", "UnlockMember", frozenset({MANAGER}), changes=True, leader=False),
    # A worker that asks another manager is told who leads, and opens its session there.
    Method("Dispatcher", "Session", NODES, changes=True, leader=False, repeatable=False),
    Method("Dispatcher", "ExecStream", NODES, changes=True, leader=False, repeatable=False),
)

BY_NAME: Mapping[tuple[str, str], Method] = {
    (method.service, method.name): method for method in METHODS
}


def control(name: str) -> Method:
    """The method of that name that users call."""
    return BY_NAME["Control", name]
