"""Orders certificates from an ACME server. Only managers load the client."""
