"""Converts objects to plain data for `-o json`, the results of Ansible modules and the REST API.

The keys are a stable interface, and secret values are never included. This package performs no I/O.
"""
