"""The table of security checks, and the types of their results.

Baselines refer to checks by ID, so an ID is never reused, and the `object` and `item` of a finding
never contain a value that changes in a rollout. docs/security/security-check.md has the same table.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum


class Severity(Enum):
    """The urgency of a finding, from highest to lowest."""

    HIGH = "high"
    MEDIUM = "medium"
    LOW = "low"

    @property
    def rank(self) -> int:
        """The position in a report, which is 0 for the most urgent findings."""
        return list(Severity).index(self)


@dataclass(frozen=True, slots=True)
class Check:
    """A condition that a sound cluster does not have."""

    id: str
    severity: Severity
    needs: str
    """The source of its facts: one of CLUSTER_SOURCES, HOST_SOURCES and ISOLATION_SOURCES."""
    title: str
    why: str


@dataclass(frozen=True, slots=True)
class Finding:
    """An object that fails a check."""

    check: str
    object: str
    """The kind and name of the object, such as `service web`, or `cluster`."""
    message: str
    fix: str
    item: str = ""
    """The part of the object, such as a port, if it can fail the same check more than once."""

    @property
    def key(self) -> tuple[str, str, str]:
        """The identity of the finding in a baseline."""
        return self.check, self.object, self.item


@dataclass(frozen=True, slots=True, kw_only=True)
class NotRun:
    """Checks that have no result for an object."""

    checks: tuple[str, ...]
    object: str = ""
    """The object, or empty if the checks did not run at all."""
    reason: str
    error: bool = False
    """True if the checks should have run. False if they were not requested or do not apply."""


Result = Finding | NotRun

CLUSTER_SOURCES = (
    *("cluster", "nodes", "services", "routes", "secrets", "join_tokens", "accesses"),
    "audit_trail",
)
HOST_SOURCES = (
    *("sshd", "firewall", "listeners", "sysctls", "clock", "updates", "reboot", "files", "swap"),
    *("registries", "confinement", "metrics", "certificates"),
)
ISOLATION_SOURCES = ("api_probe", "task_probes")

_HIGH, _MEDIUM, _LOW = Severity
# fmt: off
_TABLE = (
    Check("HOST-01", _HIGH, "sshd", "SSH accepts a password for root, or an empty one",
          "Whoever guesses the password controls the host and all of its tasks."),
    Check("HOST-02", _MEDIUM, "sshd", "SSH accepts passwords",
          "Passwords can be guessed or reused, unlike keys."),
    Check("HOST-03", _MEDIUM, "firewall", "No firewall filters incoming connections",
          "Every program that listens on the host is open to its networks and to its tasks."),
    Check("HOST-04", _LOW, "listeners", "Another program listens on the network",
          "A flaw in any program on a node can expose the node's keys and tasks."),
    Check("HOST-05", _LOW, "sysctls", "A protective kernel setting is off",
          "Tasks share the host's kernel, and these settings make its flaws harder to exploit."),
    Check("HOST-06", _MEDIUM, "clock", "The clock is not synchronized",
          "The expiry of certificates and tokens, and the audit trail, depend on the time."),
    Check("HOST-07", _MEDIUM, "updates", "Security updates are pending",
          "The flaws that they fix are publicly known."),
    Check("HOST-08", _LOW, "reboot", "An update is waiting for a reboot",
          "The host runs the old code until it restarts."),
    Check("HOST-09", _HIGH, "files", "Other users can access Warren's keys, data or settings",
          "A node's key gives access to its secrets, and a manager's files to the whole cluster."),
    Check("HOST-10", _LOW, "swap", "Swap is not encrypted",
          "The kernel can write the secrets of tasks to it."),
    Check("RUN-01", _HIGH, "files", "Other users can control containerd",
          "Access to containerd's socket or configuration is equivalent to root on the host."),
    Check("RUN-02", _MEDIUM, "listeners", "containerd listens on the network",
          "Warren needs only its Unix socket, and its metrics and debug ports are open to anyone."),
    Check("RUN-03", _MEDIUM, "registries", "A registry is used without verified TLS",
          "Anyone on the network path can replace images and read registry passwords."),
    Check("RUN-04", _LOW, "confinement", "AppArmor does not confine tasks",
          "The profile limits what a compromised task can do with its capabilities."),
    Check("RUN-05", _HIGH, "confinement", "The kernel cannot filter system calls",
          "Without seccomp, tasks can use every system call of the host's kernel."),
    Check("RUN-06", _MEDIUM, "nodes", "A node allows privileged tasks",
          "Everyone who can deploy a service can become root on that node."),
    Check("RUN-07", _MEDIUM, "nodes", "A node allows mounting a system path",
          "Everyone who can deploy a service can read the node's keys or take it over."),
    Check("RUN-08", _LOW, "nodes", "A node allows tasks to weaken their isolation",
          "Everyone who can deploy a service can use that permission."),
    Check("RUN-09", _MEDIUM, "nodes", "The portable runtime is older than 60 days",
          "The host's own security updates do not cover it."),
    Check("RUN-10", _MEDIUM, "nodes", "Tasks can reach link-local services or private ports",
          "A compromised task can take the instance's cloud credentials, and attack SSH and Raft."),
    Check("MGR-01", _LOW, "cluster", "The cluster cannot lose a manager",
          "Without a quorum, you cannot revoke a credential or replace a task."),
    Check("MGR-02", _MEDIUM, "cluster", "A manager is unreachable",
          "The quorum is at risk, and the manager's disk still holds the cluster's CA key."),
    Check("MGR-03", _LOW, "secrets", "Secrets are stored without autolock",
          "A copy of a manager's disk is enough to decrypt them."),
    Check("MGR-04", _MEDIUM, "join_tokens", "A join token is valid for more than a day",
          "Any host that has the token can join the cluster and receive secrets."),
    Check("MGR-05", _MEDIUM, "accesses", "A credential is valid for more than a year",
          "A leaked or forgotten copy keeps working for that long."),
    Check("MGR-06", _LOW, "accesses", "A credential expires within a week",
          "It is either unused, or stored where it cannot renew itself."),
    Check("MGR-07", _MEDIUM, "cluster", "The REST API is enabled on a public address",
          "It accepts bearer tokens, which work for anyone who obtains one."),
    Check("MGR-08", _HIGH, "cluster", "etcd is used without TLS",
          "Anyone who can reach etcd can delete the cluster's state."),
    Check("MGR-09", _MEDIUM, "audit_trail", "The audit trail has gaps or modified entries",
          "It no longer shows who made every change."),
    Check("MGR-10", _LOW, "metrics", "A manager's metrics are open to tasks",
          "They need no credential, and name all services and nodes."),
    Check("MGR-11", _MEDIUM, "certificates", "A host's certificate expires within two weeks",
          "It should have been renewed, and the host loses access when it expires."),
    Check("SVC-01", _HIGH, "services", "A container is privileged",
          "It is equivalent to root on its node."),
    Check("SVC-02", _HIGH, "services", "A container has a capability that can control its node",
          "A compromised process can use it to leave the container."),
    Check("SVC-03", _HIGH, "services", "A container mounts a system path of its node",
          "It can read the node's keys or take it over, often even if the mount is read-only."),
    Check("SVC-04", _HIGH, "services", "A password or key is in env",
          "The value is stored unencrypted, and every viewer can read it."),
    Check("SVC-05", _MEDIUM, "services", "A container runs as root",
          "A process that leaves the container is root on the node."),
    Check("SVC-06", _LOW, "services", "A container sets no user",
          "It runs as root, unless its image names another user."),
    Check("SVC-07", _MEDIUM, "services", "A container turns off a default protection",
          "A compromised process can attack the kernel or gain privileges more easily."),
    Check("SVC-08", _LOW, "services", "A container has capabilities that it may not need",
          "A compromised process can use each of them."),
    Check("SVC-09", _LOW, "services", "A container's root file system is writable",
          "A compromised process can replace the container's programs."),
    Check("SVC-10", _MEDIUM, "services", "A service shares its node's network, processes or IPC",
          "Its tasks can reach the host's programs, and with its network bypass every allow_from."),
    Check("SVC-11", _LOW, "services", "A container can write to a path of its node",
          "It can change files that the host and other tasks use."),
    Check("SVC-12", _LOW, "services", "A container has a device of its node",
          "It has direct access to that device and its kernel driver."),
    Check("SVC-13", _LOW, "services", "A container has no memory limit",
          "One task can use up the memory of all tasks on its node."),
    Check("SVC-14", _LOW, "services", "A service that accepts connections has no health check",
          "A rollout cannot tell whether the new version works."),
    Check("SVC-15", _MEDIUM, "services", "An image has the tag latest",
          "Nodes can run different code, and a rollback does not restore the old code."),
    Check("SVC-16", _LOW, "services", "An image is not pinned to a digest",
          "Whoever can push to the registry can change what new tasks run."),
    Check("SVC-17", _LOW, "services", "A port is published to all clients",
          "The firewall of a host does not filter published ports."),
    Check("SVC-18", _HIGH, "services", "A database port is published to all clients",
          "Databases are common targets, and the firewall of a host does not filter the port."),
    Check("SVC-19", _LOW, "services", "Every task can connect to a service",
          "One compromised task can attack it from inside the cluster."),
    Check("SVC-20", _LOW, "services", "A service with a proxy also accepts plaintext",
          "A caller can bypass the proxy, with its policies, and name another service as caller."),
    Check("SVC-21", _LOW, "services", "A published port bypasses a service's proxy",
          "Its clients can send a Warren-Caller header, which the application may trust."),
    Check("SVC-22", _LOW, "services", "An export bypasses a service's proxy",
          "A peered cluster connects without mutual TLS, and can send a Warren-Caller header."),
    Check("RTE-01", _MEDIUM, "routes", "A route has no TLS",
          "Anyone on the network path can read and change its requests."),
    Check("RTE-02", _HIGH, "routes", "A route authenticates users without TLS",
          "Passwords and session cookies cross the network unencrypted."),
    Check("RTE-03", _MEDIUM, "routes", "A route's certificate is missing or expires soon",
          "Clients get a warning that they cannot tell from an attack."),
    Check("RTE-04", _HIGH, "routes", "A published port bypasses a route's access rules",
          "Clients can reach the same port of the service without passing the route."),
    Check("ISO-01", _HIGH, "api_probe", "The API answers a client without a certificate",
          "Anyone who can reach a manager can use the API."),
    Check("ISO-02", _HIGH, "task_probes", "A task reaches a service that does not allow it",
          "The network policy is not enforced."),
    Check("ISO-03", _MEDIUM, "task_probes", "A task reaches a management port of its node",
          "A compromised task can attack SSH and Raft, and read the node's metrics."),
)
# fmt: on
CHECKS: Mapping[str, Check] = {check.id: check for check in _TABLE}


def needing(*sources: str) -> tuple[str, ...]:
    """Returns the IDs of the checks that need one of these sources."""
    return tuple(check.id for check in _TABLE if check.needs in sources)
