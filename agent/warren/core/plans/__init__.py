"""Predicts the effect of a change before anything is stored.

- `exposure`: what a change makes reachable or readable
"""
