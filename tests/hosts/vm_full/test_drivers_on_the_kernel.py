"""Runs `guest/kernel_drivers.py` on the kernel and with the nft of each Debian release."""

import pytest

from tests.hosts.vm import guest_tests

pytestmark = pytest.mark.fleet


@pytest.mark.parametrize("release", ["bookworm", "trixie"])
def test_the_drivers_work_on_the_kernel(release):
    output = guest_tests.run("kernel_drivers.py", release)

    assert output.startswith(guest_tests.KERNELS[release])
