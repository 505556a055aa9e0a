// Package golden compares the output of a test with a file that holds the expected output. Importing it adds the flag -update
// to the test binary, which rewrites those files.
//
// Start reading at Assert.
package golden

import (
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite the golden files; read the differences before you commit them")

// Assert fails the test unless the file at path contains exactly got. With -update, it writes got to the file instead.
func Assert(t testing.TB, path, got string) {
	t.Helper()
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
		return
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, string(want), got, "%s differs; if that is intended, run the test with -update", path)
}
