---
bugfixes:
  - CLI - a standard input, output or error that is closed counts as C(/dev/null). Commands ended in a traceback.
