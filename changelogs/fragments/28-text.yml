---
security_fixes:
  - warren.core.events - a task's log line in an event is not evaluated as a template on the host of the rulebook. The source
    puts a space into the sequences that start a Jinja template (docs/event-driven.md).
  - warren.core.cluster inventory - a node label that starts with a C(#jinja2:) header is not evaluated as a template on the
    control node.
  - Events name a changed C(env), C(command), C(args), label, header or check URL without its values.
  - warren - control characters in tables, events, errors and progress lines are escaped in files and pipes too. C(logs), C(exec)
    and C(config cat) still write to a pipe unchanged.
  - The GitHub action's comment does not show the values of C(env) and similar fields. It uses the new
    C(warren apply --dry-run --redact).
bugfixes:
  - A label, variable or header named C(__ansible_type), C(__ansible_unsafe) or C(__ansible_vault) does not fail modules or
    corrupt the inventory. It is returned with a trailing dot and a warning.
  - The GitHub action updates its own comment, one for each cluster, file and owner, instead of the last comment of any
    workflow. It does not need C(gh) on the runner.
  - 'The GitHub workflow in docs/releases.md has a concurrency group for each ref. If you copied C(concurrency: deploy),
    change it, because a push to a pull request could cancel a waiting deployment.'
  - Survey answers and C(-e name=value) stay as typed in arguments, variables, labels and names. C(1.10) became C(1.1), C(no)
    became C(False), and two lines of C(run_env) became one variable. The lookup C(warren.core.answers) returns the elements of
    a list as text, unless its default is a list of numbers.
  - extensions/awx/configure.yml sets up a second organization without touching the first. Outside of C(Default), the execution
    environment is named C(Warren (ORGANIZATION)); select it in your own job templates.
