---
bugfixes:
  - >-
    Applying a service with a missing or forbidden image no longer turns off the detection of architectures and
    declared volumes for all other images of that registry for a minute.
