"""Finds what a change makes reachable or readable, by comparing the states before and after it.

`diff.py` is the entry point. `network.py`, `ingress.py` and `privileges.py` each compare one kind
of access. They compare what the specs allow, whether or not a task runs at the moment.
"""
