"""Copies a volume's directory to another node, in a process on each of the two nodes."""
