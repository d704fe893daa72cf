---
bugfixes:
  - workers - on a host with very many connections, new rules do not wait for seconds while those of a removed task are
    forgotten.
