"""Keeps a dialer's credential current as the acceptor's managers and CA change.

The first certificate in a bundle is the CA that signs: in an acceptor's catalog, it signs new
certificates, and in a credential, it has signed that credential. A dialer renews its certificate
as soon as the two differ.
"""

from dataclasses import replace
from hashlib import sha256

from warren.core.cluster import ca_rotation
from warren.model.catalogs import Catalog
from warren.model.links import PeeringRole
from warren.model.peerings import DialerCredential
from warren.model.pem import certificates_in
from warren.state.cluster import ClusterState


def follow(
    credential: DialerCredential, before: Catalog | None, catalog: Catalog
) -> DialerCredential:
    """Returns the credential with the managers and CAs of the catalog that replaces `before`.

    An address that no catalog has listed came with the invitation, and is kept.
    """
    listed = {*catalog.managers, *(before.managers if before is not None else ())}
    unlisted = (each for each in credential.managers if each not in listed)
    signer = certificates_in(credential.ca_certificates)[:1]
    trusted = dict.fromkeys((*signer, *certificates_in(catalog.ca_certificates)))
    return replace(
        credential, managers=(*catalog.managers, *unlisted), ca_certificates="".join(trusted)
    )


def has_other_signer(credential: DialerCredential, catalog: Catalog) -> bool:
    """Returns whether the acceptor now signs with another CA than the credential's."""
    return signer_digest(credential.ca_certificates) != signer_digest(catalog.ca_certificates)


def signer_digest(bundle: str) -> str:
    """Returns a digest of the bundle's first certificate, or an empty string if it has none."""
    first = certificates_in(bundle)[:1]
    return sha256("".join(first[0].split()).encode()).hexdigest() if first else ""


def outdated_peers(state: ClusterState) -> tuple[str, ...]:
    """Returns the dialers whose certificate is not from the CA that signs new ones."""
    if state.cluster is None or not state.peerings:
        return ()
    digest = signer_digest(ca_rotation.user_ca(state.cluster)[0])
    return tuple(
        name
        for name, peering in sorted(state.peerings.items())
        if peering.role is PeeringRole.ACCEPTOR
        and peering.catalog is not None
        and peering.catalog.credential_ca != digest
    )
