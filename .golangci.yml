# The configuration of golangci-lint. Run it with `make lint`; .ci/lint pins the version.
# The rules that only a deterministic simulator needs are tests, in test/rules.
version: "2"

linters:
  default: none
  enable:
    - bidichk # invisible characters that reorder source text
    - gocheckcompilerdirectives # misspelled //go: directives
    - ineffassign
    - staticcheck
    - unused
  settings:
    staticcheck:
      checks:
        - all
        # Off by default in staticcheck itself.
        - -QF*
        - -SA9003
        - -ST1000
        - -ST1003
        - -ST1016
        - -ST1020
        - -ST1021
        - -ST1022
        - -ST1023
        - -SA1019 # ksim models old releases, which use APIs that are deprecated now.
        - -ST1005 # Error texts are copied from the real programs.

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
