package conformance

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/knowndiff"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
)

var (
	update   = flag.Bool("update", false, "rewrite the lists of known differences")
	otherSet = flag.String("set", "", "a folder with other cases and recordings, to be compared instead of those in testdata")
)

const listHeader = `# The cases in which ksim differs from a real API server: line of cases.jsonl.gz, kind, request, field and kind of difference.
# This list may only shrink. go test ./test/conformance -v shows the differences, and -update rewrites the list.
`

// obsoleteVolumeType matches the in-tree volume plugins that are deprecated or were removed.
var obsoleteVolumeType = regexp.MustCompile(`\b(awsElasticBlockStore|azureDisk|azureFile|cephfs|cinder|flexVolume|flocker|` +
	`gcePersistentDisk|gitRepo|glusterfs|photonPersistentDisk|portworxVolume|quobyte|rbd|scaleIO|storageos|vsphereVolume)\b`)

// agreement counts the cases in which ksim responds as the real server does.
type agreement struct{ same, total int }

func (a agreement) String() string {
	return fmt.Sprintf("%.1f%% of %d", 100*float64(a.same)/float64(a.total), a.total)
}

func TestAPIServerRespondsAsRecorded(t *testing.T) {
	const first, second, other = "testdata/first", "testdata/second", "testdata/other"
	sets := thorough.BySuite([]string{first}, []string{first, other}, []string{first, second, other})
	if *otherSet != "" {
		sets = []string{*otherSet}
	}
	for _, set := range sets {
		recordings, err := filepath.Glob(filepath.Join(set, "v1.*.jsonl.gz"))
		require.NoError(t, err)
		require.NotEmpty(t, recordings, "%s has no recordings", set)
		for _, recording := range recordings {
			version := strings.TrimSuffix(filepath.Base(recording), ".jsonl.gz")
			t.Run(filepath.Base(set)+"/"+version, func(t *testing.T) {
				t.Parallel()
				checkRecording(t, set, version)
			})
		}
	}
}

func checkRecording(t *testing.T, set, version string) {
	differences, current, obsolete := compareWithRecording(t, set, version)
	row := fmt.Sprintf("| %s | %s | %s | %s |", version, filepath.Base(set), current, obsolete)
	t.Log(row)
	if *otherSet != "" {
		return
	}
	list := filepath.Join(set, version+".differences.txt")
	if *update {
		require.NoError(t, os.WriteFile(list, []byte(listHeader+strings.Join(differences, "\n")+"\n"), 0o644))
	}
	knowndiff.Check(t, list, differences)
	page, err := os.ReadFile("../../docs/accuracy.md")
	require.NoError(t, err)
	assert.True(t, strings.Contains(string(page), row), "docs/accuracy.md lacks the row %s", row)
}

// compareWithRecording replays a set of cases. It counts those with obsolete volume types separately.
func compareWithRecording(t *testing.T, set, version string) (differences []string, current, obsolete agreement) {
	cases, err := ReadLines[Case](filepath.Join(set, "cases.jsonl.gz"))
	require.NoError(t, err)
	recorded, err := ReadLines[[]Response](filepath.Join(set, version+".jsonl.gz"))
	require.NoError(t, err)
	require.Len(t, recorded, len(cases))
	simulated, err := startAPIServer(t, version).Replay(cases)
	require.NoError(t, err)

	for i, c := range cases {
		if len(recorded[i]) == 0 {
			continue
		}
		count := &current
		if obsoleteVolumeType.MatchString(c.Field + " " + string(c.Value)) {
			count = &obsolete
		}
		count.total++
		kind, detail := FirstDifference(recorded[i], simulated[i])
		if kind == "" {
			count.same++
			continue
		}
		entry := fmt.Sprintf("%d %s %s %s: %s", i+1, c.Kind, c.Family, c.Field, kind)
		differences = append(differences, entry)
		t.Logf("%s\n\tvalue: %.200s\n\t%.600s", entry, c.Value, detail)
	}
	return differences, current, obsolete
}
