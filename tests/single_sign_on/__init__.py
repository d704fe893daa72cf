"""Tests single sign-on with real identity providers."""
