"""Caches the bytecode of imports from ZIP files, which is how Ansible sends modules.

Python does not cache it, so compiling takes two thirds of a task's time on a host. The cache key is
the digest of the source. Importing this module enables it, and hosts have it as `usercustomize.py`.
"""

import _imp
import contextlib
import hashlib
import marshal
import os
import sys
import zipimport
from pathlib import Path

_CACHE = Path.home() / ".cache" / f"compiled-{sys.implementation.cache_tag}"
_compile = zipimport._compile_source


def _compile_once(path, source):
    kept = _CACHE / hashlib.sha256(source).hexdigest()
    with contextlib.suppress(OSError):
        code = marshal.loads(kept.read_bytes())
        _imp._fix_co_filename(code, path)
        return code
    code = _compile(path, source)
    with contextlib.suppress(OSError):  # a user without a home compiles each time
        _CACHE.mkdir(parents=True, exist_ok=True)
        part = kept.with_suffix(f".{os.getpid()}")
        part.write_bytes(marshal.dumps(code))
        part.replace(kept)
    return code


zipimport._compile_source = _compile_once
