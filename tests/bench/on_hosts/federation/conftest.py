from tests.hosts.federation.conftest import peered, sites  # noqa: F401
