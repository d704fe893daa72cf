"""Decides the replica counts of autoscaled services."""
