package raft

import (
	"slices"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEveryModeledFlagIsARealOne(t *testing.T) {
	modeled, _ := FlagSet()
	modeled.VisitAll(func(f *pflag.Flag) {
		assert.True(t, slices.ContainsFunc(upstreamFlags, func(r upstreamFlag) bool { return r.name == f.Name }), f.Name)
	})
}

// The messages are those of etcd 3.4.16.
func TestInvalidFlagsFailWithTheRealMessage(t *testing.T) {
	for arg, message := range map[string]string{ // any order: the cases are independent
		"--snapshot-count=x":            `invalid value "x" for flag -snapshot-count: parse error`,
		"--pre-vote=x":                  `invalid boolean value "x" for -pre-vote: parse error`,
		"--grpc-keepalive-timeout=x":    `invalid value "x" for flag -grpc-keepalive-timeout: parse error`,
		"--listen-peer-urls=x":          `invalid value "x" for flag -listen-peer-urls: URL scheme must be http, https, unix, or unixs: x`,
		"--initial-cluster-state=x":     `invalid value "x" for flag -initial-cluster-state: invalid value`,
		"--auto-compaction-mode=x":      `unknown auto-compaction-mode "x"`,
		"--logger=x":                    `unknown logger option "x"`,
		"--feature-gates=AllAlpha=true": `flag provided but not defined: -feature-gates`,
	} {
		_, err := CheckFlags([]string{"--ksim-version=3.4.16", arg})
		assert.EqualError(t, err, message)
	}
}

func TestOnlyChangedValuesAreUnmodeled(t *testing.T) {
	unmodeled, err := CheckFlags([]string{"--grpc-keepalive-interval=120m", "--feature-gates=InitialCorruptCheck=true",
		"--max-wals", "7", "-name=a"})
	require.NoError(t, err)
	assert.Equal(t, []string{"max-wals"}, unmodeled)
}
