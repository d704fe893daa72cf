---
# Three Redis members, each with a Sentinel that replaces a failed primary (docs/storage/stateful-services.md):
#   openssl rand -hex 16 | tr -d '\n' | warren secret create redis-password
#   warren apply -f examples/redis-sentinel.yml
# Clients ask the Sentinels at 1.tasks.redis:26379 to 3.tasks.redis:26379 for the primary of `main`.
service:
  name: redis
  image: docker.io/library/redis:7
  replicas: 3
  stateful: true
  placeholders: true
  user: "999:999"
  command: [redis-server, /data/redis.conf]
  secrets:
    - {name: redis-password, env: REDISCLI_AUTH}
  mounts: &data
    - {source: redis-data, target: /data, per_slot: true, uid: 999, gid: 999, mode: "0700"}
  ports:
    - {name: redis, target: 6379}
    - {name: sentinel, target: 26379}
  # An update continues only when the new member has synchronized. After that, a response is enough,
  # or the loss of the primary would restart the replicas.
  health:
    exec:
      command:
        - sh
        - -ec
        - |
          redis-cli info replication > /tmp/info
          if grep -qE 'master_link_status:up|state=online' /tmp/info; then touch /tmp/synchronized; fi
          grep -q role: /tmp/info && test -e /tmp/synchronized
    interval: 3s
    timeout: 5s
    retries: 20
    start_period: 10m
  placement: {max_per_node: 1}
  update: {min_healthy: 2}
  sidecars:
    # Redis and Sentinel record the current primary in these files, so they are written only once.
    - name: configure
      image: docker.io/library/redis:7
      once: true
      user: "999:999"
      secrets:
        - {name: redis-password, env: PASSWORD}
      mounts: *data
      command:
        - sh
        - -ec
        - |
          cd /data
          if [ -s sentinel.conf ]; then exit; fi
          cat > redis.conf << END
          dir /data
          appendonly yes
          appendfsync always
          min-replicas-to-write 1
          requirepass $PASSWORD
          masterauth $PASSWORD
          replica-announce-ip $(WARREN_SLOT).tasks.redis
          END
          if [ $(WARREN_SLOT) != 1 ]; then echo replicaof 1.tasks.redis 6379 >> redis.conf; fi
          cat > sentinel.conf << END
          requirepass $PASSWORD
          sentinel resolve-hostnames yes
          sentinel announce-hostnames yes
          sentinel announce-ip $(WARREN_SLOT).tasks.redis
          sentinel monitor main 1.tasks.redis 6379 2
          sentinel auth-pass main $PASSWORD
          sentinel down-after-milliseconds main 5000
          sentinel failover-timeout main 15000
          END
    - name: sentinel
      image: docker.io/library/redis:7
      user: "999:999"
      command: [redis-server, /data/sentinel.conf, --sentinel]
      mounts: *data
