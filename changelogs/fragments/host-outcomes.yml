---
bugfixes:
  - warren_os_upgrade, upgrade-os.yml - warn if apt cannot reach a repository. The host passed as up to date.
  - warren_images - a new name no longer gets the wrong image if the bundle also moves that image's old name.
  - warren_recovery - check mode reports the change if ``removed`` lists a new node and the manager is already alone.
  - warren_context - with ``use=false``, the diff no longer shows that the current context stops being current.
