"""Runs `guest/kernel_border.py` with the kernel's WireGuard and the nft of each Debian release."""

import pytest

from tests.hosts.vm import guest_tests

pytestmark = pytest.mark.fleet


@pytest.mark.parametrize("release", guest_tests.KERNELS)
def test_links_work_on_the_kernel(release):
    output = guest_tests.run("kernel_border.py", release)

    assert output.startswith(guest_tests.KERNELS[release])
