"""IPv6 on published ports needs TPROXY, so it is tested on the kernel of each Debian release."""

import pytest

from tests.harness.fleet import fleets
from tests.hosts.vm import guest_tests

pytestmark = pytest.mark.fleet


@pytest.mark.parametrize("release", fleets.RELEASES)
def test_published_ports_answer_ipv6_clients_on_the_kernel(release):
    output = guest_tests.run("kernel_ipv6.py", release)

    assert output.startswith(guest_tests.KERNELS[release])
