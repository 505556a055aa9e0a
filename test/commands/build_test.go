package commands

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const commandPackage = "../../cmd/ksim"

// buildCommand builds ksim into a temporary folder, and returns the folder.
func buildCommand(t *testing.T) string {
	dependOnSources(t)
	dir := t.TempDir()
	// Linking is faster without debug information. Without version control information, the output is the same in every checkout.
	output, err := exec.Command("go", "build", "-ldflags=-s -w", "-buildvcs=false", "-o", dir, commandPackage).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return dir
}

// dependOnSources makes go test discard its cached result of this package when the command changes. go test does not see which files
// "go build" reads, but it records the name, size and modification time of everything in each folder that the test itself opens.
func dependOnSources(t *testing.T) {
	const format = `{{if and .Module .Module.Main}}{{println .Module.GoMod}}` +
		`{{range .GoFiles}}{{$.Dir}}/{{println .}}{{end}}` +
		`{{range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}{{end}}`
	list := exec.Command("go", "list", "-deps", "-f", format, commandPackage)
	list.Stderr = os.Stderr
	sources, err := list.Output()
	require.NoError(t, err)
	folders := map[string]bool{}
	for source := range strings.Lines(string(sources)) {
		if source = strings.TrimSpace(source); source != "" {
			folders[filepath.Dir(source)] = true
		}
	}
	require.NotEmpty(t, folders)
	for folder := range folders {
		_, err := os.ReadDir(folder)
		require.NoError(t, err)
	}
}
