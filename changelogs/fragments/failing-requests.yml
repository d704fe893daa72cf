---
bugfixes:
  - worker - a request that fails, such as ``warren mesh status`` on a node with a broken mesh, is answered with its
    error and no longer ends the worker. Cancelling ``warren logs`` no longer disconnects the worker from the managers.
  - metrics - a scrape that fails is answered with status 500 and the error.
