package scenario

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/golden"
	"ksim/internal/scenario/source"
)

// All errors in a file are reported at once, each with its position. The golden files hold the messages that a user
// sees.
func TestAllErrorsAreReportedWithPositions(t *testing.T) {
	files, err := filepath.Glob("testdata/wrong/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		_, err = Parse(Source{Name: filepath.Base(file), Data: data,
			ReadFile: func(string) ([]byte, error) { return nil, errors.New("no such file") }})
		var problems *source.Problems
		require.ErrorAs(t, err, &problems, file)
		golden.Assert(t, strings.TrimSuffix(file, ".yaml")+".txt", problems.Error()+"\n")
	}
}

// Valid but probably unintended input causes one warning that lists all its positions. This covers kinds that are only
// stored, fields that are ignored or that the release drops, workloads that nothing creates, and expectations that
// cannot fail.
func TestIneffectiveSettingsWarnOnceWithAllPositions(t *testing.T) {
	for _, name := range []string{"manifests", "expectations"} {
		data, err := os.ReadFile("testdata/noted/" + name + ".yaml")
		require.NoError(t, err)
		s, err := Parse(Source{Name: name + ".yaml", Data: data, ReadFile: func(path string) ([]byte, error) {
			return os.ReadFile(filepath.Join("testdata/noted", path))
		}})
		require.NoError(t, err)
		var got strings.Builder
		for _, w := range s.Warnings {
			got.WriteString(w.String() + "\n")
		}
		golden.Assert(t, "testdata/noted/"+name+".txt", got.String())
	}
}

func TestPodsOfWarnsIfTwoWorkloadsHaveTheName(t *testing.T) {
	text := "ksim: 1\nname: twins\nexpect: [{name: up, finally: 'podsOf(\"web\").size() == 1'}]\nmanifests:\n"
	for _, kind := range []string{"Deployment", "StatefulSet"} {
		text += `  - "{apiVersion: apps/v1, kind: ` + kind + `, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}}}"` + "\n"
	}
	s, err := Parse(Source{Name: "twins.yaml", Data: []byte(text)})
	require.NoError(t, err)
	require.Len(t, s.Warnings, 1)
	require.Equal(t, `podsOf("web"): several workloads have that name (Deployment, StatefulSet), and their pods are counted together`,
		s.Warnings[0].Message)
}

func TestOversizedFileIsRejected(t *testing.T) {
	_, err := Parse(Source{Name: "big.yaml", Data: make([]byte, 10<<20)})
	require.EqualError(t, err, "big.yaml:1:1: the document has 10485760 bytes; at most 1048576 are allowed")
}

func TestParametersAreSubstitutedAndOverridable(t *testing.T) {
	text := `ksim: 1
name: p
params: {outage: 10m, workers: 2, who: worker-1}
duration: ${outage}
cluster: {workers: "${workers}"}
steps:
  - {name: "crash ${who}", at: 1m, run: "X=1; fault crash ${who}; echo ${X}"}
expect:
  - {name: e, never: 'pods.on("${who}").size() > ${workers}', between: [1m, "${outage}"]}
`
	s, err := Parse(Source{Name: "p.yaml", Data: []byte(text)}, Param{"outage", "5m"}, Param{"workers", "3"})
	require.NoError(t, err)
	require.Equal(t, "5m0s", s.Duration.String())
	require.Len(t, s.Spec.Workers(), 3)
	require.Equal(t, "crash worker-1", s.Steps[0].Name)
	require.Equal(t, "X=1; fault crash worker-1; echo ${X}", s.Steps[0].Run)
	require.Equal(t, Condition(`pods.on("worker-1").size() > 3`), s.Expect[0].Never)
	_, err = Parse(Source{Name: "p.yaml", Data: []byte(text)}, Param{"outge", "5m"})
	require.ErrorContains(
		t,
		err,
		`scenario p.yaml has no parameter "outge" (did you mean "outage"?); it has: outage, workers, who`,
	)
	_, err = Parse(Source{Name: "p.yaml", Data: []byte(text)}, Param{"who", "worker-9"})
	require.ErrorContains(t, err, `p.yaml:7:`)
}

// An override that is not a parameter may name a cluster field, whether the cluster section is missing, inline, or
// supplied by a parameter.
func TestFieldsOfTheClusterCanBeSet(t *testing.T) {
	for _, cluster := range []string{"", "cluster: {workers: 2}\n", "params: {c: {workers: 2}}\ncluster: ${c}\n"} {
		s, err := Parse(Source{Name: "f.yaml", Data: []byte("ksim: 1\nname: f\n" + cluster)}, Param{"kubernetes", "v1.30"},
			Param{"zones", "[a, b]"}, Param{"flags.kubelet.node-status-update-frequency", "5s"})
		require.NoError(t, err, cluster)
		require.Equal(t, "v1.30", s.Spec.KubernetesVersion)
		require.Equal(t, []string{"a", "b"}, s.Spec.Zones)
		require.Equal(t, "5s", s.Spec.Flags["kubelet"][0].Value)
		require.Len(t, s.Spec.Workers(), 2)
	}
}

func TestClusterDefaultsMatchDocumentation(t *testing.T) {
	s, err := Parse(
		Source{Name: "d.yaml", Data: []byte("ksim: 1\nname: d\ncluster: {topology: stacked, zones: [a, b]}\n")},
	)
	require.NoError(t, err)
	require.Equal(t, "v1.36", s.Spec.KubernetesVersion)
	require.Len(t, s.Spec.ControlPlanes(), 3)
	require.Equal(t, "/healthz", s.Spec.LoadBalancer.HealthCheck)
	require.Equal(t, "lb-1", s.Spec.APIHost())
	var names []string
	for _, m := range s.Spec.Machines() {
		names = append(names, m.Name+" "+m.Zone)
	}
	require.Equal(t, []string{"cp-1 a", "cp-2 b", "cp-3 a", "worker-1 a", "worker-2 b", "lb-1 ", "admin "}, names)
	s, err = Parse(Source{Name: "d.yaml", Data: []byte("ksim: 1\nname: d\n")})
	require.NoError(t, err)
	require.Nil(t, s.Spec.LoadBalancer)
	require.Equal(t, "cp-1", s.Spec.APIHost())
}

// FuzzParse checks that no input makes the parser panic and that every error has a position.
func FuzzParse(f *testing.F) {
	for _, pattern := range []string{"../../scenarios/*/*.yaml", "testdata/wrong/*.yaml"} {
		files, err := filepath.Glob(pattern)
		require.NoError(f, err)
		for _, file := range files {
			data, err := os.ReadFile(file)
			require.NoError(f, err)
			f.Add(data)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		_, err := Parse(Source{Name: "f.yaml", Data: data})
		if err == nil {
			return
		}
		var problems *source.Problems
		require.ErrorAs(t, err, &problems)
		for _, p := range problems.List() {
			require.Positive(t, p.Line)
			require.Positive(t, p.Column)
			require.NotEmpty(t, p.Message)
		}
	})
}
