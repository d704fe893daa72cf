---
bugfixes:
  - A worker unmounts a volume that no task uses also after it has restarted, so shared storage does not stay locked.
  - reset.yml has volume driver programs unmount their volumes, so that other nodes can mount them.
