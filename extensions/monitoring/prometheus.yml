---
# Example scrape_configs for a Prometheus server that runs on a node. For other addresses, and for
# one that runs as a task, see docs/monitor/metrics.md.
scrape_configs:
  - job_name: warren-workers
    static_configs:
      - targets: ["10.86.0.1:7446", "10.86.0.2:7446", "10.86.0.3:7446"]
  - job_name: warren-managers # with warren_agent_config: {metrics_address: "mesh:7447"}
    static_configs:
      - targets: ["10.86.0.1:7447", "10.86.0.2:7447", "10.86.0.3:7447"]
