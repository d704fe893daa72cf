"""Packs and unpacks the archives of `warren cp`, on nodes and on the user's machine."""
