"""Enables a cluster's gateway, and changes objects through it as a person with `curl` would."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Any

import requests
from warren.client.client import Client
from warren.model.accesses import AccessRole
from warren.model.clusters import ClusterSpec

from tests.contract.support.manager_processes import wait_until

PORT = 7442


@dataclass(frozen=True, slots=True, kw_only=True)
class Gateway:
    """The gateways of a cluster's managers."""

    client: Client
    addresses: Sequence[str]
    ca: Path
    token: str

    @staticmethod
    def enable(client: Client, addresses: Sequence[str], ca: Path) -> "Gateway":
        """Returns once every gateway responds. `ca` is the file with the CA certificate."""
        client.apply_cluster(ClusterSpec(gateway_port=PORT), ("gateway_port",))
        token = client.create_token("by-hand", role=AccessRole.OPERATOR, valid=timedelta(hours=1))
        gateway = Gateway(client=client, addresses=addresses, ca=ca, token=token.text)
        wait_until(gateway.is_up, "the gateways respond")
        return gateway

    def variables(self, role: AccessRole = AccessRole.DEPLOYER) -> dict[str, str]:
        """Returns the provider's environment, with a new token of the user `terraform`."""
        token = self.client.create_token("terraform", role=role, valid=timedelta(hours=1))
        return {
            "WARREN_GATEWAYS": ",".join(self.addresses),
            "WARREN_TOKEN": token.text,
            "WARREN_CA_CERT": str(self.ca),
        }

    def ask(self, verb: str, path: str, body: Any = None) -> Any:
        """Sends a request that must succeed as an operator, and returns the response body."""
        response = self._send(self.addresses[0], verb, path, body)
        assert response.ok, response.text
        return response.json()

    def names(self, collection: str) -> list[str]:
        """Returns the names in a list, such as `services`."""
        return [each["name"] for each in self.ask("GET", f"/{collection}")["items"]]

    def is_up(self) -> bool:
        """Returns whether every gateway responds."""
        return all(map(self._responds, self.addresses))

    def _responds(self, address: str) -> bool:
        try:
            return self._send(address, "GET", "/cluster", None).ok
        except requests.ConnectionError:
            return False

    def _send(self, address: str, verb: str, path: str, body: Any) -> requests.Response:
        with requests.Session() as session:
            session.trust_env = False
            return session.request(
                verb,
                f"https://{address}:{PORT}/api/v1{path}",
                json=body,
                headers={"authorization": f"Bearer {self.token}"},
                verify=str(self.ca),
                timeout=30,
            )
