"""Supports Compose files.

- `reading`: loads a project in the same way as Docker Compose
- `converting`: turns the project into a declaration
"""
