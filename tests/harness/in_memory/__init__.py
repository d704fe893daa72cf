"""A real manager in the test process, for the tests of the modules, the CLI and the client.

`manager.py` runs it over the fake log, `workers.py` and `commands.py` simulate its nodes,
`interceptor.py` records calls and injects faults, and `fixtures.py` has the pytest fixtures.
"""
