"""Creates, restarts, moves and stops the tasks of services, and collects those that have ended."""
