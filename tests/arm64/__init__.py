"""Tests on an emulated arm64 virtual machine of the local fleet."""
