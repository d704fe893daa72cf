"""Computes what each node is sent: its tasks, its peers and its traffic tables."""
