"""Warren turns an Ansible inventory into a container cluster.

ARCHITECTURE.md describes the packages, and each package's docstring describes its parts.
"""

from warren import moved

__version__ = "0.4.0"

moved.install()
