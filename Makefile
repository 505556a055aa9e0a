# Shortcuts for contributors. CONTRIBUTING.md says when to use each.
.PHONY: build test test-all lint docs ci

build:
	go build ./cmd/ksim

test:
	go test -timeout 30m ./...

test-all:
	KSIM_TESTS=all go test -timeout 2h ./...

lint:
	go vet ./...
	.ci/lint

docs:
	go test ./docs -update

ci:
	.ci/run
