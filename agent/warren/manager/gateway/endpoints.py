"""The table of REST endpoints, and the API method that each of them calls.

The endpoints of resources are derived from their method names. A test fails for a method that is
neither in the table nor in `EXCLUDED_METHODS`.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from google.protobuf.descriptor import Descriptor, FieldDescriptor

from warren.api import methods, warren_pb2
from warren.model import kinds
from warren.model.kinds import Kind

PREFIX = "/api/v1"
CONTROL = warren_pb2.DESCRIPTOR.services_by_name["Control"]
"""The descriptor of the service that has all user-facing methods."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RestEndpoint:
    """A URL path with one HTTP method."""

    verb: str
    path: str
    """The path below the prefix. Names in braces are request fields."""
    method: str
    noun: str = ""
    """The kind of resource that the body declares, for an Apply method."""
    fixed: Mapping[str, object] = field(default_factory=dict)
    """The fields that the path implies, for an Apply method whose body is not a manifest."""

    @property
    def method_info(self) -> methods.Method:
        """The method's entry in the table of API methods."""
        return methods.control(self.method)

    @property
    def kind(self) -> Kind:
        """The kind that the body declares, unless that is the cluster."""
        return next(each for each in kinds.KINDS if each.field == self.noun)

    def fields(self) -> tuple[FieldDescriptor, ...]:
        """Returns the fields that a request may set, other than path and manifest fields."""
        hidden = ("name", "spec", "fields", "value", "foresee", "foreseen") if self.noun else ()
        # REST lists have their own parameters for these.
        paging = ("summary", "page_size", "page_token") if self.is_list else ()
        # A status is the request's body, and a REST client cannot take a lease.
        is_controller = self.method in ("SetCustomResourceStatus", "FinishCustomResourceDeletion")
        controller = ("status", "lease") if is_controller or self.noun == "ranking" else ()
        left = (*hidden, *paging, *controller, *self.path_fields())
        return tuple(field for field in self.schema.fields if field.name not in left)

    @property
    def schema(self) -> Descriptor:
        """The descriptor of the method's request message."""
        found: Descriptor = CONTROL.methods_by_name[self.method].input_type
        return found

    @property
    def pattern(self) -> str:
        """The path in the router's syntax. The names of images and stacks can contain slashes."""
        path = self.path.replace("/pushed-images/{name}", "/pushed-images/{name:path}")
        return path.replace("{stack}", "{stack:path}")

    def path_fields(self) -> tuple[str, ...]:
        """Returns the names of the path parameters, in order."""
        return tuple(re.findall(r"{(\w+)}", self.path))

    @property
    def is_list(self) -> bool:
        """True if the response is paginated."""
        return self.method.startswith("List") or self.method == "MeasureUsage"


def _endpoints_of(kind: Kind) -> Iterator[RestEndpoint]:
    every = f"/{kind.collection}"
    one = f"{every}/{{kind}}/{{name}}" if kind is kinds.CUSTOM_RESOURCE else f"{every}/{{name}}"
    yield _get(every, kind.named("List"))
    yield _get(one, kind.named("Get"))
    for verb in ("PUT", "PATCH") if kind.has_apply else ():
        yield RestEndpoint(verb=verb, path=one, method=kind.named("Apply"), noun=kind.field)
    yield _delete(one, kind.named("Delete"))


def _get(path: str, method: str) -> RestEndpoint:
    return RestEndpoint(verb="GET", path=path, method=method)


def _post(path: str, method: str) -> RestEndpoint:
    return RestEndpoint(verb="POST", path=path, method=method)


def _delete(path: str, method: str) -> RestEndpoint:
    return RestEndpoint(verb="DELETE", path=path, method=method)


def _availability(action: str, availability: str) -> RestEndpoint:
    return RestEndpoint(
        verb="POST",
        path=f"/nodes/{{name}}/{action}",
        method="ApplyNode",
        noun="node",
        fixed={"availability": availability},
    )


ENDPOINTS: tuple[RestEndpoint, ...] = (
    *(endpoint for kind in kinds.KINDS for endpoint in _endpoints_of(kind)),
    _get("/custom-resources/{kind}", "ListCustomResources"),
    _get("/watch/custom-resources/{kind}", "WatchCustomResources"),
    RestEndpoint(
        verb="PUT", path="/custom-resources/{kind}/{name}/status", method="SetCustomResourceStatus"
    ),
    _post("/custom-resources/{kind}/{name}/finish-deletion", "FinishCustomResourceDeletion"),
    _get("/rollouts", "ListRollouts"),
    _get("/services/{service}/rollout", "GetRollout"),
    _get("/services/{service}/history", "GetHistory"),
    _post("/services/{service}/promote", "PromoteRollout"),
    _post("/services/{service}/pause", "PauseRollout"),
    _post("/services/{service}/resume", "ResumeRollout"),
    _post("/services/{service}/abort", "AbortRollout"),
    _post("/services/{service}/rollback", "RollBackService"),
    _post("/services/{service}/restart", "RestartService"),
    _post("/services/{service}/stop", "StopService"),
    _post("/services/{service}/start", "StartService"),
    _post("/services/{service}/stop-timeout", "SetStopTimeout"),
    _post("/stacks/{stack}/restart", "RestartService"),
    _post("/stacks/{stack}/stop", "StopService"),
    _post("/stacks/{stack}/start", "StartService"),
    _post("/services/{service}/run", "RunJob"),
    _get("/services/{service}/runs", "ListRuns"),
    _get("/services/{service}/runs/{run}", "GetRun"),
    _post("/services/{service}/runs/{run}/cancel", "CancelRun"),
    _get("/services/{service}/logs", "Logs"),
    _get("/tasks/{task}/logs", "Logs"),
    _get("/stack-logs/{stack}", "Logs"),
    _post("/tasks/{task}/stop", "StopTask"),
    _post("/tasks/{task}/exec", "Exec"),
    _availability("drain", "drain"),
    _availability("pause", "pause"),
    _availability("activate", "active"),
    _post("/volumes/{name}/release", "ReleaseVolume"),
    _post("/volumes/{name}/hold", "HoldVolume"),
    _post("/volumes/{name}/resume", "ResumeVolume"),
    _post("/volumes/{name}/move", "MoveVolume"),
    _post("/volumes/{name}/move/cancel", "CancelVolumeMove"),
    _post("/volumes/{name}/backup", "RunBackup"),
    _post("/volumes/{name}/backup/cancel", "CancelBackup"),
    _post("/volumes/{name}/restore", "RestoreVolume"),
    _get("/volumes/{name}/snapshots", "ListSnapshots"),
    _post("/cluster/backup", "RunBackup"),
    _post("/cluster/backup/cancel", "CancelBackup"),
    _post("/cluster/take-over", "TakeOverCluster"),
    _post("/declaration", "ApplyDeclaration"),
    _get("/cluster", "GetCluster"),
    RestEndpoint(verb="PATCH", path="/cluster", method="ApplyCluster", noun="cluster"),
    _get("/store", "GetStore"),
    _post("/store/move", "MoveStore"),
    _post("/nodes/check", "CheckNodes"),
    _get("/images", "ListImages"),
    _post("/images/prune", "PruneImages"),
    _get("/pushed-images", "ListPushedImages"),
    _post("/pushed-images/prune", "PrunePushedImages"),
    _get("/pushed-images/{name}", "GetPushedImage"),
    _delete("/pushed-images/{name}", "DeletePushedImage"),
    _get("/usage", "MeasureUsage"),
    _get("/usage/history", "GetUsageHistory"),
    _get("/traffic", "MeasureTraffic"),
    _get("/mesh", "MeasureMesh"),
    _post("/mesh/rotate-keys", "RotateKeys"),
    _get("/outage-plan", "PlanOutage"),
    _post("/rebalance", "Rebalance"),
    _get("/certificates", "ListCertificates"),
    _post("/certificates/order", "OrderCertificates"),
    _get("/secret-keys", "GetSecretKeys"),
    _post("/secret-keys/rotate", "RotateSecretKeys"),
    _post("/ca/rotate", "RotateCa"),
    _get("/identities", "ListIdentities"),
    _get("/identity-ca", "GetIdentityCa"),
    _post("/identity-ca/rotate", "RotateIdentityCa"),
    _post("/peerings/{name}/invite", "InvitePeer"),
    _post("/peerings/{name}/accept", "AcceptPeering"),
    _post("/peerings/{name}/pause", "PausePeering"),
    _post("/peerings/{name}/resume", "ResumePeering"),
    _post("/peerings/{name}/forget", "ForgetPeer"),
    _get("/join-tokens", "ListJoinTokens"),
    _post("/join-tokens", "CreateJoinToken"),
    _delete("/join-tokens/{id}", "DeleteJoinToken"),
    _get("/accesses", "ListAccesses"),
    _delete("/accesses/{access}", "RevokeAccess"),
    _post("/tokens", "CreateToken"),
    _get("/leases", "ListLeases"),
    _post("/notifications/{secret}/test", "TestNotification"),
)

EXCLUDED_METHODS: Mapping[str, str] = {
    "WatchService": "/events signals when to fetch again",
    "WatchRollout": "/events signals when to fetch again",
    "WatchRun": "/events signals when to fetch again",
    "Events": "/events streams them, along with all other changes",
    "ConditionalWrite": "PUT, PATCH and DELETE call it if the request has conditions",
    "GetAutolock": "the unlock key is derived on the user's own machine",
    "ApplyAutolock": "the unlock key is derived on the user's own machine",
    "Unlock": "the unlock key is derived on the user's own machine",
    "IssueOperatorCertificate": "`warren access issue` generates the private key on the client",
    "RenewAccess": "the private key is generated on the client",
    "CreateSignIn": "`warren ui` calls it with a client certificate",
    "TakeLease": "a lease is held by a process that renews it",
    "RenewLease": "a lease is held by a process that renews it",
    "ReleaseLease": "a lease is held by a process that renews it",
    "ExecStream": "/tasks/{task}/terminal calls it",
    "ExecAsUser": "/tasks/{task}/exec calls it if the request has a user",
    "ExecStreamAsUser": "/tasks/{task}/terminal calls it if the request has a user",
    "Copy": "it streams in both directions",
    "PortForward": "it streams in both directions",
    "Attach": "it streams in both directions",
    "FillVolume": "it streams in both directions",
    "UploadBlob": "it streams in both directions",
    "PushImage": "it needs UploadBlob; `warren image push` calls both",
    "ResolveImage": "it is a step of deploying Compose files, which only clients read",
    "ListProblems": "/problems serves them in pages, with their counts",
    "ReadAudit": "/audit serves the same files in pages, newest first",
    "Backup": "it contains every secret unencrypted; `warren backup` encrypts it",
}
"""The user-facing methods that have no REST endpoint, with the reason."""
