"""Measures a cluster of three real managers and up to thousands of simulated workers.

Everything runs on loopback addresses with the default timeouts, and needs no root. `steps.py` has
the scenarios, `cluster.py` starts the managers, `simulator.py` runs the workers, and `report.py`
writes the results to the documentation. Run `python -m tests.bench.scale --help` for the options.
"""
