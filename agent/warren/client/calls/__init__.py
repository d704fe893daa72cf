"""Implements the methods of `Client`, in one mixin for each subject."""
