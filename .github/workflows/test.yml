name: Tests
on:
  push:
  pull_request:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - run: .ci/run
  macos:
    # The parts that depend on the operating system, with the make and bash that macOS ships.
    strategy:
      fail-fast: false
      matrix:
        include:
          - runner: macos-latest
            markers: not browser and not real
          - runner: macos-15-intel  # Ray isn't available for Intel Macs
            markers: not browser and not real and not ray
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
      - run: make setup
      - run: .venv/bin/python -m pytest -m "${{ matrix.markers }}" tests/macos
      - run: .venv/bin/clusterlab doctor
      - run: >-
          .venv/bin/python -m pytest -n 3 -m "${{ matrix.markers }} and not long"
          tests/classroom tests/cli tests/exercises tests/maelstrom tests/project tests/runtime
          tests/workspace ${{ runner.arch == 'ARM64' && 'tests/live' || '' }}
