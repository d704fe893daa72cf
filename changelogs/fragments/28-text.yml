---
security_fixes:
  - warren.core.events - a task's log line in an event is not evaluated as a template on the host of the rulebook. The source
    puts a space into the sequences that start a Jinja template (docs/event-driven.md).
  - Events name a changed C(env), C(command), C(args), label, header or check URL without its values.
  - warren - control characters in tables, events, errors and progress lines are escaped in files and pipes too. C(logs), C(exec)
    and C(config cat) still write to a pipe unchanged.
