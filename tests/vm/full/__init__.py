"""Scenarios on virtual machines that are too slow for every change."""
