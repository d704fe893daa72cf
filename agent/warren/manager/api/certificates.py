"""Renews node certificates. User certificates are issued in `accesses.py`.

The CA key is in the replicated state. The leader signs with it, and it never leaves the managers.
"""

import logging

from warren.api import warren_pb2
from warren.core.cluster import ca_rotation
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.model.clusters import Cluster
from warren.model.errors import PermissionDenied
from warren.pki import certificates
from warren.pki.certificates import ClusterCa

logger = logging.getLogger(__name__)


class CertificatesApi:
    """Handles the RenewCertificate RPC."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def renew_certificate(
        self, request: warren_pb2.RenewCertificateRequest, caller: ApiCaller
    ) -> warren_pb2.RenewCertificateResponse:
        """Renews the calling node's own certificate, provided that the node is still in the
        cluster.
        """
        state = await self._context.store.barrier()
        cluster = cluster_of(state)
        node = state.nodes.get(caller.name)
        if node is None:
            raise PermissionDenied(f"{caller.name} is not a node of cluster {cluster.spec.name}")
        certificate = certificates.sign_node(
            node_ca(cluster),
            request.csr,
            node_id=node.id,
            name=node.spec.name,
            roles=[role.value for role in node.spec.roles],
            now=self._context.now(),
        )
        logger.info("renewed the certificate of node %s", node.spec.name)
        return warren_pb2.RenewCertificateResponse(
            certificate=certificate, ca_certificate=cluster.ca_certificate
        )


def node_ca(cluster: Cluster) -> ClusterCa:
    """Returns the CA that signs node certificates, including its key."""
    return ClusterCa(cluster_id=cluster.id, certificate=cluster.ca_certificate, key=cluster.ca_key)


def user_ca(cluster: Cluster) -> ClusterCa:
    """Returns the CA that signs user certificates. In a rotation, users get the new CA first."""
    certificate, key = ca_rotation.user_ca(cluster)
    return ClusterCa(cluster_id=cluster.id, certificate=certificate, key=key)
