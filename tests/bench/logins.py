"""Measures how a hanging identity provider affects other requests: `python -m tests.bench.logins`.

The manager has an in-memory log, and shares its process with the clients and the provider.
"""

import asyncio
import statistics
import time
from datetime import timedelta
from unittest import mock

from warren.drivers.outbound import oidc

from tests.bench import targets
from tests.harness.token_issuer import token_issuer
from tests.harness.waiting import wait_until
from tests.unit.manager.gateway.gateway_kit import Site, a_site
from tests.unit.manager.gateway.login_kit import configure, log_in_raw

HANGING, REQUESTS, ROUNDS = 200, 100, 5
RULE = {"when": "'shop' in claims.groups", "role": "viewer"}


async def main() -> None:
    idle: list[float] = []
    busy: list[float] = []
    with token_issuer() as issuer, mock.patch.object(oidc, "TIMEOUT", timedelta(minutes=5)):
        async with a_site() as site:
            await configure(site, issuer.settings(RULE))
            await log_in_raw(site, issuer.token())
            for number in range(ROUNDS):
                idle += await measure_writes(site)
                issuer.responding.clear()
                issuer.requests.clear()
                sources = (f"127.1.{number}.{each + 1}" for each in range(HANGING))
                logins = [log_in_raw(site, issuer.token(), at, access_token="a") for at in sources]
                hanging = asyncio.gather(*logins)
                await asyncio.to_thread(
                    wait_until, lambda: len(issuer.requests) == HANGING, seconds=60
                )
                busy += await measure_writes(site)
                issuer.responding.set()
                await hanging
    for count, found in ((0, idle), (HANGING, busy)):
        title = f"A write through the gateway while {count} sign-ins hang"
        targets.report(f"{title}, median", statistics.median(found), None, "ms")
        targets.report(
            f"{title}, 99th percentile", statistics.quantiles(found, n=100)[-1], None, "ms"
        )
    print()


async def measure_writes(site: Site) -> list[float]:
    """Returns the milliseconds of each write, including its TLS handshake."""
    found = []
    for number in range(REQUESTS):
        begin = time.perf_counter()
        response = await site.ask("PUT", "/services/web", {"image": f"web:{number}", "replicas": 0})
        assert response.status == 200, response.body
        found.append((time.perf_counter() - begin) * 1000)
    return found


if __name__ == "__main__":
    asyncio.run(main())
