"""Creates a cluster with an identity provider, signs in, and removes the provider."""

import pytest
import requests

from tests.harness import receivers
from tests.harness.cluster import Cluster
from tests.harness.token_issuer import token_issuer

pytestmark = pytest.mark.fleet

PORT = 5444
"""One of the ports at which hosts can reach test servers."""
WARNING = "this revokes 1 credential of identity provider staff"


def test_site_yml_adds_a_provider_to_a_new_cluster_and_removes_it(tmp_path) -> None:
    hosts = Cluster(
        name="sso", managers=("m1",), debian_only=True, variables={"warren_gateway_port": 7442}
    )
    with (
        hosts.bare() as cluster,
        token_issuer(receivers.server_context(cluster.gateway), cluster.gateway, PORT) as issuer,
        requests.Session() as session,
    ):
        provider = issuer.settings(ca_certificate=receivers.authority().decode())
        cluster.build_bundle()
        cluster.play("site.yml", warren_identity_providers=[provider])
        (ca := tmp_path / "ca.pem").write_text(cluster.ssh("m1", "cat /var/lib/warren/pki/ca.crt"))
        session.trust_env, session.verify = False, str(ca)
        api = f"https://{cluster.address('m1')}:7442/api/v1"

        issued = session.post(f"{api}/login", json={"id_token": issuer.token()}).json()
        assert "token" in issued, issued
        session.headers["authorization"] = f"Bearer {issued['token']}"
        cluster.play("site.yml")
        assert WARNING in cluster.play("site.yml", "--check", warren_identity_providers=[])
        assert session.get(f"{api}/session").json()["name"] == "staff:vera"

        assert WARNING in cluster.play("site.yml", warren_identity_providers=[])
        assert session.get(f"{api}/session").status_code == 401
