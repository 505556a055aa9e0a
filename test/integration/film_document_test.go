package integration_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/film"
	"ksim/internal/report/pages"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

func TestFilmSaysWhatRunsAndWhatTheAPIReports(t *testing.T) {
	from, err := scenario.Builtin("etcd-restore")
	require.NoError(t, err)
	s, err := scenario.Parse(from)
	require.NoError(t, err)
	run, err := story.Simulate(s, s.DefaultSeed(), runner.Options{RecordAnimation: true, OmitEvents: true})
	require.NoError(t, err)
	text, err := json.Marshal(pages.NewFilmDocument(run))
	require.NoError(t, err)

	var keys map[string]json.RawMessage
	require.NoError(t, json.Unmarshal(text, &keys))
	for _, key := range []string{"length", "acts", "machines", "leaders", "waits", "probes", "story", "connections", "messages", "timers"} {
		assert.Contains(t, keys, key)
	}
	var pods []struct {
		Name, Workload string
		Is             [][]any
		Runs           film.Series[film.PodRuntimeState]
		API            film.Series[film.PodAPIState]
	}
	require.NoError(t, json.Unmarshal(keys["pods"], &pods))
	const afterRestore = 4*60 + 5
	seen := map[string]bool{}
	for _, p := range pods {
		runs, listed := p.Runs.At(afterRestore).Containers > 0, p.API.At(afterRestore).Status != ""
		assert.NotEmpty(t, p.Is, p.Name)
		switch {
		case p.Workload == "blog":
			assert.True(t, runs && !listed, p.Name)
		case p.Workload == "shop":
			assert.True(t, !runs && listed, p.Name)
		case strings.HasPrefix(p.Name, "etcd-"):
			assert.True(t, runs, p.Name)
		}
		seen[p.Workload] = true
	}
	assert.True(t, seen["blog"] && seen["shop"] && seen["cp-1"], "%v", seen)
}

func TestFilmLabelsPodsWithOneName(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "twins.yaml", Data: []byte(`ksim: 1
name: twins
duration: 10s
manifests:
  - "{apiVersion: v1, kind: Namespace, metadata: {name: test}}"
  - "{apiVersion: v1, kind: Pod, metadata: {name: db}, spec: {containers: [{name: c, image: nginx}]}}"
  - "{apiVersion: v1, kind: Pod, metadata: {name: db, namespace: test}, spec: {containers: [{name: c, image: nginx}]}}"
`)})
	require.NoError(t, err)
	run, err := story.Simulate(s, s.DefaultSeed(), runner.Options{RecordAnimation: true, OmitEvents: true})
	require.NoError(t, err)
	colors := map[int]string{}
	for _, p := range pages.NewFilmDocument(run).Pods {
		if p.Name == "db" {
			assert.Equal(t, p.Namespace+"/db", p.Label)
			assert.Equal(t, p.Namespace+"/db", p.WorkloadLabel)
			colors[p.ColorIndex] = p.Label
		}
	}
	assert.Len(t, colors, 2)
}
