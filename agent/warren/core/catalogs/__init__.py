"""Computes and checks the catalogs in which peered clusters list what they share."""
