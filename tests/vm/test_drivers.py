"""Runs `guest/kernel_drivers.py` on the kernel and with the nft of Debian 12.

`test_worker.py` uses the drivers on Debian 13, and `full/` runs these tests there too.
"""

import pytest

from tests.vm import guest_tests

pytestmark = pytest.mark.fleet


def test_the_drivers_work_on_the_kernel(tmp_path):
    output = guest_tests.run("kernel_drivers.py", "bookworm", tmp_path)

    assert output.startswith(guest_tests.KERNELS["bookworm"])
