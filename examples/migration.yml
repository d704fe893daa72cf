---
# A database migration. Deploy the job once, then run it on demand:
#   warren playbook deploy-service -e @examples/migration.yml -e version=1.6
#   warren playbook run-job -e job_name=migrate -e run_key=1.6
service:
  name: migrate
  image: "registry.example/shop:{{ version | default('1.6') }}"
  mode: job
  command: [/app/migrate]
  args: [up]
  env: {DATABASE_HOST: pg}
  job:
    backoff_limit: 0  # do not retry, so that you can inspect a failed migration first
    on_lost: fail
    deadline: 30m
    concurrency: forbid
