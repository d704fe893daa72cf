"""Turns counters into samples of usage, and adds up the samples of many nodes."""
