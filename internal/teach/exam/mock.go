package exam

import _ "embed"

// MockName is the name of the built-in exam with which the course ends.
const MockName = "mock-exam"

// MockFile is the exam file of the mock exam. Nobody hands it in, so it needs no secret.
//
//go:embed mock.yaml
var MockFile string
