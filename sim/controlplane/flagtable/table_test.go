package flagtable

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/api"
)

func TestTableAgreesWithVersionedFlags(t *testing.T) {
	for _, want := range api.VersionedFlags() {
		if strings.HasPrefix(want.Component, "kubectl") {
			continue
		}
		got, ok := Lookup(want.Component, want.Name)
		require.True(t, ok, want)
		assert.Equal(t, [2]int{want.FirstMinor, want.LastMinor}, [2]int{got.FirstMinor, got.LastMinor}, want)
	}
}

// A flag that is set to its default must not look changed.
func TestDefaultsAreInCanonicalForm(t *testing.T) {
	for key, f := range flags { // any order: each flag is checked independently
		value, err := f.Parse(f.Default)
		assert.NoError(t, err, key)
		assert.Equal(t, f.Default, value, key)
	}
}

func TestGatesAreValidatedByRelease(t *testing.T) {
	for _, tt := range []struct {
		list    string
		minor   int
		changed []string
		err     string
	}{
		{"APIResponseCompression=true,kube:APIServerIdentity=false", 36, []string{"APIServerIdentity"}, ""},
		{"APIServerTracing=false", 33, []string{"APIServerTracing"}, ""},
		{"APIServerTracing=false", 34, nil, "cannot set feature gate APIServerTracing to false, feature is locked to true"},
		{"APIServerTracing=true", 37, nil, "unrecognized feature gate: APIServerTracing"},
		{"Nonsense=true", 20, []string{"Nonsense"}, ""},
	} {
		changed, err := ChangedGates(tt.list, tt.minor)
		assert.Equal(t, tt.changed, changed, tt.list)
		if tt.err == "" {
			assert.NoError(t, err)
		} else {
			assert.EqualError(t, err, tt.err)
		}
	}
}
