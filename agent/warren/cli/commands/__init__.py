"""The CLI's commands, one module for each. Each module's `register` adds them to the parser.

- `compose`: the commands of `warren compose`
"""
