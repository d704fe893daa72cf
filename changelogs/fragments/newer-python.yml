---
bugfixes:
  - With grpcio 1.86, gRPC no longer aborts the child processes of ``warren init``, ``warren upgrade`` and rulebook actions.
  - On Python 3.14, the daemons no longer log a traceback for work that fails after its caller was canceled.
  - The worker also runs on portable builds of Python, which lack ``os.memfd_create`` and ``os.pidfd_open``.
  - With recent versions of Python, ``warren cp -`` no longer accepts a tar archive that is cut off between two files.
