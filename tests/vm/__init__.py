"""Tests on Debian's own kernels, in virtual machines of the local fleet."""
