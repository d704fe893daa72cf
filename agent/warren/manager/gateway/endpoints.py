"""The table of the gateway's addresses: which method of the API each of them calls.

Nouns have theirs by the names of their methods. A method that is neither here nor in `LEFT_OUT`
fails a test.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from google.protobuf.descriptor import Descriptor, FieldDescriptor

from warren.api import methods, warren_pb2

PREFIX = "/api/v1"
CONTROL = warren_pb2.DESCRIPTOR.services_by_name["Control"]
"""The schema of all methods of users."""
NOUNS = ("service", "node", "secret", "config", "volume", "route")
"""What users declare: each has Get, List, Apply and Delete."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Endpoint:
    """One address with one verb of HTTP."""

    verb: str
    path: str
    """Below the prefix. Names in braces are fields of the request."""
    method: str
    noun: str = ""
    """Of an Apply: what the body declares."""
    fixed: Mapping[str, object] = field(default_factory=dict)
    """Of an Apply: what the address stands for. Such a request has no manifest as its body."""

    @property
    def row(self) -> methods.Method:
        """How the method is treated."""
        return methods.control(self.method)

    @property
    def section(self) -> str:
        """Where manifests of the noun stand in a declaration."""
        return self.noun if self.noun == "cluster" else f"{self.noun}s"

    def fields(self) -> tuple[FieldDescriptor, ...]:
        """What a request may say besides its address and what it declares."""
        hidden = ("name", "spec", "fields", "value", "foresee", "foreseen") if self.noun else ()
        left = (*hidden, *self.path_fields())
        return tuple(field for field in self.schema.fields if field.name not in left)

    @property
    def schema(self) -> Descriptor:
        """Of the method's request."""
        found: Descriptor = CONTROL.methods_by_name[self.method].input_type
        return found

    def path_fields(self) -> tuple[str, ...]:
        """In the order of the address."""
        return tuple(re.findall(r"{(\w+)}", self.path))

    @property
    def is_list(self) -> bool:
        """Its answer comes in pages."""
        return self.method.startswith("List") or self.method == "MeasureUsage"


def _of_noun(noun: str) -> Iterator[Endpoint]:
    name, one = noun.capitalize(), f"/{noun}s/{{name}}"
    yield Endpoint(verb="GET", path=f"/{noun}s", method=f"List{name}s")
    yield Endpoint(verb="GET", path=one, method=f"Get{name}")
    for verb in ("PUT", "PATCH"):
        yield Endpoint(verb=verb, path=one, method=f"Apply{name}", noun=noun)
    yield Endpoint(verb="DELETE", path=one, method=f"Delete{name}")


def _get(path: str, method: str) -> Endpoint:
    return Endpoint(verb="GET", path=path, method=method)


def _post(path: str, method: str) -> Endpoint:
    return Endpoint(verb="POST", path=path, method=method)


def _delete(path: str, method: str) -> Endpoint:
    return Endpoint(verb="DELETE", path=path, method=method)


def _available(action: str, availability: str) -> Endpoint:
    return Endpoint(
        verb="POST",
        path=f"/nodes/{{name}}/{action}",
        method="ApplyNode",
        noun="node",
        fixed={"availability": availability},
    )


ENDPOINTS: tuple[Endpoint, ...] = (
    *(endpoint for noun in NOUNS for endpoint in _of_noun(noun)),
    _get("/rollouts", "ListRollouts"),
    _get("/services/{service}/rollout", "GetRollout"),
    _get("/services/{service}/history", "GetHistory"),
    _post("/services/{service}/promote", "PromoteRollout"),
    _post("/services/{service}/pause", "PauseRollout"),
    _post("/services/{service}/resume", "ResumeRollout"),
    _post("/services/{service}/abort", "AbortRollout"),
    _post("/services/{service}/rollback", "RollBackService"),
    _post("/services/{service}/run", "RunJob"),
    _get("/services/{service}/runs", "ListRuns"),
    _get("/services/{service}/runs/{run}", "GetRun"),
    _post("/services/{service}/runs/{run}/cancel", "CancelRun"),
    _get("/services/{service}/logs", "Logs"),
    _get("/tasks/{task}/logs", "Logs"),
    _post("/tasks/{task}/stop", "StopTask"),
    _post("/tasks/{task}/exec", "Exec"),
    _available("drain", "drain"),
    _available("pause", "pause"),
    _available("activate", "active"),
    _post("/volumes/{name}/release", "ReleaseVolume"),
    _post("/declaration", "ApplyDeclaration"),
    _get("/cluster", "GetCluster"),
    Endpoint(verb="PATCH", path="/cluster", method="ApplyCluster", noun="cluster"),
    _get("/images", "ListImages"),
    _post("/images/prune", "PruneImages"),
    _get("/usage", "MeasureUsage"),
    _get("/mesh", "MeasureMesh"),
    _post("/mesh/rotate-keys", "RotateKeys"),
    _post("/rebalance", "Rebalance"),
    _get("/certificates", "ListCertificates"),
    _post("/certificates/order", "OrderCertificates"),
    _get("/secret-keys", "GetSecretKeys"),
    _post("/secret-keys/rotate", "RotateSecretKeys"),
    _post("/ca/rotate", "RotateCa"),
    _get("/join-tokens", "ListJoinTokens"),
    _post("/join-tokens", "CreateJoinToken"),
    _delete("/join-tokens/{id}", "DeleteJoinToken"),
    _get("/accesses", "ListAccesses"),
    _delete("/accesses/{access}", "RevokeAccess"),
    _post("/tokens", "CreateToken"),
    _get("/leases", "ListLeases"),
)

LEFT_OUT: Mapping[str, str] = {
    "WatchService": "/events says when to ask again",
    "WatchRollout": "/events says when to ask again",
    "WatchRun": "/events says when to ask again",
    "Events": "/events has them, with all else that changes",
    "GetAutolock": "keys of the lock stay on the host of a person",
    "ApplyAutolock": "keys of the lock stay on the host of a person",
    "Unlock": "keys of the lock stay on the host of a person",
    "IssueOperatorCertificate": "its key is made where it stays: `warren access issue`",
    "RenewAccess": "its key is made where it stays",
    "CreateSignIn": "`warren ui` asks for it, with a certificate",
    "TakeLease": "a lease is held by a process that renews it",
    "RenewLease": "a lease is held by a process that renews it",
    "ReleaseLease": "a lease is held by a process that renews it",
    "ExecStream": "it talks both ways",
    "ExecAsUser": "/tasks/{task}/exec calls it if the request has a user",
    "ExecStreamAsUser": "it streams in both directions",
    "Copy": "it streams in both directions",
    "ReadAudit": "each manager has it as a file, for what collects logs; `warren audit` reads it",
    "Backup": "it holds every secret in the clear: `warren backup` encrypts it",
}
"""Methods of users that have no address, and why."""
