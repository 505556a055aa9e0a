package conformance

import (
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/knowndiff"
)

var update = flag.Bool("update", false, "rewrite the lists of known differences")

const listHeader = `# The cases in which ksim differs from a real API server: line of api.cases.jsonl.gz, kind, request, field and kind of difference.
# This list may only shrink. go test ./test/conformance -v shows the differences, and -update rewrites the list.
`

// obsoleteVolumeType matches the in-tree volume plugins that are deprecated or were removed.
var obsoleteVolumeType = regexp.MustCompile(`\b(awsElasticBlockStore|azureDisk|azureFile|cephfs|cinder|flexVolume|flocker|` +
	`gcePersistentDisk|gitRepo|glusterfs|photonPersistentDisk|portworxVolume|quobyte|rbd|scaleIO|storageos|vsphereVolume)\b`)

// testCase is a sequence of requests. Field and Value describe how its object differs from the valid one.
type testCase struct {
	Kind     string
	Family   string `json:"fam"` // such as create, patch:merge or subresource:status
	Field    string
	Value    json.RawMessage
	Requests []request `json:"rs"`
}

// agreement counts the cases in which ksim responds as the real server does.
type agreement struct{ same, total int }

func (a agreement) String() string {
	return fmt.Sprintf("%.1f%% of %d", 100*float64(a.same)/float64(a.total), a.total)
}

func TestAPIServerRespondsAsRecorded(t *testing.T) {
	cases := readLines[testCase](t, "testdata/api.cases.jsonl.gz")
	for _, version := range []string{"v1.34.3", "v1.25.3"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			recorded := readLines[[]response](t, "testdata/api."+version+".jsonl.gz")
			require.Len(t, recorded, len(cases))
			simulated := startAPIServer(t, version).replay(cases)

			var differences []string
			var current, obsolete agreement
			for i, c := range cases {
				if len(recorded[i]) == 0 {
					continue
				}
				count := &current
				if obsoleteVolumeType.MatchString(c.Field + " " + string(c.Value)) {
					count = &obsolete
				}
				count.total++
				kind, detail := firstDifference(recorded[i], simulated[i])
				if kind == "" {
					count.same++
					continue
				}
				entry := fmt.Sprintf("%d %s %s %s: %s", i+1, c.Kind, c.Family, c.Field, kind)
				differences = append(differences, entry)
				t.Logf("%s\n\tvalue: %.200s\n\t%.600s", entry, c.Value, detail)
			}

			list := "testdata/differences." + version + ".txt"
			if *update {
				require.NoError(t, os.WriteFile(list, []byte(listHeader+strings.Join(differences, "\n")+"\n"), 0o644))
			}
			knowndiff.Check(t, list, differences)

			page, err := os.ReadFile("../../docs/accuracy.md")
			require.NoError(t, err)
			row := fmt.Sprintf("| %s | %s | %s |", version, current, obsolete)
			assert.True(t, strings.Contains(string(page), row), "docs/accuracy.md lacks the row %s", row)
		})
	}
}

// readLines decodes a compressed file that has one JSON value per line.
func readLines[T any](t *testing.T, path string) []T {
	t.Helper()
	file, err := os.Open(path)
	require.NoError(t, err)
	defer file.Close()
	text, err := gzip.NewReader(file)
	require.NoError(t, err)
	var values []T
	for decoder := json.NewDecoder(text); decoder.More(); {
		var value T
		require.NoError(t, decoder.Decode(&value))
		values = append(values, value)
	}
	return values
}
