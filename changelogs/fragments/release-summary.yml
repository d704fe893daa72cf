---
release_summary: This release keeps the data of images' volumes, stops no task for a successor that cannot run, and
  makes plans match what happens. It adds scheduled off-site backups, notifications, single sign-on, credentials that
  are limited to stacks, a floating address, DNS-01 certificates, Ceph volumes, outage plans and a diff of what a change
  exposes. You can upgrade directly from any earlier release. Read the breaking changes and
  ``docs/operate/upgrading.md`` first.
