"""Decides what peered clusters tell each other, which links they have, and who serves imports."""
