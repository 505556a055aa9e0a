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

func TestZonesThatDifferOnlyInCaseOrPunctuationAreRefused(t *testing.T) {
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
	_, err := parseSections("cluster: {zones: [eu-1a, eu-1b], controlPlanes: 3, loadBalancer: {zones: [eu1a]}}")
	assert.ErrorContains(t, err, `zone "eu1a" differs from zone "eu-1a"`)
	assert.Empty(t, warningsOfSections(t, "cluster: {zones: [dc1-11, dc11-1]}"))
	assert.Empty(t, warningsOfSections(t, "cluster: {zones: [a, b], controlPlanes: [{name: m1}, {name: m2}, {name: m3, zone: witness}]}"))
}

func TestMistypedParameterInAScriptGivesAWarning(t *testing.T) {
	warningsOfScript := func(script string) string {
		return warningsOfSections(t, "params: {node: worker-1}\nsteps:\n  - {at: 1s, run: 'echo ${node}'}\n  - at: 2s\n    run: "+script+"\n")
	}
	assert.Equal(t, "x.yaml:7:21: ${ndoe} is not replaced: there is no such parameter (did you mean \"node\"?)\n",
		warningsOfScript("fault heal ${ndoe} ${ndoe}"))
	for _, script := range []string{"echo ${Node}", "echo ${NODE}", "echo Wait for all nodes; fault heal ${nodes}", "echo ${nodes} # for nodes"} {
		assert.Contains(t, warningsOfScript(script), "is not replaced", script)
	}
	for _, script := range []string{"echo ${NODES}", "read NODE; echo ${NODE}", "echo ${pod}", "echo ${nod:-}",
		"nodes=2; echo ${nodes}", "echo ${code:=0} ${code}",
		"sh -c 'for nodes in a b; do echo ${nodes}; done'", "printf -v code 1; echo ${code}", "read -r -d '' mode; echo ${mode}",
		"for nod in a b; do echo ${nod}; done", "echo a b | while read -r x nod; do echo ${nod}; done"} {
		assert.Empty(t, warningsOfScript(script), script)
	}
	assert.Empty(t, warningsOfSections(t, "params: {user: ann}\nsteps: [{at: 1s, run: 'echo ${user} ${USER}'}]"))
}

func TestParameterThatRefersToALaterOneGivesAWarning(t *testing.T) {
	assert.Equal(t, "x.yaml:3:18: ${second} is not replaced: a parameter can refer only to earlier ones, and vary counts as later than params\n",
		warningsOfSections(t, "params: {first: '${second}', second: worker-1}\nsteps: [{at: 1s, run: 'echo ${first} ${second}'}]"))
}

func TestAnnotationWithAMistypedPrefixGivesAWarning(t *testing.T) {
	warningsOfAnnotation := func(key string) string {
		return warningsOfSections(t, "manifests:\n  - |\n    {apiVersion: v1, kind: Pod, metadata: {name: p, annotations: {"+key+
			": pulls=fail}}, spec: {containers: [{name: web, image: nginx}, {name: needs, image: redis}]}}")
	}
	for _, key := range []string{"containers.ksim.dev/web", "container.ksim.io/web", "ksim.dev/web"} {
		assert.Contains(t, warningsOfAnnotation(key), key+` has no effect (did you mean "container.ksim.dev/web"?)`)
	}
	assert.Contains(t, warningsOfAnnotation("ksim.io/quorum"), "ksim.io/quorum has no effect")
	for _, key := range []string{"container.ksim.dev/web", "ksim.dev/needs", "maksim.example.org/web"} {
		assert.Empty(t, warningsOfAnnotation(key), key)
	}
}

func TestSettingsThatAreEasyToMisreadGiveAWarning(t *testing.T) {
	const drill = "task: Wait.\nsteps: [{at: 1m, run: 'true'}]\ngrade: [{name: g, points: 1, always: 'traffic.w.failed == 0'}]\n"
	const zoneLabel = "labels: {topology.kubernetes.io/zone: b}"
	const pod = "manifests: ['{apiVersion: v1, kind: Pod, metadata: {name: p, labels: {ksim.dev/quorum: none}}, " +
		"spec: {containers: [{name: c, image: nginx}]}}']"
	for sections, want := range map[string]string{ // any order: each test case is independent
		"cluster: {zones: [a, b], workers: [{name: w, " + zoneLabel + "}]}":                                      "a failure of zone b spares w",
		"cluster: {workers: [{name: w, zone: b, " + zoneLabel + "}]}":                                            "",
		"cluster: {zones: [a, b], controlPlanes: [{name: m, zone: b}], workers: [{name: m, " + zoneLabel + "}]}": "",
		"cluster: {workers: [{name: w, memory: 32}]}":                                                            "memory: 32 is less than 1Mi",
		"cluster: {workers: [{name: w, memory: 32Mi}]}":                                                          "",
		drill + "traffic: [{name: w, api: write, begins: 10m}]":                                                  "graded on a probe that has sent nothing",
		drill + "traffic: [{name: w, api: write, begins: 1m}]":                                                   "",
		"expect: [{name: e, never: 'deployments.exists(d, d.status.readyReplicas == 0)'}]":                       "x.yaml:3:58: readyReplicas is absent",
		pod: "the label ksim.dev/quorum has no effect",
	} {
		if got := warningsOfSections(t, sections); want == "" {
			assert.Empty(t, got, sections)
		} else {
			assert.Contains(t, got, want, sections)
		}
	}
}

func TestSealedDrillGivesNoWarnings(t *testing.T) {
	const text = "ksim: 1\nname: x\nsteps: [{when: 'etcd.leader != \"cp1\"', run: 'true'}]"
	for _, isSealed := range []bool{false, true} {
		s, err := Parse(Source{Name: "x.yaml", Data: []byte(text), HiddenFromLearner: isSealed})
		require.NoError(t, err)
		assert.Equal(t, isSealed, len(s.Warnings) == 0)
	}
}

func TestTildeInAFileNameIsTheHomeDirectory(t *testing.T) {
	assert.Equal(t, "/root/x.txt", FilePath("~/x.txt"))
}

func TestTopologyThatChangesTheDefaultWorkersSaysSo(t *testing.T) {
	remarksOf := func(sections string) []string {
		s, err := Parse(Source{Name: "x.yaml", Data: []byte("ksim: 1\nname: x\n" + sections)}, Param{"topology", "stacked-3"})
		require.NoError(t, err)
		return s.Remarks
	}
	assert.Equal(t, []string{"The file does not set workers, so the cluster has the topology's 3 instead of 2."}, remarksOf(""))
	assert.Empty(t, remarksOf("cluster: {workers: 2}"))
}

func TestConditionAboutATimeAfterTheEndGivesAWarning(t *testing.T) {
	warningsOfTest := func(test string) string {
		return warningsOfSections(t, "duration: 2m10s\nexpect: [{name: e, never: '"+test+" && !etcd.quorum'}]")
	}
	assert.Contains(t, warningsOfTest(`t > duration("1h")`), "the condition compares t with 1h, which is after the end (2m10s)")
	assert.Contains(t, warningsOfTest(`t.getMinutes() >= 3`), "compares t with 3m")
	assert.Empty(t, warningsOfTest(`t.getMinutes() >= 2`))
	assert.Empty(t, warningsOfTest(`t < duration("2m10s")`))
}

func TestTimeWithAColonHasOnlyNumbers(t *testing.T) {
	at, ok := ParseScenarioTime("1:06:50.5")
	assert.True(t, ok)
	assert.Equal(t, "1h6m50.5s", at.String())
	for _, text := range []string{"1m:30", "1:30m", "-1:00", "307445735:00"} {
		_, ok := ParseScenarioTime(text)
		assert.False(t, ok, text)
	}
}
