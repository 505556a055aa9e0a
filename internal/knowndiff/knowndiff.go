// Package knowndiff lets tests compare simulated output with recordings of the real programs, given a list of the
// commands whose output is known to differ.
//
// A list is stricter than a count of matches: a new difference cannot hide behind a new match.
package knowndiff

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// Read returns the entries of a list of known differences: its lines, except for empty lines and comments that start
// with "#". It fails the test if the file cannot be read.
func Read(t testing.TB, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var entries []string
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			entries = append(entries, line)
		}
	}
	return entries
}

// Check fails the test for each observed difference that is not in the list at path, and for each listed difference that
// was not observed. The list is meant to shrink, so there is no flag that rewrites it.
func Check(t testing.TB, path string, observed []string) {
	t.Helper()
	known := Read(t, path)
	for _, entry := range observed {
		if !slices.Contains(known, entry) {
			t.Errorf("new difference from the recording (-recorded all shows it): %s", entry)
		}
	}
	for _, entry := range known {
		if !slices.Contains(observed, entry) {
			t.Errorf("no longer differs from the recording; remove it from %s: %s", path, entry)
		}
	}
}
