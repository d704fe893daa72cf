"""Decides what a credential that is limited to stacks may do, and enforces quotas."""
