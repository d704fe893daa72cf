---
bugfixes:
  - The preflight check no longer reports a port of a busy or restarting Warren daemon as used by the kernel.
