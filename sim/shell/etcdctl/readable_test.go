package etcdctl_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// No command may write an undecodable value to a key that API servers read. Any other key accepts any value.
func TestObjectsThatAPIServersCannotReadAreRefused(t *testing.T) {
	r := newTestCluster(t)
	r.controlPlanes = 1
	for command, want := range map[string]string{ // any order: the test cases are independent
		`etcdctl put /registry/pods/default/a x`:                           "expected prefix",
		`etcdctl put /registry/example.com/things/a x`:                     "invalid character",
		`etcdctl put /registry/pods/default/a '{"metadata":{"name":"b"}}'`: "belongs at /registry/pods//b",
		`printf '\nput /registry/pods/default/a x\n\n\n' | etcdctl txn`:    "expected prefix",
		`etcdctl lock /registry/pods/default/a true`:                       "expected prefix",
		`etcdctl put a x`: "OK",
		`etcdctl put /registry/minions/a '{"metadata":{"name":"a"}}'`: "OK",
	} {
		stdout, stderr, _ := r.runCommand(command)
		require.Contains(t, stdout+stderr, want, command)
	}
}
