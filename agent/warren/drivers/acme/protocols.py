"""Defines the interface of an ACME client."""

from typing import Protocol

from warren.model.certificates import RenewalWindow
from warren.model.services import (
    Secret,
)


class AcmeClient(Protocol):
    """Orders certificates from a CA with the cluster's account.

    If the CA rejects a request or does not respond, DriverError is raised with the reason. An order
    remains usable only after the subclass AuthorityUnavailable.
    """

    @property
    def thumbprint(self) -> str:
        """The account key's thumbprint, which edge nodes use to respond to HTTP-01 challenges."""

    async def order(self, host: str, replaces: str = "") -> str:
        """Creates an order and returns its URL. `replaces` identifies the certificate to renew."""

    async def complete(self, url: str, key: Secret) -> str:
        """Completes an order and returns its certificate chain in PEM format.

        The call can be repeated with the same key, including by another manager.
        """

    async def renewal_window(self, identifier: str) -> RenewalWindow | None:
        """Returns the renewal window that the CA suggests, or None if it suggests none."""
