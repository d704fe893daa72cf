"""Identifies callers and checks their permissions.

A caller is identified by the client certificate of its connection, by the Unix socket (which only
root can open), or by the manager that forwarded its call. The certificate contains the roles.
"""

import hashlib
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from functools import lru_cache
from typing import Any
from urllib.parse import quote, unquote

import grpc

from warren.api import status
from warren.api.methods import DEPLOYER, MANAGER, OPERATOR, PEER, PLANNER, WORKER, Method
from warren.core.specs import registry_credentials
from warren.core.stacks import writes as stack_writes
from warren.core.stacks.scopes import StackScope
from warren.manager import request_rules
from warren.model import provenance, registries
from warren.model.accesses import Access, id_before
from warren.model.errors import PermissionDenied, Unauthenticated, Unavailable
from warren.model.links import PeeringRole
from warren.model.nodes import REMOVED, NodeRole
from warren.model.peerings import Peering
from warren.model.records import replace
from warren.model.services import TaskTemplate
from warren.pki import certificates
from warren.state.cluster import ClusterState

FORWARDED_KEY = "warren-forwarded-for"
ACCESS_KEY = "warren-access"
_MARK_BYTES = 4
_CALL = re.compile(r"[A-Za-z0-9_-]{1,64}")


@dataclass(slots=True, kw_only=True, eq=False)
class ExposureCheck:
    """The exposure diff of one call."""

    refuses: bool
    """True if a change that has lines must be refused."""
    lines: tuple[str, ...] = ()
    """The lines of the latest decision. Written by `execute_write`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiCaller:
    """The identity of the client that makes a call, and the call's retry metadata."""

    name: str = ""
    """The node ID, user name or peering name. It is empty without a certificate."""
    roles: frozenset[str] = frozenset()
    access: str = ""
    """The ID of the credential that a user's certificate belongs to. Legacy ones have none."""
    expires_at: datetime | None = None
    """The expiry of a certificate that belongs to no credential. A connection can outlive it."""
    forwarded: bool = False
    """True if a manager forwarded the call, in which case it must not be forwarded again."""
    via: str = ""
    """The node ID of the forwarding manager."""
    call: str = ""
    """The call ID, which is the same in all attempts. It is empty if the call is never retried."""
    attempt: int = 1
    origin: str = ""
    """The job that the call is part of, as claimed by the client."""
    guard: Callable[[Any], Any] | None = None
    """Adds the conditions of a ConditionalWrite to the function that decides the write."""
    exposure: ExposureCheck | None = None
    """Set for the methods that can make something reachable or readable."""
    scope: StackScope | None = None
    """The stacks that the credential is limited to. `with_current_roles` sets it."""

    @property
    def is_deployer(self) -> bool:
        """True if a deployer's limits apply. A planner's dry run predicts a deployer's change."""
        return DEPLOYER in self.roles or PLANNER in self.roles

    @property
    def is_root(self) -> bool:
        """True if the call came through a manager's Unix socket."""
        return self.access == _SOCKET

    def key(self, number: int = 1) -> str:
        """Returns the log's idempotency key. `number` counts attempts after version conflicts."""
        if not self.call:
            return ""
        return f"{self.name}/{self.call}" if number == 1 else f"{self.name}/{self.call}/{number}"

    @property
    def mark(self) -> str:
        """A suffix for the IDs of what the call creates, which is the same in all attempts.

        It is empty if the call is never retried, so that any ID will do.
        """
        if not self.call:
            return ""
        return hashlib.blake2b(self.call.encode(), digest_size=_MARK_BYTES).hexdigest()


_SOCKET = "socket"
ROOT = ApiCaller(name="root", roles=frozenset({OPERATOR}), access=_SOCKET)
"""The caller on the Unix socket."""


def caller_of(context: grpc.aio.ServicerContext[Any, Any]) -> ApiCaller:
    """Returns the caller that the connection authenticates."""
    direct = _peer(context)
    metadata = dict(context.invocation_metadata() or ())
    call, attempt = str(metadata.get(status.CALL_KEY, "")), str(metadata.get(status.ATTEMPT_KEY))
    if _CALL.fullmatch(call):
        number = int(attempt) if re.fullmatch(r"[1-9]\d{0,5}", attempt) else 1
        direct = replace(direct, call=call, attempt=number)
    origin = unquote(str(metadata.get(status.ORIGIN_KEY, "")))
    direct = replace(direct, origin=provenance.cleaned(origin))
    claim = metadata.get(FORWARDED_KEY)
    if claim is None or MANAGER not in direct.roles:
        return direct
    name, *roles = str(claim).split(",")
    return replace(
        direct,
        name=unquote(name),
        roles=frozenset(roles),
        access=str(metadata.get(ACCESS_KEY, "")),
        expires_at=None,
        forwarded=True,
        via=direct.name,
    )


def forwarding_metadata(caller: ApiCaller) -> tuple[tuple[str, str], ...]:
    """Returns the metadata from which `caller_of` identifies the caller of a forwarded call."""
    claim = ",".join((quote(caller.name), *sorted(caller.roles)))
    origin = ((status.ORIGIN_KEY, quote(caller.origin)),) if caller.origin else ()
    return (FORWARDED_KEY, claim), (ACCESS_KEY, caller.access), *origin


def authorized(method: Method, caller: ApiCaller, state: ClusterState, now: datetime) -> ApiCaller:
    """Returns the caller with its current roles, or raises the reason why it may not call."""
    caller = authenticated(caller, state, now)
    require_current(caller, method)
    return caller


def authenticated(caller: ApiCaller, state: ClusterState, now: datetime) -> ApiCaller:
    """Works like `with_current_roles`, and raises Unauthenticated if the credential has expired.

    The credential's expiry counts, and not the certificate's, so a renewal extends open calls.
    """
    caller = with_current_roles(caller, state)
    access = state.accesses.get(caller.access)
    require_unexpired(caller.name, access.expires_at if access else caller.expires_at, now)
    return caller


def require_unexpired(name: str, expires_at: datetime | None, now: datetime) -> None:
    """Raises Unauthenticated if a user's credential has expired."""
    if expires_at is not None and expires_at <= now:
        when = f"{expires_at:%Y-%m-%d at %H:%M} UTC"
        raise Unauthenticated(f"the credential of {name} expired on {when}")


def require(caller: ApiCaller, method: Method) -> None:
    """Raises Unauthenticated or PermissionDenied unless one of the roles may call the method."""
    if not method.callers or caller.roles & method.callers:
        return
    if not caller.roles:
        raise Unauthenticated(f"{method.name} requires a client certificate issued by this cluster")
    may_plan = PLANNER in caller.roles and request_rules.has_dry_run(method)
    if not may_plan and not (DEPLOYER in caller.roles and method.enters_tasks):
        raise _wrong_role(caller, method)


def require_current(caller: ApiCaller, method: Method) -> None:
    """Works like `require` for a caller with its current roles, whose stacks are then known."""
    require(caller, method)
    if caller.scope is not None:
        request_rules.require_available(method, caller.scope)
    elif method.enters_tasks and DEPLOYER in caller.roles:
        raise _wrong_role(caller, method, "; only a deployer that is limited to stacks may call it")


def _wrong_role(caller: ApiCaller, method: Method, hint: str = "") -> PermissionDenied:
    allowed, actual = sorted(method.callers), " and ".join(sorted(caller.roles))
    wanted = " or ".join(filter(None, (", ".join(allowed[:-1]), allowed[-1])))
    return PermissionDenied(
        f"{method.name} requires the role {wanted}, but {caller.name} is {actual}{hint}"
    )


def may_use(caller: ApiCaller, method: Method) -> bool:
    """Returns whether the caller, with its current roles, may call the method for real."""
    try:
        require_current(caller, method)
    except PermissionDenied:
        return False
    return PLANNER not in caller.roles or PLANNER in method.callers


def require_controls(caller: ApiCaller, state: ClusterState, kind: str) -> None:
    """Raises PermissionDenied unless the caller is a controller of the custom resource kind.

    A role is not enough, so that only the controller reports on a custom resource.
    """
    access = state.accesses.get(caller.access)
    if not caller.is_root and (access is None or kind not in access.controls):
        issue = "token create" if access is not None and access.token_hash else "access issue"
        raise PermissionDenied(
            f"the credential of {caller.name} does not control the kind {kind}; get one that does "
            f"with: warren {issue} {kind}-controller --role deployer --controls {kind}"
        )


def require_registry_access(
    caller: ApiCaller, state: ClusterState, container: TaskTemplate, name: str
) -> None:
    """Raises PermissionDenied unless stored credentials may be sent to the image's registry.

    The image is inspected before a write is checked, also in a dry run, and the caller chooses the
    registry. `name` is the service or the stack.
    """
    if not (container.registry_secret or container.registry_auth):
        return
    if (scope := caller.scope) is not None:
        grants = stack_writes.grants_for(scope, name)
        for action in grants.usable("secret", container.registry_secret):
            raise scope.denial(action)
    if PLANNER in caller.roles and not registry_credentials.is_in_use(state, container):
        registry = registries.registry_of(container.image)
        raise PermissionDenied(
            f"{caller.name} is a planner, and no service sends these credentials to {registry} yet"
        )


def with_current_roles(caller: ApiCaller, state: ClusterState) -> ApiCaller:
    """Returns the caller with its current roles, since a certificate can outlive its claims.

    Raises PermissionDenied if the caller's node was removed or its credential was revoked. Raises
    Unavailable if the forwarding node is no longer a manager, so that the client tries another one.
    """
    if state.cluster is None:
        return caller
    if caller.via:
        via = state.nodes.get(caller.via)
        if via is None or NodeRole.MANAGER not in via.spec.roles:
            raise Unavailable("this node is no longer a manager; try another manager")
    if PEER in caller.roles:
        peering_of(caller, state)
        return replace(caller, roles=frozenset({PEER}))
    if not caller.roles & {MANAGER, WORKER}:
        return _user_with_current_roles(caller, state)
    return replace(caller, roles=caller.roles & _roles_of(caller.name, state))


def peering_of(caller: ApiCaller, state: ClusterState) -> Peering:
    """Returns the peering whose dialer the caller is.

    Raises PermissionDenied if the peering was removed, or a newer invitation has been redeemed.
    """
    peering = state.peerings.get(caller.name)
    if peering is None or peering.role is not PeeringRole.ACCEPTOR or PEER not in caller.roles:
        raise PermissionDenied(f"the peering with {caller.name} was removed")
    if not caller.access or peering.access_id != caller.access:
        raise PermissionDenied(f"the credential of peering {caller.name} was revoked")
    return peering


def _user_with_current_roles(caller: ApiCaller, state: ClusterState) -> ApiCaller:
    if not caller.roles or caller.is_root:
        return caller
    access = state.accesses.get(caller.access or id_before(caller.name))
    if access is None and not caller.access:
        return caller
    if access is None or access.revoked:
        raise PermissionDenied(f"the credential of {caller.name} was revoked")
    scope = _scope_of(access, state) if access.stacks else None
    return replace(caller, roles=frozenset({access.role.value}), scope=scope)


def _scope_of(access: Access, state: ClusterState) -> StackScope:
    assert state.cluster is not None
    scope = StackScope(user=access.name, stacks=access.stacks, configured=state.cluster.spec.stacks)
    for stack in access.stacks:
        if stack not in scope.configured:
            raise scope.denial(f"make calls: the cluster's settings no longer have {stack}")
    return scope


def _roles_of(node_id: str, state: ClusterState) -> frozenset[str]:
    node = state.nodes.get(node_id)
    if node is None:
        raise PermissionDenied(f"{node_id} is not a node of this cluster: {REMOVED}")
    return frozenset(role.value for role in node.spec.roles)


def _peer(context: grpc.aio.ServicerContext[Any, Any]) -> ApiCaller:
    if context.peer().startswith("unix:"):
        return ROOT
    pem = b"".join(context.auth_context().get("x509_pem_cert", ()))
    if not pem:
        return ApiCaller()
    return holder_of(pem.decode())


@lru_cache(maxsize=256)
def holder_of(certificate: str) -> ApiCaller:
    """Returns the caller that a verified certificate identifies."""
    subject = certificates.subject_of(certificate)
    is_legacy = OPERATOR in subject.roles and not subject.access
    return ApiCaller(
        name=subject.name,
        roles=frozenset(subject.roles),
        access=subject.access,
        expires_at=certificates.valid_until(certificate) if is_legacy else None,
    )
