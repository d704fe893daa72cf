"""Decides whether admission policies admit a change. Only `expressions.py` imports CEL."""
