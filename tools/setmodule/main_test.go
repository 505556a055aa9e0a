package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlyTheModulePathIsReplaced(t *testing.T) {
	// MODULE is a placeholder for the module path. Every literal "demo" has another meaning and must remain unchanged.
	files := []struct{ name, text string }{
		{"go.mod", "module MODULE\n"},
		{"tools/x/go.mod", "module MODULE/tools/x\n\nrequire (\n\tMODULE v0.0.0\n)\n\nreplace MODULE => ../demo\n"},
		{"cmd/demo/main.go", `package main

import (
	"MODULE"
	_ "MODULE/tools/x"
)

const module = "MODULE"

const packages = "MODULE/cmd/... MODULE/tools/x"

func name() string {
	return "demo"
}
`},
		{"build.sh", "go build -ldflags '-X MODULE/cmd/demo.version=1' -o /run/demo/cmd ./cmd/demo\n"},
		{"README.md", "demo v1.0 is out.\n\nimport \"MODULE\"\n\nrequire MODULE v0.0.0\n"},
	}
	root := t.TempDir()
	for _, file := range files {
		path := filepath.Join(root, file.name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(file.text, "MODULE", "demo")), 0o644))
	}

	for _, modulePath := range []string{"example.com/you/demo", "example.com/you/demo/v2", "demo"} {
		changed, err := setModule(root, modulePath)
		require.NoError(t, err)
		assert.Equal(t, len(files), changed)
		for _, file := range files {
			got, err := os.ReadFile(filepath.Join(root, file.name))
			require.NoError(t, err)
			assert.Equal(t, strings.ReplaceAll(file.text, "MODULE", modulePath), string(got), file.name)
		}
	}
}
