---
# Prometheus alerting rules. Add this file to rule_files. docs/monitor/metrics.md explains each alert.
groups:
  - name: warren
    rules:
      - alert: WarrenNoLeader
        expr: max(warren_raft_is_leader) < 1 or absent(warren_raft_is_leader)
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader, so changes are not possible."
          description: "A quorum of managers must be up or, on etcd, one manager and etcd. Run: warren cluster info --stale."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/managers.md
      - alert: WarrenManagerInTrouble
        expr: warren_raft_in_trouble == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The manager {{ $labels.instance }} cannot write to its storage engine."
          description: "Check its journal for the cause: journalctl -u warren-manager."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/managers.md
      - alert: WarrenManagerDown
        expr: max by (node_id) (warren_raft_member_silent_seconds) > 30
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The manager {{ $labels.node_id }} is not responding to the leader."
          description: "The cluster can tolerate one fewer manager failure. Run: warren cluster info."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/managers.md
      - alert: WarrenManagerLags
        expr: warren_raft_member_lag_entries > 1000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The manager {{ $labels.node_id }} is lagging behind the leader."
          description: "Check its disk, CPU and network."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/managers.md
      - alert: WarrenElections
        expr: max(increase(warren_raft_term[1h])) > 3
        labels: {severity: warning}
        annotations:
          summary: "Leader elections are happening frequently."
          description: "Check for slow disks and overloaded hosts."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/managers.md
      - alert: WarrenSlowDisk
        expr: warren_raft_sync_seconds{quantile="0.99"} > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The storage of the manager {{ $labels.instance }} is too slow."
          description: "The manager's disk, or etcd if it holds the log, must complete a write in a few milliseconds."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/managers.md
      - alert: WarrenEtcdMemberDown
        expr: min by (url) (warren_etcd_endpoint_up) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A manager cannot use the etcd member {{ $labels.url }}."
          description: "Changes stop if etcd loses its quorum. To see the cause, run: warren store status."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/storage-engines.md
      - alert: WarrenEtcdFilling
        expr: max(warren_etcd_size_bytes / warren_etcd_quota_bytes) >= 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "etcd has used at least 70% of its quota."
          description: "Compact and defragment etcd, or raise its quota. To see the size, run: warren store status."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/storage-engines.md
      - alert: WarrenEtcdAlarm
        expr: max by (alarm) (warren_etcd_alarm) == 1
        labels: {severity: critical}
        annotations:
          summary: "etcd has raised the alarm {{ $labels.alarm }}, so changes are not possible."
          description: "Tasks keep running. For details, run: warren store status."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/storage-engines.md
      - alert: WarrenSecretsLocked
        expr: warren_secrets_locked == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The manager {{ $labels.instance }} cannot decrypt secrets."
          description: "The manager is locked after a restart. Run: warren cluster unlock."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/deploy/secrets.md
      - alert: WarrenNodeDown
        expr: max(warren_nodes{state="down"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are down."
          description: "To list the affected nodes, run: warren node ls."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/monitor/troubleshooting.md
      - alert: WarrenNodesSilent
        expr: max(warren_nodes_silent) > 0
        for: 20s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} nodes are silent, and the leader is waiting before it replaces their tasks."
          description: "To see the reason, run: warren cluster info."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/nodes.md#when-many-nodes-fall-silent
      - alert: WarrenManagerOverloaded
        expr: rate(warren_manager_event_loop_lag_seconds_sum[5m]) > 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The event loop of manager {{ $labels.instance }} is late for more than 20 % of the time."
          description: "Check the CPU usage of its host. An overloaded leader replaces failed nodes later."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/monitor/troubleshooting.md
      - alert: WarrenNodeConditionFailing
        expr: max by (node, subsystem) (warren_node_condition_failing) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.subsystem }} of node {{ $labels.node }} is failing."
          description: "To see the cause, run: warren node ls."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/monitor/node-conditions.md
      - alert: WarrenNodeUnreached
        expr: count(warren_mesh_peers_answering < warren_mesh_peers) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes cannot reach all of their mesh peers."
          description: "To list the affected nodes, run: warren mesh status."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/wireguard.md
      - alert: WarrenNetworkFilling
        expr: max by (network) (warren_network_allocations / warren_network_capacity) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.network }} network is at least 80% full."
          description: "To see the usage and what to do, run: warren cluster info."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/wireguard.md
      - alert: WarrenNodeCertificateExpires
        expr: warren_node_certificate_expires_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires soon and has not been renewed."
          description: "The agent renews it 30 days before expiry. Check the agent's journal for errors."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/security/cluster-ca.md
      - alert: WarrenRuntimeOld
        expr: time() - max by (node) (warren_node_runtime_updated_timestamp_seconds) > 60 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The portable runtime of {{ $labels.node }} is older than 60 days, or its age is unknown."
          description: "To update it, run: warren upgrade -e warren_runtime_refresh=true."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/nodes.md
      - alert: WarrenDiskStuck
        expr: warren_images_disk_stuck == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, and no image can be removed."
          description: "Free up space, or enlarge the disk."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/images/tags-and-pruning.md
      - alert: WarrenTaskPending
        expr: time() - max(warren_task_oldest_pending_timestamp_seconds) > 300
        labels: {severity: warning}
        annotations:
          summary: "A task has been unschedulable for more than five minutes."
          description: "To see the cause, run: warren service ls."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/deploy/services.md
      - alert: WarrenServiceShort
        expr: >-
          max by (service) (warren_service_tasks_running) < max by (service)
          (warren_service_tasks_desired)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The service {{ $labels.service }} has fewer running tasks than desired."
          description: "To see the cause, run: warren service ps {{ $labels.service }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/deploy/services.md
      - alert: WarrenRolloutFailed
        expr: max by (service) (warren_service_rollout_failed) == 1
        labels: {severity: warning}
        annotations:
          summary: "The rollout of the latest revision of {{ $labels.service }} failed."
          description: "To see the cause, run: warren rollout status {{ $labels.service }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/deploy/rollouts.md
      - alert: WarrenJobFailed
        expr: max by (service) (warren_job_last_run_failed) == 1
        labels: {severity: warning}
        annotations:
          summary: "The last run of the job {{ $labels.service }} failed."
          description: "To see the cause, run: warren job list {{ $labels.service }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/deploy/jobs.md
      - alert: WarrenTaskRestarts
        expr: increase(warren_task_restarts_total[30m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "The task {{ $labels.task }} is restarting repeatedly."
          description: "Check its logs: warren service logs {{ $labels.service }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/deploy/services.md
      - alert: WarrenTaskOutOfMemory
        expr: >-
          increase(warren_task_oom_kills_total[15m]) > 0
          or time() - max_over_time(warren_task_last_oom_timestamp_seconds[15m]) < 15 * 60
        labels: {severity: warning}
        annotations:
          summary: "Processes of {{ $labels.task }} were OOM-killed at the memory limit."
          description: "Raise resources.limits.memory of {{ $labels.service }}, or reduce its memory usage."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/deploy/services.md
      - alert: WarrenCallsFailing
        expr: >-
          sum by (service, callee) (rate(warren_proxy_call_failures_total[5m]))
          > 0.05 * sum by (service, callee) (rate(warren_proxy_calls_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 5% of the calls from {{ $labels.service }} to {{ $labels.callee }} fail."
          description: "To see the rates and the ejected tasks, run: warren service traffic {{ $labels.callee }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/traffic-between-services.md
      - alert: WarrenTasksEjected
        # An ejected task is tried again from time to time, so single scrapes may miss it.
        expr: max by (callee) (max_over_time(warren_proxy_ejected_endpoints[2m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Circuit breakers keep ejecting tasks of {{ $labels.callee }}."
          description: "To see which ones, run: warren service traffic {{ $labels.callee }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/traffic-between-services.md
      - alert: WarrenImageDegraded
        expr: max(warren_pushed_images_degraded) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A pushed image has too few copies."
          description: "To see which one and why, run: warren image ls."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/images/pushing-images.md
      - alert: WarrenCertificateExpires
        expr: max by (secret) (warren_certificate_warning_timestamp_seconds) < time()
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The route certificate {{ $labels.secret }} expires soon."
          description: "To see why it was not renewed, run: warren certificate ls."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/https.md
      - alert: WarrenIdentityNotRenewed
        expr: max by (service) (warren_identities_overdue) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tasks of {{ $labels.service }} use identity certificates that were not renewed."
          description: "To see why, run: warren identity ls {{ $labels.service }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/security/identities.md
      - alert: WarrenIdentityCaExpires
        expr: max(warren_identity_ca_expires_timestamp_seconds) - time() < 180 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The identity CA expires within 180 days."
          description: "Run: warren identity rotate-ca."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/security/cluster-ca.md
      - alert: WarrenPeeringFailing
        expr: max by (peering) (warren_peering_connected == 0 or warren_peering_problems > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The peering with {{ $labels.peering }} is disconnected or has a problem."
          description: "To see why, run: warren peering inspect {{ $labels.peering }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/federation.md
      - alert: WarrenLinkDown
        expr: max by (peering, node, remote_node) (warren_link_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The link from {{ $labels.node }} to {{ $labels.remote_node }} in {{ $labels.peering }} is down."
          description: "To see all links, run: warren peering inspect {{ $labels.peering }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/federation.md
      - alert: WarrenImportUnavailable
        expr: max by (import) (warren_import_available) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The import {{ $labels.import }} refuses connections."
          description: "To see why no peer serves it, run: warren import inspect {{ $labels.import }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/federation.md
      - alert: WarrenImportFailedOver
        expr: max by (import) (warren_import_failed_over) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The import {{ $labels.import }} has failed over."
          description: "To see who serves it and why, run: warren import inspect {{ $labels.import }}."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/federation.md
      - alert: WarrenImportedFileOutdated
        expr: >-
          max by (kind, name) (time() - warren_imported_file_pending_timestamp_seconds
          - 2 * warren_imported_file_delay_seconds) > 600
        labels: {severity: warning}
        annotations:
          summary: "The imported {{ $labels.kind }} {{ $labels.name }} is outdated."
          description: "The inspect command of the secret or config shows the reason."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/federation.md
      - alert: WarrenImportedFileUnavailable
        expr: >-
          max by (kind, name) (warren_imported_file_state{state="unavailable"} == 1
          unless on (peering) warren_peering_paused == 1)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The imported {{ $labels.kind }} {{ $labels.name }} gets no new versions."
          description: "Export it again in the peer, or clear its from to manage it in this cluster."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/networking/federation.md
      - alert: WarrenRankingUnavailable
        expr: max by (ranking) (warren_ranking_valid) == 0 and max by (ranking) (warren_ranking_services) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Services follow the ranking {{ $labels.ranking }}, which has expired or does not exist."
          description: "Check the program that writes it. To see its latest write, run: warren ranking ls."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/extend/custom-schedulers.md
      - alert: WarrenWebhookFailing
        expr: max by (policy) (warren_admission_webhook_failing) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last call to the webhook of the admission policy {{ $labels.policy }} failed."
          description: "The next successful call ends this alert. To see the cause, run: warren admission-policy ls."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/extend/admission.md
      - alert: WarrenBackupOld
        expr: time() - max(max_over_time(warren_backup_timestamp_seconds[7d])) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The latest backup of the cluster is older than a day."
          description: "Check the backup job."
          runbook_url: https://github.com/cuemby/warren-ansible/blob/HEAD/docs/operate/backup.md
