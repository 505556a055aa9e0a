package dump

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// caveatsAboutPod reads a ReplicaSet with one pod, and returns what is not modeled about the two. template and pod are further fields of
// their specs, and podLabels are further labels of the pod; each must end with a comma unless it is empty.
func caveatsAboutPod(t *testing.T, template, pod, podLabels string, more ...string) string {
	t.Helper()
	objects := fmt.Sprintf(`{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web, namespace: shop, uid: web}, spec: {
  selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {%s containers: [{name: c, image: nginx,
  ports: [{containerPort: 80}]}]}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: web-1, namespace: shop, labels: {%s app: web},
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]},
  spec: {%s nodeName: a, containers: [{name: c, image: nginx, ports: [{containerPort: 80}]}]},
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}`, template, podLabels, pod)
	d := mustRead(t, append(more, nodeReportingAt("a", "14:00"), objects)...)
	var caveats []string
	for _, caveat := range d.NotModelled {
		if strings.Contains(caveat, "their template") {
			caveats = append(caveats, caveat)
		}
	}
	return strings.Join(caveats, "\n")
}

func TestSettingsThatReplacementsWouldLackGiveACaveat(t *testing.T) {
	const (
		term     = `{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}`
		apart    = `podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: ` + term + `}]}`
		together = `podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [` + term + `]}`
		inPool   = `nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [
  {key: pool, operator: Exists}]}]}}`
		spread = `topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: %s}],`
	)
	for _, c := range []struct{ what, template, pod string }{
		{"a node affinity", `affinity: {` + apart + `},`, `affinity: {` + apart + `, ` + inPool + `},`},
		{"pod affinities", `affinity: {},`, `affinity: {` + together + `},`},
		{"pod anti-affinities", ``, `affinity: {` + apart + `},`},
		{"spread constraints", fmt.Sprintf(spread, "ScheduleAnyway"), fmt.Sprintf(spread, "DoNotSchedule")},
		{"host ports", ``, `hostNetwork: true,`},
		{"readiness gates", ``, `readinessGates: [{conditionType: example.com/registered}],`},
		{"a RuntimeClass", ``, `runtimeClassName: kata,`},
		{"a scheduler", ``, `schedulerName: yunikorn,`},
		{"a terminationGracePeriodSeconds", ``, `terminationGracePeriodSeconds: 600,`},
	} {
		want := "some pods have " + c.what + " that their template does not specify (shop/web); their replacements follow the template"
		assert.Equal(t, want, caveatsAboutPod(t, c.template, c.pod, ""))
		assert.Empty(t, caveatsAboutPod(t, c.pod, c.pod, ""), "%s, in the template too", c.what)
		assert.Empty(t, caveatsAboutPod(t, c.pod, "", ""), "%s, only in the template", c.what)
	}
}

func TestHostPortOfAnInjectedContainerGivesNoCaveat(t *testing.T) {
	const sidecar = `initContainers: [{name: agent, image: agent, restartPolicy: Always, ports: [{containerPort: 8125, hostPort: %d}]}],`
	assert.Empty(t, caveatsAboutPod(t, "", fmt.Sprintf(sidecar, 8125), ""))
	assert.Contains(t, caveatsAboutPod(t, fmt.Sprintf(sidecar, 0), fmt.Sprintf(sidecar, 8125), ""), "host ports")
}

func TestWhatTheAPIServerDerivesFromMatchLabelKeysGivesNoCaveat(t *testing.T) {
	const rules = `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: zone, matchLabelKeys: [app], labelSelector: {%[1]s}}]}},
  topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, matchLabelKeys: [app], labelSelector: {%[1]s}}],`
	const derived = `matchExpressions: [{key: app, operator: In, values: [web]}]`
	assert.Empty(t, caveatsAboutPod(t, fmt.Sprintf(rules, ""), fmt.Sprintf(rules, derived), ""))
}

func TestPDBThatSelectsByAnAddedLabelGivesACaveat(t *testing.T) {
	budget := func(selector string) string {
		return `{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: one, namespace: shop}, spec: {minAvailable: 1, selector: ` +
			selector + `}}`
	}
	const want = "some PDBs (shop/one) select pods by labels that do not come from their template"
	assert.Contains(t, caveatsAboutPod(t, "", "", "team: x,", budget(`{matchLabels: {team: x}}`)), want)
	assert.Contains(t, caveatsAboutPod(t, "", "", "team: x,", budget(`{matchExpressions: [{key: team, operator: DoesNotExist}]}`)), want)
	assert.Empty(t, caveatsAboutPod(t, "", "", "team: x,", budget(`{matchLabels: {app: web}}`)))
	assert.Empty(t, caveatsAboutPod(t, "", "", "topology.kubernetes.io/zone: a,", budget(`{matchLabels: {topology.kubernetes.io/zone: a}}`)))
}
