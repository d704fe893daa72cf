---
# pre-commit install; the tools are those of `make setup`, so that no hook downloads anything.
repos:
  - repo: local
    hooks:
      - {id: ruff, name: ruff, entry: .venv/bin/ruff check, language: system, types: [python]}
      - {id: ruff-format, name: ruff format, entry: .venv/bin/ruff format --check, language: system, types: [python]}
      - {id: mypy, name: mypy, entry: .venv/bin/mypy, language: system, types: [python], pass_filenames: false}
      - id: imports
        name: import contracts
        entry: env PYTHONPATH=collections .venv/bin/lint-imports
        language: system
        pass_filenames: false
      - {id: yamllint, name: yamllint, entry: .venv/bin/yamllint --strict, language: system, types: [yaml]}
      - {id: tree, name: laws of the tree, entry: .venv/bin/python tools/check_tree.py, language: system, pass_filenames: false}
