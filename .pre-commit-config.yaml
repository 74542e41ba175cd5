# `.venv/bin/pre-commit install` runs these before each commit. They come from .venv, so that they are the versions in
# requirements.lock and `make check` says the same.
repos:
  - repo: local
    hooks:
      - id: ruff-check
        name: ruff check
        entry: .venv/bin/ruff check --fix --force-exclude
        language: system
        types_or: [python, pyi, jupyter]
      - id: ruff-format
        name: ruff format
        entry: .venv/bin/ruff format --force-exclude
        language: system
        types_or: [python, pyi, jupyter]
      - id: nbstripout
        name: no outputs in notebooks
        entry: .venv/bin/nbstripout --keep-id
        language: system
        types: [jupyter]
        exclude: ^labs/  # generated from solutions/, which holds none
      - id: scripts
        name: JavaScript and CSS
        entry: make lint-js ARGS=--write
        language: system
        types_or: [javascript, css]
        pass_filenames: false
      - id: mypy
        name: mypy
        entry: .venv/bin/mypy
        language: system
        pass_filenames: false
        files: ^clusterlab/.*\.py$|^pyproject\.toml$
      - id: tidy
        name: layers and tidiness
        entry: .venv/bin/python -m pytest -q tests/test_layers.py tests/test_conventions.py
        language: system
        pass_filenames: false
        always_run: true
