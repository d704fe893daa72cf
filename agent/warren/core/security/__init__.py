"""The rules of `warren security check` and audit.yml: functions from facts to findings."""
