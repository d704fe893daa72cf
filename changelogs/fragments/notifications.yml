---
major_changes:
  - >-
    Notifications - the cluster reports its problems, and their end, by mail, chat or any other service of Apprise, and
    requests a heartbeat URL every minute. Set ``warren_notifications``, or use ``warren notification add`` or
    ``warren init --notify``. Deployments, upgrades and maintenance send nothing.
minor_changes:
  - >-
    ``warren problems`` and the module ``warren_problems_info`` list everything that needs attention, without the
    gateway, and can fail for a chosen severity.
  - warren_cluster - the new option ``notifications`` sets the channels and the heartbeat.
bugfixes:
  - A service in a crash loop stays on the dashboard's overview while its task runs between two crashes.
