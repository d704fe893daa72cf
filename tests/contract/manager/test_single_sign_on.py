"""Tests sign-ins at the gateways of three real managers."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from warren.model import manifest

from tests.contract.manager.test_gateways import PORT, GatewayClient, a_visitor
from tests.contract.support.manager_processes import Host, form_cluster, hosts, members, wait_until
from tests.harness.token_issuer import token_issuer
from tests.unit.manager.gateway.login_kit import a_signing_request


def log_in(visitor: GatewayClient, host: Host, token: str, **more: str) -> int:
    return visitor.ask("POST", host, "/login", json={"id_token": token, **more}).status_code


def test_every_manager_signs_users_in_and_a_token_works_once(tmp_path: Path) -> None:
    with hosts(tmp_path, 3) as made, token_issuer() as issuer:
        leader, followers = form_cluster(made), made[1:]
        wait_until(lambda: len(members(leader.cluster())) == 3, "three managers")
        settings = {"gateway_port": PORT, "identity_providers": [issuer.settings()]}
        with leader.client() as client:
            client.apply_cluster(*manifest.parse_cluster(settings))
        tokens, csr = [issuer.token() for _ in made], a_signing_request()[1]

        with a_visitor(made, tmp_path) as (visitor, _):
            first = [log_in(visitor, *each, csr=csr) for each in zip(made, tokens, strict=True)]
            with ThreadPoolExecutor() as pool:
                token = issuer.token()
                raced = pool.map(lambda host: log_in(visitor, host, token), made)
            assert (first, sorted(raced)) == ([200] * 3, [200, 401, 401])

            assert leader.cluster().leader == leader.name
            leader.kill()
            wait_until(lambda: log_in(visitor, followers[0], issuer.token()) == 200, "a new leader")
            again = [log_in(visitor, host, token) for host in followers for token in tokens]

        assert again == [401] * 6
