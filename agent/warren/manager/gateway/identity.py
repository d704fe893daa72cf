"""Provides the gateway's TLS certificate and host names.

The certificate is either user-supplied, or signed by the cluster's CA for the names of this host.
The node's own certificate is unsuitable, because it has none of the names that browsers use.
"""

from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

from warren.config import Config
from warren.manager.api.certificates import node_ca
from warren.manager.context import ManagerContext
from warren.model.clusters import Cluster
from warren.model.errors import FailedPrecondition
from warren.pki import certificates

if TYPE_CHECKING:
    from OpenSSL import SSL

_LOOPBACK_NAMES = ("localhost", "127.0.0.1", "::1")


def names(context: ManagerContext) -> tuple[str, ...]:
    """Returns this manager's host names, with the one to advertise first."""
    own = (
        *context.config.gateway_names,
        context.config.public_address,
        address(context),
        context.membership.name,
        context.membership.mesh_address,
    )
    return tuple(dict.fromkeys(name.lower() for name in (*own, *_LOOPBACK_NAMES) if name))


def address(context: ManagerContext) -> str:
    """Returns the address at which other hosts reach this one."""
    own = (m.api for m in context.managers() if m.node_id == context.membership.node_id)
    return next(own, "").rpartition(":")[0].strip("[]") or context.config.advertise_address


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateInputs:
    """The inputs of the gateway's certificate. It is replaced when they change."""

    ca_certificate: str
    names: tuple[str, ...]
    files: tuple[int, ...]
    """The modification times of user-supplied files, or empty if the cluster's CA signs."""


def certificate_inputs(context: ManagerContext, cluster: Cluster) -> CertificateInputs:
    """Returns the current inputs. Raises FailedPrecondition if a file cannot be read."""
    paths = [Path(path) for path in _files(context.config)]
    try:
        files = tuple(path.stat().st_mtime_ns for path in paths)
    except OSError as error:
        raise FailedPrecondition(f"cannot read {error.filename}: {error.strerror}") from error
    return CertificateInputs(
        ca_certificate=cluster.ca_certificate, names=names(context), files=files
    )


def tls(context: ManagerContext, cluster: Cluster, now: datetime) -> "SSL.Context":
    """Returns the TLS context, which accepts client certificates but does not require them."""
    from warren.manager.gateway.tls import context_with_files, context_with_pem

    if files := _files(context.config):
        return context_with_files(cluster.ca_certificate, *files)
    key = certificates.new_key()
    request = certificates.signing_request(key, context.membership.name)
    certificate = certificates.sign_gateway(
        node_ca(cluster), request, names=names(context), now=now
    )
    return context_with_pem(cluster.ca_certificate, certificate, key)


def is_user_supplied(config: Config) -> bool:
    """Returns whether the certificate is user-supplied instead of signed by the cluster's CA."""
    return bool(_files(config))


def _files(config: Config) -> tuple[str, ...]:
    files = (config.gateway_certificate, config.gateway_key)
    if any(files) and not all(files):
        raise FailedPrecondition("gateway_certificate and gateway_key must be set together")
    return files if all(files) else ()
