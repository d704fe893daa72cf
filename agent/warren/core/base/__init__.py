"""Holds what every other package of `core` uses: the result of a decision, indexes and names."""
