---
# Three PostgreSQL members under Patroni, which elects their primary through etcd (docs/storage/stateful-services.md):
#   openssl rand -hex 16 | tr -d '\n' | warren secret create postgres-password
#   warren apply -f examples/etcd.yml -f examples/patroni/postgres.yml
# Clients connect to
#   host=1.tasks.postgres,2.tasks.postgres,3.tasks.postgres target_session_attrs=read-write
services:
  postgres:
    build: .
    replicas: 3
    stateful: true
    placeholders: true
    args: [/etc/patroni.yml]
    env:
      PATRONI_NAME: postgres$(WARREN_SLOT)
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: $(WARREN_SLOT).tasks.postgres:5432
      PATRONI_RESTAPI_CONNECT_ADDRESS: $(WARREN_SLOT).tasks.postgres:8008
      PATRONI_SUPERUSER_USERNAME: postgres
      PATRONI_REPLICATION_USERNAME: replicator
      PATRONI_RESTAPI_USERNAME: patroni
    secrets:
      - {name: postgres-password, env: PATRONI_SUPERUSER_PASSWORD}
      - {name: postgres-password, env: PATRONI_REPLICATION_PASSWORD}
      - {name: postgres-password, env: PATRONI_RESTAPI_PASSWORD}
    configs:
      - {name: patroni, target: /etc/patroni.yml}
    mounts:
      - {source: postgres-data, target: /data, per_slot: true, uid: 5432, mode: "0700"}
    ports:
      - {name: sql, target: 5432}
      - {name: patroni, target: 8008}
    # An update continues only when the new member replicates, which Patroni's /readiness does not
    # check. After that, a response is enough. The retries cover a restart or a rewind by Patroni.
    health:
      exec:
        command:
          - sh
          - -ec
          - |
            if [ -e /tmp/synchronized ]; then exec pg_isready -h localhost; fi
            PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD psql -h localhost -U postgres -Atc "
              SELECT NOT pg_is_in_recovery()
                OR EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')" | grep -qx t
            touch /tmp/synchronized
      interval: 3s
      timeout: 5s
      retries: 40
      start_period: 1h
    stop_grace_period: 1m
    placement: {max_per_node: 1}
    update: {min_healthy: 2}
configs:
  patroni:
    content: |
      scope: postgres
      # The virtual IP stays the same when etcd's tasks are replaced.
      etcd3: {hosts: "etcd:2379", use_proxies: true}
      restapi: {listen: "0.0.0.0:8008"}
      postgresql:
        listen: 0.0.0.0:5432
        data_dir: /data/postgres
        pgpass: /tmp/pgpass
        parameters: {unix_socket_directories: /tmp}
        pg_hba:
          - host all all all scram-sha-256
          - host replication replicator all scram-sha-256
      # This section applies only to the first start. Later, use `patronictl edit-config`.
      bootstrap:
        initdb: [data-checksums, {encoding: UTF8}]
        dcs:
          ttl: 20
          loop_wait: 2
          retry_timeout: 9
          failsafe_mode: true
          # A commit waits for a standby, and only that standby can become the primary.
          synchronous_mode: true
          synchronous_mode_strict: true
          postgresql: {use_pg_rewind: true}
