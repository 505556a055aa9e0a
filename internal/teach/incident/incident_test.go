package incident

import (
	"flag"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
)

var (
	incidentCount = flag.Int("incidents", 0, "the number of incidents for TestManyIncidents")
	firstSeed     = flag.Uint64("first-seed", 1, "the seed of the first of them")
)

func builtin(t *testing.T) *Library {
	t.Helper()
	library, err := Builtin()
	require.NoError(t, err)
	return library
}

func TestNamesRoundTrip(t *testing.T) {
	for name, request := range map[string]Request{
		"incident?seed=4711&level=beginner":                {Seed: 4711, Level: "beginner"},
		"incident?seed=0&topic=etcd":                       {Topic: "etcd"},
		"incident?seed=1&cause=a&causes=../our+%26+theirs": {Seed: 1, Causes: []string{"a"}, CauseFolder: "../our & theirs"},
	} {
		assert.Equal(t, name, request.Name())
		parsed, err := ParseName(name)
		require.NoError(t, err)
		assert.Equal(t, request, parsed)
		seed, isIncident := scenario.IncidentSeed(name)
		assert.True(t, isIncident, name)
		assert.Equal(t, request.Seed, seed)
		assert.True(t, scenario.ValidName(scenario.FileStem(name)), name)
	}
}

func TestMistakesInNamesAreExplained(t *testing.T) {
	for name, want := range map[string]string{
		"incident":                          "needs a seed",
		"incident?seed=x":                   "is not a whole number",
		"incident?seed=1&seed=2":            "seed is given twice",
		"incident?seed=1&level=":            "want a value",
		"incident?seed=1&level=beginer":     `did you mean "beginner"`,
		"incident?seed=1&topic=storage":     "allowed: nodes, control-plane",
		"incident?seed=1&levl=beginner":     `unknown parameter "levl"`,
		"incident?seed=1&cause=a&topic=dns": "leave out level and topic",
	} {
		_, err := ParseName(name)
		assert.ErrorContains(t, err, want, name)
	}
}

func TestLibraryCoversEveryTopicAndHidesItsCauses(t *testing.T) {
	library := builtin(t)
	assert.GreaterOrEqual(t, len(library.causes), 30)
	for _, topic := range Topics() {
		_, err := library.PossibleCauses(Request{Topic: topic, Level: "beginner"})
		assert.NoError(t, err, topic)
		possible, _ := library.PossibleCauses(Request{Topic: topic, Level: "intermediate"})
		assert.GreaterOrEqual(t, len(possible), 5, "causes of the topic %s", topic)
	}
	causesOfComplaint := map[string]int{}
	for name, c := range library.causes {
		causesOfComplaint[c.Complaint]++
		assert.Equal(t, "causes/"+name+".yaml", c.file.name)
		assert.NotRegexp(t, `\bfault\b`, c.Repair, name)
		assert.GreaterOrEqual(t, len(c.Hints), 3, name)
	}
	for name := range library.complaints {
		assert.GreaterOrEqual(t, causesOfComplaint[name], 3, "causes of the complaint %s", name)
	}
}

func TestCandidatesFitTheirRequest(t *testing.T) {
	library := builtin(t)
	for seed := range uint64(600) {
		r := Request{Seed: seed, Level: scenario.DifficultyLevels()[seed%3]}
		if seed%2 == 0 {
			r.Topic = Topics()[seed/2%uint64(len(Topics()))]
		}
		c, err := library.randomCandidate(r, 0)
		require.NoError(t, err)
		require.NotEmpty(t, c.causes)
		assert.LessOrEqual(t, len(c.causes), difficultyOf(r.Level), r.Name())
		if r.Level == "advanced" && r.Topic == "" {
			assert.GreaterOrEqual(t, len(c.causes), 2, r.Name())
		}
		for _, cause := range c.causes {
			assert.LessOrEqual(t, difficultyOf(cause.Level), difficultyOf(r.Level), r.Name())
			assert.Contains(t, cause.Clusters, c.healthyCluster.kind, r.Name())
			if r.Topic != "" {
				assert.Contains(t, cause.Topics, r.Topic, r.Name())
			}
		}
	}
}

func TestEveryCauseOccursInAThousandIncidents(t *testing.T) {
	library := builtin(t)
	drawn := map[string]bool{}
	for seed := range uint64(1000) {
		causes, err := library.FirstCandidateCauses(Request{Seed: seed + 1})
		require.NoError(t, err)
		for _, name := range causes {
			drawn[name] = true
		}
	}
	assert.Equal(t, slices.Sorted(maps.Keys(library.causes)), slices.Sorted(maps.Keys(drawn)))
}

// documentedCause returns the example of a cause in docs/incidents.md.
func documentedCause(t *testing.T) string {
	t.Helper()
	document, err := os.ReadFile("../../../docs/incidents.md")
	require.NoError(t, err)
	return regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(document))[1]
}

func TestAnInstructorsCauseIsDrawnAndGraded(t *testing.T) {
	// The case of the extension does not matter.
	library, err := builtin(t).With(fstest.MapFS{"masked.YAML": {Data: []byte(documentedCause(t))}}, "ours")
	require.NoError(t, err)
	file, err := library.Generate(Request{Seed: 1, Causes: []string{"kubelet-masked"}})
	require.NoError(t, err)
	s, err := scenario.Parse(file)
	require.NoError(t, err)
	assert.NotContains(t, s.Title+s.Task, "mask")

	// Without enable, the repair does not survive the examiner's reboot.
	script := strings.Replace(s.Solutions[0].Run, "enable --now kubelet", "start kubelet; systemctl disable kubelet", 1)
	result, err := drill.Replay(s, drill.SessionFromScript(script), drill.Options{Student: "ann"})
	require.NoError(t, err)
	assert.Equal(t, uint64(1), result.Seed)
	assert.Equal(t, []string{"kubelet-masked"}, result.Causes)
	assert.Equal(t, pointsForComplaint+pointsForEverythingWorks, result.Score)
	assert.False(t, result.Passed)
}

func TestBrokenCausesAreNotHandedOut(t *testing.T) {
	for want, change := range map[string][2]string{
		"the step a node is NotReady fails":    {"systemctl mask --now kubelet", "hostname"},
		"the reference repair misses":          {"systemctl unmask kubelet; ", ""},
		`prints no line that matches "absent"`: {"shows: masked", "shows: absent"},
		"the drill is not valid":               {"systemctl mask --now kubelet'", "hostname', when: nonsense"},
		"holds without a repair":               {"'ssh ${worker} systemctl mask --now kubelet'", "'fault pause kubelet@${worker} --for 3m'"},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			text := strings.Replace(documentedCause(t), change[0], change[1], 1)
			library, err := builtin(t).WithFiles(scenario.Source{Name: "masked.yaml", Data: []byte(text)})
			require.NoError(t, err)
			c := library.candidateInCluster(Request{Causes: []string{"kubelet-masked"}}, newHealthyCluster(seededChooser{}, singleControlPlaneCluster))
			_, err = c.verify()
			assert.ErrorContains(t, err, want)
		})
	}
}

func TestMistakesInCausesAreLocated(t *testing.T) {
	for want, change := range map[string][2]string{
		`ours/masked.yaml:4:10: unknown topic "node"`:           {"[nodes]", "[node]"},
		`ours/masked.yaml:6:12: unknown complaint "node-ready"`: {"node-not-ready", "node-ready"},
		`unknown key "hint"`:                                          {"hints:", "hint:"},
		"use after or when":                                           {"{name: somebody", "{at: 1m, name: somebody"},
		"workers: the incident decides this":                          {"level:", "cluster: {workers: 9}\nlevel:"},
		`no variable "wroker" (did you mean "worker"?)`:               {"kubelet on ${worker}.", "kubelet on ${wroker}."},
		`no variable "x"`:                                             {`["${worker}"]`, `["${x}"]`},
		"${otherEtcd} does not exist in a cluster of the kind single": {"kubelet on ${worker} is", "kubelet on ${otherEtcd} is"},
		`no variable "wokrer"`:                                        {"level:", "vary: {a: ['${wokrer}']}\nlevel:"},
		"vary: a uses ${b}, which has no value yet":                   {"level:", "vary: {a: ['${b}'], b: [x]}\nlevel:"},
		"want a cause or a complaint":                                 {"cause: kubelet-masked\n", "name: x\n"},
	} {
		text := strings.Replace(documentedCause(t), change[0], change[1], 1)
		if !IsCause([]byte(text)) {
			text = strings.Replace(text, "complaint:", "lesson:", 1)
		}
		_, err := builtin(t).With(fstest.MapFS{"masked.yaml": {Data: []byte(text)}}, "ours")
		assert.ErrorContains(t, err, want)
	}
}

// replayRepair grades a session in an incident with a single cause. The session may use the variables of the cause.
func replayRepair(t *testing.T, cause, script string) *drill.Result {
	t.Helper()
	c := builtin(t).candidateInCluster(Request{Causes: []string{cause}}, newHealthyCluster(seededChooser{}, singleControlPlaneCluster))
	_, s, err := c.parse()
	require.NoError(t, err)
	result, err := drill.Replay(s, drill.SessionFromScript(c.causes[0].values.expand(script)), drill.Options{})
	require.NoError(t, err)
	return result
}

func TestAPDBMaySelectTheApplicationWithAnExpression(t *testing.T) {
	t.Parallel()
	result := replayRepair(t, "budget-allows-nothing", `kubectl -n ${namespace} patch pdb ${app} --type=merge -p '{"spec": {
  "minAvailable": 2, "selector": {"matchLabels": null, "matchExpressions": [{"key": "app", "operator": "In", "values": ["${app}"]}]}}}'`)
	assert.Equal(t, result.Max, result.Score)
}

func TestAPDBThatSelectsNothingIsNoProtection(t *testing.T) {
	t.Parallel()
	result := replayRepair(t, "workers-left-cordoned", `kubectl uncordon ${workers}
kubectl -n ${namespace} delete pdb ${app}
kubectl -n ${namespace} create pdb ${app} --selector app=nothing --min-available 1`)
	assert.Equal(t, pointsForComplaint, result.Score)
	assert.Contains(t, result.Grade[1].Saw, "still has a PodDisruptionBudget")
}

func TestACausesOwnCheckCountsAsEverythingElse(t *testing.T) {
	t.Parallel()
	result := replayRepair(t, "quota-requires-limits", "kubectl -n ${namespace} set resources deployment ${app} --limits=memory=256Mi")
	assert.Equal(t, pointsForComplaint, result.Score)
	assert.Contains(t, result.Grade[1].Saw, "the quota admits a new pod")
}

// TestEveryCause runs one trial of each cause. ksim check runs all trials of a cause.
func TestEveryCause(t *testing.T) {
	library := builtin(t)
	for name, c := range library.causes {
		t.Run(name, func(t *testing.T) {
			thorough.SkipUnlessSampledWithCI(16, 4, t)
			t.Parallel()
			trials, err := library.CauseTrials(scenario.Source{Name: c.file.name, Data: c.file.data}, 1)
			require.NoError(t, err)
			assert.NoError(t, pick(seededChooser{}, name, trials).Run())
		})
	}
}

// TestManyIncidents draws incidents, and logs the candidates that are rejected and the median time. For a thousand:
//
//	go test ./internal/teach/incident -v -timeout 0 -run ManyIncidents -incidents 1000
func TestManyIncidents(t *testing.T) {
	count := *incidentCount
	if count == 0 {
		thorough.SkipUnlessFullSuite(t)
		count = 10
	}
	library := builtin(t)
	var times []time.Duration
	for n := range uint64(count) {
		r := Request{Seed: *firstSeed + n}
		began := time.Now()
		file, err := library.generate(r, func(c *candidateIncident, why error) { t.Logf("%s: rejected %v: %v", r.Name(), c.causeNames(), why) })
		times = append(times, time.Since(began))
		require.NoError(t, err)
		s, err := scenario.Parse(file)
		require.NoError(t, err)
		var causes []string
		for _, c := range s.Causes {
			causes = append(causes, c.Name)
		}
		t.Logf("%s: drawn %v", r.Name(), causes)
	}
	slices.Sort(times)
	t.Logf("median time: %s", times[len(times)/2])
}

// patchPodTemplate returns the commands that merge fields into the spec of the application's pods, and wait for the rollout.
func patchPodTemplate(fields string) string {
	return `kubectl -n ${namespace} patch deployment ${app} -p "spec: {template: {spec: {` + fields + `}}}"
kubectl -n ${namespace} rollout status deployment ${app} --timeout=5m
`
}

func TestBypassingTheSchedulerOrDNSIsNoRepair(t *testing.T) {
	pin := patchPodTemplate("nodeName: ${otherWorker}")
	alias := "ip=$(kubectl -n ${namespace} get service -o jsonpath='{.items[?(@.spec.ports[0].port==${backendPort})].spec.clusterIP}')\n" +
		patchPodTemplate("hostAliases: [{ip: $ip, hostnames: [${backend}]}]")
	const otherService = "kubectl -n ${namespace} expose pod ${backend}-0 --name other --selector app=${backend} --port ${backendPort}\n"
	for _, c := range []struct{ cause, script, want string }{
		{"unknown-scheduler-name", pin, "bypass the scheduler"},
		{"spread-over-missing-zones", pin, "bypass the scheduler"},
		{"dns-policy-default", alias, "does not resolve"},
		{"network-policy-blocks-dns", alias, "does not resolve"},
		{"backend-service-deleted", otherService + alias, "does not resolve"},
	} {
		t.Run(c.cause, func(t *testing.T) {
			t.Parallel()
			result := replayRepair(t, c.cause, c.script)
			assert.Equal(t, pointsForComplaint, result.Score)
			assert.Contains(t, result.Grade[1].Saw, c.want)
		})
	}
}

func TestAWorkaroundMayPrecedeTheRepair(t *testing.T) {
	for cause, script := range map[string]string{
		"unknown-scheduler-name": patchPodTemplate("nodeName: ${otherWorker}") + patchPodTemplate("nodeName: null, schedulerName: null"),
		"dns-policy-default": "ip=$(kubectl -n ${namespace} get service ${backend} -o jsonpath='{.spec.clusterIP}')\n" +
			patchPodTemplate("hostAliases: [{ip: $ip, hostnames: [${backend}]}]") + patchPodTemplate("dnsPolicy: ClusterFirst"),
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			result := replayRepair(t, cause, script)
			assert.Equal(t, result.Max, result.Score, "%+v", result.Grade)
		})
	}
}

func TestAFailedShellCheckSaysWhatIsWrong(t *testing.T) {
	for want, command := range map[string]string{
		"anonymous users may get nodes":     "kubectl create clusterrolebinding open --clusterrole cluster-admin --user system:anonymous",
		"anonymous users may get pods":      "kubectl create clusterrolebinding open --clusterrole admin --group system:unauthenticated",
		"of its own may get pods":           "kubectl create clusterrolebinding open --clusterrole view --group system:authenticated",
		"of its own may get nodes":          "kubectl create clusterrolebinding open --clusterrole cluster-admin --group system:serviceaccounts",
		"PodDisruptionBudget that protects": `kubectl patch pdb ${app} -n ${namespace} --type merge -p '{"spec":{"maxUnavailable":"100%"}}'`,
		"ca.key is missing or empty on ":    "ssh ${controlPlane} rm /etc/kubernetes/pki/ca.key",
		"the ClusterRoleBinding open allows": "kubectl create clusterrole x --verb delete --resource secrets\n" +
			"kubectl create clusterrolebinding open --clusterrole x --group system:unauthenticated",
		"the RoleBinding open allows": "kubectl -n ${namespace} create rolebinding open --clusterrole edit --serviceaccount ${namespace}:default",
		"have not been deleted":       "kubectl -n ${namespace} delete pvc --all --wait=false",
		"may do everything":           "scp ~/.kube/config ${worker}:/etc/kubernetes/kubelet.conf",
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			result := replayRepair(t, "workers-left-cordoned", "kubectl uncordon ${workers}\n"+command)
			assert.Contains(t, result.Grade[1].Saw, want)
			assert.NotContains(t, result.Grade[1].Saw, "exited")
		})
	}
}

func TestCausesThatSetTheSameThingDoNotOccurTogether(t *testing.T) {
	combine := func(first, second string) error {
		other := strings.NewReplacer("kubelet-masked", "other", "node-not-ready", "kubectl-fails", "${worker}", "${otherWorker}")
		library, err := builtin(t).With(fstest.MapFS{
			"a.yaml": {Data: []byte(documentedCause(t) + first)},
			"b.yaml": {Data: []byte(other.Replace(documentedCause(t)) + second)},
		}, "ours")
		require.NoError(t, err)
		_, err = library.FirstCandidateCauses(Request{Seed: 1, Causes: []string{"kubelet-masked", "other"}})
		return err
	}
	const disk, file = "cluster: {disk: {fsync: 2ms}}\n", "files: {admin: {/tmp/x: text}}\n"
	require.NoError(t, combine(disk, file))
	require.ErrorContains(t, combine(disk, disk), "cannot occur together")
	require.ErrorContains(t, combine(file, file), "cannot occur together")
}
