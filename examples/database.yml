---
# A database with a persistent volume and a tmpfs for scratch space:
#   warren volume create pg-data --uid 999 --gid 999 --mode 0700
#   warren playbook deploy-service -e @examples/database.yml
# To dump and restore its data:
#   warren service exec pg -- pg_dumpall -U postgres > dump.sql
#   warren service exec pg -- psql -U postgres < dump.sql
service:
  name: pg
  image: registry.example/postgres:16
  ports:
    - {name: sql, target: 5432}
  mounts:
    - {source: pg-data, target: /var/lib/postgresql/data}
    - {type: tmpfs, target: /run/postgresql, size: 16MiB, mode: "1777"}
  stop_signal: SIGINT
  stop_grace_period: 60s
