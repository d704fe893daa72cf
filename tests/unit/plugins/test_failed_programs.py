"""Tests the error for a pip crash, whose cause is in the last line of pip's output."""

import sys
from functools import partial

import pytest
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_debs
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError
from ansible_collections.warren.core.plugins.module_utils.host import environments

CRASH = "ERROR: Exception:\nTraceback (most recent call last):\nTimeoutError: read timed out"


@pytest.mark.parametrize(
    ("run", "error"),
    [
        (bundle_debs.run, BundleError),
        (
            partial(environments._run, recipe=environments.Recipe("agent")),
            environments.InstallError,
        ),
    ],
)
def test_a_pip_crash_is_reported_with_its_cause(run, error):
    with pytest.raises(error) as raised:
        run([sys.executable, "-c", "import os; exit(os.environ['SAID'])"], SAID=CRASH)

    assert str(raised.value).partition("]): ")[2] == "TimeoutError: read timed out"
