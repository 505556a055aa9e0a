package scenario

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// parseSections parses a scenario with the given top-level sections, which begin on line 3.
func parseSections(sections string) (*Scenario, error) {
	return Parse(Source{Name: "x.yaml", Data: []byte("ksim: 1\nname: x\n" + sections)})
}

// warningsOfSections returns the warnings about a valid scenario with the given top-level sections, one per line.
func warningsOfSections(t *testing.T, sections string) string {
	t.Helper()
	s, err := parseSections(sections)
	require.NoError(t, err, sections)
	text := ""
	for _, warning := range s.Warnings {
		text += warning.String() + "\n"
	}
	return text
}

func TestZonesThatDifferOnlyInCaseAreRefused(t *testing.T) {
	for _, cluster := range []string{
		"{zones: [a, A]}",
		"{zones: [a, b], controlPlanes: [{name: m1}, {name: m2}, {name: m3, zone: A}]}",
		"{controlPlanes: [{name: m1, zone: a}], workers: [{name: w1, zone: A}]}",
		"{machines: [{name: m1, zone: a, roles: [control-plane, etcd]}, {name: w1, zone: A, roles: [worker]}]}",
		"{zones: [a, b], controlPlanes: 3, loadBalancer: {zones: [A]}}",
	} {
		_, err := parseSections("cluster: " + cluster)
		assert.ErrorContains(t, err, `zone "A" differs from zone "a" only in case`, cluster)
	}
	assert.Empty(t, warningsOfSections(t, "cluster: {zones: [a, b], controlPlanes: [{name: m1}, {name: m2}, {name: m3, zone: witness}]}"))
}

func TestMistypedParameterInAScriptGivesAWarning(t *testing.T) {
	warningsOfScript := func(script string) string {
		return warningsOfSections(t, "params: {node: worker-1}\nsteps:\n  - {at: 1s, run: 'echo ${node}'}\n  - at: 2s\n    run: "+script+"\n")
	}
	assert.Equal(t, "x.yaml:7:21: ${ndoe} is not replaced: there is no such parameter (did you mean \"node\"?)\n",
		warningsOfScript("fault heal ${ndoe} ${ndoe}"))
	assert.Contains(t, warningsOfScript("echo ${NODE}"), "${NODE} is not replaced")
	for _, script := range []string{"echo ${HOME}", "echo ${unrelated}", "echo ${nod:-}", "nodes=2; echo ${nodes}",
		"for nod in a b; do echo ${nod}; done", "echo a b | while read -r x nod; do echo ${nod}; done"} {
		assert.Empty(t, warningsOfScript(script), script)
	}
}

func TestParameterThatRefersToALaterOneGivesAWarning(t *testing.T) {
	assert.Equal(t, "x.yaml:3:18: ${second} is not replaced: a parameter can refer only to those above it\n",
		warningsOfSections(t, "params: {first: '${second}', second: worker-1}\nsteps: [{at: 1s, run: 'echo ${first} ${second}'}]"))
}

func TestAnnotationWithAMistypedPrefixGivesAWarning(t *testing.T) {
	warningsOfAnnotation := func(key string) string {
		return warningsOfSections(t, "manifests:\n  - |\n    {apiVersion: v1, kind: Pod, metadata: {name: p, annotations: {"+key+
			": pulls=fail}}, spec: {containers: [{name: web, image: nginx}]}}")
	}
	for _, key := range []string{"containers.ksim.dev/web", "container.ksim.io/web", "ksim.dev/web"} {
		assert.Contains(t, warningsOfAnnotation(key), key+` has no effect (did you mean "container.ksim.dev/web"?)`)
	}
	assert.Contains(t, warningsOfAnnotation("ksim.io/quorum"), "ksim.io/quorum has no effect")
	for _, key := range []string{"container.ksim.dev/web", "ksim.dev/needs", "maksim.example.org/web"} {
		assert.Empty(t, warningsOfAnnotation(key), key)
	}
}
