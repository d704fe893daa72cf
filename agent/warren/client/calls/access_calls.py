"""The `Client` methods for user credentials and the cluster CA."""

from abc import abstractmethod
from collections.abc import Sequence
from datetime import datetime, timedelta

from warren.client import answers
from warren.client.calls.rpc import RpcCalls
from warren.model.accesses import Access, AccessRole, AccessToken, SignIn
from warren.model.views import ClusterView


class AccessCalls(RpcCalls):
    """Issues, renews and revokes credentials, and rotates the CA."""

    @abstractmethod
    def get_cluster(self) -> ClusterView: ...

    def issue_operator_certificate(
        self,
        csr: str,
        name: str,
        *,
        role: AccessRole = AccessRole.OPERATOR,
        valid: timedelta | None = None,
        controls: Sequence[str] = (),
        not_after: datetime | None = None,
        stacks: Sequence[str] = (),
    ) -> answers.OperatorCertificate:
        """Issues a user certificate for `csr` (PKCS#10, PEM). `valid` defaults to one year.

        `controls` lists the custom resource kinds whose controller the user is. No renewal passes
        `not_after`. With `stacks`, the user can read and change only their objects.
        """
        return self._rpc(
            "IssueOperatorCertificate",
            answers.OperatorCertificate,
            csr=csr,
            name=name,
            role=f"ACCESS_ROLE_{role.name}",
            valid=valid,
            controls=controls,
            not_after=not_after,
            stacks=stacks,
        )

    def renew_access(self, csr: str) -> answers.OperatorCertificate:
        """Issues a new certificate for the caller's own credential, with the same lifetime."""
        return self._rpc("RenewAccess", answers.OperatorCertificate, csr=csr)

    def rotate_ca(
        self, *, overlap: timedelta, older_than: timedelta = timedelta(), dry_run: bool = False
    ) -> bool:
        """Starts a rotation of the cluster CA. Returns False if there is nothing to do.

        Users have `overlap` to renew their certificates. If a rotation is already in progress, its
        overlap is counted from now if that makes it end sooner.
        """
        return self._rpc_changed(
            "RotateCa", dry_run=dry_run, overlap=overlap, older_than=older_than
        )

    def create_token(
        self,
        name: str,
        *,
        role: AccessRole,
        valid: timedelta,
        controls: Sequence[str] = (),
        not_after: datetime | None = None,
        stacks: Sequence[str] = (),
    ) -> AccessToken:
        """Creates a token that the REST API accepts instead of a certificate.

        Only this response contains the token itself. An empty `name` means the caller's name.
        """
        return self._rpc(
            "CreateToken",
            AccessToken,
            name=name,
            role=f"ACCESS_ROLE_{role.name}",
            valid=valid,
            controls=controls,
            not_after=not_after,
            stacks=stacks,
        )

    def create_sign_in(self) -> SignIn:
        """Returns a single-use URL that signs a browser in. It is valid for one minute."""
        return self._rpc("CreateSignIn", SignIn)

    def list_accesses(self) -> tuple[Access, ...]:
        """Returns the credentials that have been issued, sorted by user name."""
        return self._rpc_list("ListAccesses", Access)

    def revoke_access(self, access: str) -> answers.AccessRevoked:
        """Revokes one credential by ID, or all of a user's by name, and ends their open calls."""
        return self._rpc("RevokeAccess", answers.AccessRevoked, access=access)
