"""Imports only the parts of pyroute2 that Warren uses.

`import pyroute2` loads every protocol that the library supports, which adds 6 MB to the worker.
While the submodules are imported here, an empty placeholder therefore replaces the package. A
normal import still works afterwards.
"""

import importlib.util
import sys
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def _bare_package(name: str) -> Iterator[None]:
    """Allows importing submodules of `name` without executing the package's `__init__`."""
    spec = importlib.util.find_spec(name)
    if spec is None or name in sys.modules:
        yield
        return
    sys.modules[name] = importlib.util.module_from_spec(spec)
    try:
        yield
    finally:
        del sys.modules[name]


with _bare_package("pyroute2"):
    from pyroute2.iproute.linux import AsyncIPRoute as AsyncIPRoute
    from pyroute2.netlink import NLM_F_ACK as NLM_F_ACK
    from pyroute2.netlink import NLM_F_DUMP as NLM_F_DUMP
    from pyroute2.netlink import NLM_F_REQUEST as NLM_F_REQUEST
    from pyroute2.netlink.exceptions import NetlinkError as NetlinkError
    from pyroute2.netlink.generic import wireguard as wireguard
    from pyroute2.netlink.nfnetlink.nfctsocket import AsyncNFCTSocket as AsyncNFCTSocket
    from pyroute2.netlink.nfnetlink.nfctsocket import NFCTAttrTuple as NFCTAttrTuple
