// Package gziptest compares compressed files in tests.
//
// Start reading at SameContent.
package gziptest

import (
	"bytes"
	"compress/gzip"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

// SameContent reports whether two gzip files hold the same data. Their bytes may differ, because releases of Go compress differently.
// It fails the test if either is not a valid gzip file.
func SameContent(t testing.TB, a, b []byte) bool {
	t.Helper()
	return bytes.Equal(decompress(t, a), decompress(t, b))
}

func decompress(t testing.TB, compressed []byte) []byte {
	t.Helper()
	reader, err := gzip.NewReader(bytes.NewReader(compressed))
	require.NoError(t, err)
	data, err := io.ReadAll(reader)
	require.NoError(t, err)
	return data
}
