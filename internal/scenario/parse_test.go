package scenario

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBuiltinScenariosAreValid(t *testing.T) {
	for _, name := range Builtins() {
		from, err := Builtin(name)
		require.NoError(t, err)
		s, err := Parse(from)
		require.NoError(t, err)
		require.Equal(t, name, s.Name)
	}
}

func TestStepMayCallAFunctionOfAnEarlierStep(t *testing.T) {
	const text = "ksim: 1\nname: a\nsteps:\n" +
		"  - {at: 1m, run: 'upgrade() { kubectl drain $1; }'}\n" +
		"  - {after: 1s, run: %s worker-1}\n"
	_, err := Parse(Source{Name: "a.yaml", Data: fmt.Appendf(nil, text, "upgrade")})
	require.NoError(t, err)
	_, err = Parse(Source{Name: "a.yaml", Data: fmt.Appendf(nil, text, "upgrad")})
	require.ErrorContains(t, err, `unknown command "upgrad"`)
}

// The checks that Parse skips for a prevalidated file must neither find errors nor change the parsed scenario.
func TestPrevalidatedBuiltinsParseIdentically(t *testing.T) {
	for _, name := range Builtins() {
		from, err := Builtin(name)
		require.NoError(t, err)
		checked, err := Parse(from)
		require.NoError(t, err)
		from.Prevalidated = true
		vetted, err := Parse(from)
		require.NoError(t, err)
		vetted.sourceFile.Prevalidated = false
		require.Equal(t, checked, vetted, name)
	}
}

func TestEveryDocumentOfAManifestWithCRLFIsChecked(t *testing.T) {
	const configMap = "apiVersion: v1\r\nkind: ConfigMap\r\nmetadata: {name: %s}\r\n%s: {key: value}\r\n"
	parseWithSecondField := func(field string) error {
		manifest := fmt.Sprintf(configMap+"---\r\n"+configMap, "first", "data", "second", field)
		_, err := Parse(Source{Name: "a.yaml", Data: fmt.Appendf(nil, "ksim: 1\nname: a\nmanifests: [%q]\n", manifest)})
		return err
	}
	require.NoError(t, parseWithSecondField("data"))
	require.ErrorContains(t, parseWithSecondField("datta"), `unknown field "datta"`)
}

func TestEmptySourcesOfObjectsGiveAWarning(t *testing.T) {
	for section, want := range map[string]string{
		`cluster: {from: ""}`:         "from: the value is empty",
		`cluster: {nodes: ""}`:        "nodes: the value is empty",
		`manifests: [""]`:             "manifests: the entry is empty",
		`manifests: ["---\n# later"]`: "manifests: the entry has no objects",
		`manifests: [empty.yaml]`:     "manifests: empty.yaml has no objects",
	} {
		s, err := Parse(Source{Name: "a.yaml", Data: []byte("ksim: 1\nname: a\n" + section),
			ReadFile: func(string) ([]byte, error) { return nil, nil }})
		require.NoError(t, err, section)
		require.Len(t, s.Warnings, 1, section)
		require.Contains(t, s.Warnings[0].Message, want)
	}
}
