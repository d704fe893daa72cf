---
bugfixes:
  - warren swarm import - a stack starts only when the hosts in Warren can run all of its tasks, and each volume goes to a host
    that the constraints of its services allow. Constraints on roles and engine labels select the same hosts as in the Swarm.
  - warren swarm import - the plan copies the volumes of services that are restarting or scaled to 0, waits until containers have
    stopped before it copies, and refuses to overwrite data in Warren. Data in a host path ties its service to that host.
  - warren swarm import - a second import during the migration keeps the replicas, the steps and the copy commands.
  - warren swarm import - replicated and global jobs become jobs and do not run again by themselves, the C(HEALTHCHECK) of an
    image is taken over, and a service on the host network is undecided.
