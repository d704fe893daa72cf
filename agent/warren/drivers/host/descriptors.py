"""Opens descriptors of memory and of processes, on Linux.

The standard library has these calls only if Python was built for a recent system. Portable builds,
such as those of conda-forge, lack them.
"""

import ctypes
import os

_LIBC = ctypes.CDLL(None, use_errno=True)
_MFD_CLOEXEC = 1
_PIDFD_SEND_SIGNAL, _PIDFD_OPEN = 424, 434
"""The numbers of the system calls on amd64 and arm64. glibc has functions only from 2.36 on."""


def open_memory(name: str) -> int:
    """Creates a file that is on no file system."""
    return _checked(_LIBC.memfd_create(name.encode(), _MFD_CLOEXEC))


def open_process(pid: int) -> int:
    """Returns a pidfd, which becomes readable when its process exits."""
    return _system_call(_PIDFD_OPEN, pid, 0)


def signal_process(descriptor: int, signal: int) -> None:
    """Signals the process of a pidfd, even if another one has its PID by now."""
    _system_call(_PIDFD_SEND_SIGNAL, descriptor, signal, 0, 0)


def _system_call(*arguments: int) -> int:
    return _checked(_LIBC.syscall(*map(ctypes.c_long, arguments)))


def _checked(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result
