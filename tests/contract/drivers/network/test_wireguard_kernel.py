"""The kernel WireGuard driver with the real pyroute2, on a kernel with or without WireGuard.

Tests that need a WireGuard interface run on Debian's kernels: see tests/hosts/vm/guest/.
"""

import os

import pytest
from warren.drivers.wireguard.kernel import KernelDevice
from warren.model.errors import DriverError


async def test_reading_a_missing_interface_reports_the_cause():
    with pytest.raises(DriverError) as refused:
        await KernelDevice("absent0").read()

    # The request has loaded the module if the kernel has one.
    assert str(refused.value) == (
        "cannot configure WireGuard interface absent0: No such device"
        if os.access("/sys/module/wireguard", os.F_OK)
        else 'the kernel on this node does not support WireGuard: set mesh_driver = "userspace"'
    )
