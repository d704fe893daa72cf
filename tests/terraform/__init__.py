"""Tests the Terraform provider with the real `tofu`, against the manager in memory."""
