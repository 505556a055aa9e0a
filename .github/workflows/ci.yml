# Runs .ci/run on every push and pull request. Once a week, it also runs the tests that take hours.
name: ci
on:
  push:
  pull_request:
  schedule: [{cron: '17 3 * * 0'}]
permissions:
  contents: read
concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 120 }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x # go.mod would select 1.27.0, without later fixes
          cache-dependency-path: '**/go.sum'
      - uses: actions/setup-node@v5
        with: {node-version: 26}
      # .ci/run uses micromamba to install the real kubectl, helm, k9s and etcd for the tests of ksim serve.
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run
        env:
          LONGER: ${{ github.event_name == 'schedule' && '1' || '' }}
