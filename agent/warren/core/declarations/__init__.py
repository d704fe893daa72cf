"""Decides what a declaration owns, drops and hands over between its objects."""
