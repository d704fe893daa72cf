"""Creates and inspects X.509 certificates: the cluster's, and the identities of tasks."""
