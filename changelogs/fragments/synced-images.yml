---
bugfixes:
  - A power failure during or shortly after a pull or a push no longer leaves a node with truncated files in that image.
