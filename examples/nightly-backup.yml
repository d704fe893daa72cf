---
# Dumps a database every night at 03:00 and retains a week of dumps. Create the volume first:
#   warren volume create dumps
#   warren playbook deploy-service -e @examples/nightly-backup.yml
#   warren job ls nightly-backup
service:
  name: nightly-backup
  image: registry.example/postgres:16
  mode: job
  command: [sh, -c]
  args: ["pg_dump -h pg -U postgres -f /dumps/$(date +%u).sql shop"]
  mounts:
    - {source: dumps, target: /dumps}
  job:
    schedule: "0 3 * * *"
    time_zone: Europe/Berlin
    concurrency: forbid
    starting_deadline: 2h  # skip the run instead of starting it during the day if no node was up at night
    deadline: 1h
