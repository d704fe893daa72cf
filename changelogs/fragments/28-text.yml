---
security_fixes:
  - warren.core.events - a task's log line in an event is not evaluated as a template on the host of the rulebook. The source
    puts a space into the sequences that start a Jinja template (docs/event-driven.md).
