"""Finds everything in a cluster that needs an operator's attention. Start at `report.py`."""
