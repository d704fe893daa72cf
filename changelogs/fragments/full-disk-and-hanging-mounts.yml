---
bugfixes:
  - worker - removing the task that filled the disk frees the disk. The task used to stay ``stopping``.
  - volumes - a mount that hangs no longer blocks the start of other tasks. The task says which mount it waits for, and
    its attempt fails after one minute.
  - volumes - a volume driver that cannot be imported no longer keeps the worker from starting.
