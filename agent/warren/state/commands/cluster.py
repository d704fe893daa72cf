"""Defines the commands that change the cluster's settings, join tokens, credentials and CA."""

from dataclasses import dataclass

from warren.model.accesses import Access
from warren.model.clusters import CaRotation, Cluster, ClusterSpec, JoinToken
from warren.model.identity_ca import IdentityCa
from warren.model.identity_providers import UsedToken
from warren.model.nodes import (
    Node,
)
from warren.model.services import Secret
from warren.model.stores import StoreEngine
from warren.state.commands.versioning import since


@dataclass(frozen=True, slots=True, kw_only=True)
class CreateCluster:
    """Initializes the cluster, as the first command of a log. Proposed by the first manager."""

    cluster: Cluster
    node: Node


@dataclass(frozen=True, slots=True, kw_only=True)
class PutClusterSpec:
    """Changes the cluster's settings. Proposed by the API.

    It also revokes the credentials of identity providers and rules that are no longer in them.
    """

    spec: ClusterSpec
    expected_version: int


@dataclass(frozen=True, slots=True, kw_only=True)
class AddJoinToken:
    """Stores a join token. Proposed by the API."""

    token: JoinToken


@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveJoinToken:
    """Deletes a join token. Proposed by the API, or by the reaper when the token has expired."""

    token_id: str


@since(5)
@dataclass(frozen=True, slots=True, kw_only=True)
class PutAccess:
    """Records that a user's credential was issued or renewed. Proposed by the API."""

    access: Access


@since(5)
@dataclass(frozen=True, slots=True, kw_only=True)
class RemoveAccess:
    """Revokes a credential. Proposed by the API, or by the reaper when it has expired."""

    access_id: str


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class AddLogin:
    """Stores the credential of a sign-in, and uses its token up. Proposed by the API."""

    access: Access
    token: UsedToken


@since(7)
@dataclass(frozen=True, slots=True, kw_only=True)
class ForgetUsedToken:
    """Deletes the record of a token that has expired. Proposed by the reaper."""

    digest: str


@since(5)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetCa:
    """Advances the CA rotation by one step. Proposed by the API at the start, then by the
    leader.
    """

    ca_certificate: str
    ca_key: Secret
    ca_rotation: CaRotation | None
    ca_step: int
    expected: CaRotation | None
    """The rotation state that this step was computed from."""


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class SetIdentityCa:
    """Creates the identity CA, or advances its rotation by one step.

    The API proposes the start of a rotation, and the leader proposes everything else. The command
    is rejected unless its step follows the stored one.
    """

    ca: IdentityCa


@since(6)
@dataclass(frozen=True, slots=True, kw_only=True)
class BeginStoreMove:
    """Records an attempt to move the log to another engine. Proposed by the API.

    It only advances the state's index, which invalidates every earlier attempt.
    """

    engine: StoreEngine
