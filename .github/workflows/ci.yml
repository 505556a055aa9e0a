# Runs .ci/run on every push and pull request.
name: ci
on: [push, pull_request]
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          cache-dependency-path: '**/go.sum'
      # .ci/run uses micromamba to install the real kubectl, helm, k9s and etcd for the tests of ksim serve.
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run
