"""Provides what tests need to request the certificates of tasks."""

from dataclasses import replace
from datetime import datetime
from typing import Any

from cryptography.hazmat.primitives import serialization
from warren.core.cluster import identity_rotation
from warren.model.proxies import ProxySettings
from warren.model.tasks import Task
from warren.pki import certificates, identity_certificates
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_spec, a_task


def a_public_key(private_key: str = "") -> str:
    """Returns the PEM public key of this private key, or of a new one."""
    key = certificates.load_key(private_key or certificates.new_key()).public_key()
    encoding = serialization.Encoding.PEM
    return key.public_bytes(encoding, serialization.PublicFormat.SubjectPublicKeyInfo).decode()


def a_task_with_proxy(slot: int = 1, node: str = "w1", **values: Any) -> Task:
    """Builds a running task of `web`, which needs a certificate for its proxy."""
    return a_task(slot, node, spec=a_spec(proxy=ProxySettings()), **values)


def with_identity_ca(state: ClusterState, created_at: datetime = NOON) -> ClusterState:
    """Returns the state with a new identity CA."""
    assert state.cluster is not None
    ca = identity_certificates.create_ca(state.cluster.id, created_at)
    stored = identity_rotation.create(ca.certificate, ca.key, created_at).ca
    return replace(state, cluster=replace(state.cluster, identity_ca=stored))
