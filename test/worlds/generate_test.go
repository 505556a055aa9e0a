package worlds

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim/api"
)

// randomScenario is a random scenario generated from a seed.
type randomScenario struct {
	*rand.Rand
	seed                                 uint64
	kubernetesMinor                      int
	usesKubeadm, hasExternalEtcd, addons bool
	controlPlanes, etcdMembers           []string
	workers, loadBalancers               []string
	cluster                              string
	manifests                            []string
	targetWorkloads                      []string // the workloads, in kubectl's kind/name form
	steps                                []scenarioStep
	disruptionPool                       []disruption  // the disruptions that this world draws from
	undoCommands                         []string      // commands that undo the disruptions so far
	timeUntilIdle                        time.Duration // the time until all pauses, reboots and background commands have finished
}

// scenarioStep is one step of the generated scenario. A disruption runs in the background and may fail; all other steps must
// succeed.
type scenarioStep struct {
	name, command string
	delay         time.Duration
	isDisruption  bool
}

// newRandomScenario generates a world: disruptions, in some worlds an administrative procedure, and then more disruptions.
func newRandomScenario(seed uint64) *randomScenario {
	w := &randomScenario{Rand: rand.New(rand.NewPCG(seed, 0)), seed: seed}
	w.chooseCluster()
	w.addMustSucceedStep("the administrator gets ready", shellHelpers)
	for _, t := range allDisruptions { // a small subset makes the chosen kinds of disruption interact more often
		if w.chanceOneIn(4) {
			w.disruptionPool = append(w.disruptionPool, t)
		}
	}
	w.chooseWorkloads()
	w.disruptionPool = slices.DeleteFunc(w.disruptionPool, func(t disruption) bool {
		return !strings.Contains(strings.Join(w.manifests, ""), t.requiredManifestText)
	})
	switch n := w.IntN(20); {
	case n < 3 && w.usesKubeadm && w.kubernetesMinor >= 15 && w.kubernetesMinor < api.NewestMinor:
		w.addUpgradeSteps()
	case n >= 3 && n < 6:
		w.addEtcdRestoreSteps()
	case n == 6 && !w.hasMixedRoles(): // the procedures for a lost disk repair only one role
		w.replaceWorker()
	case n == 7 && !w.hasMixedRoles() && len(w.etcdMembers) >= 3 && w.etcdRunsUnderSystemd():
		w.replaceEtcdMember()
	default:
		w.addDisruptions(1+w.IntN(3), false)
	}
	w.addDisruptions(1+w.IntN(5), false)
	w.addHealStep()
	w.addMustSucceedStep("a new application is reached from every worker", w.expandPlaceholders(deployNewAppScript))
	w.addMustSucceedStep("no acknowledged write is lost", "retry kubectl get configmaps -o name > found\n"+
		"for name in $(cat acknowledged); do grep -qx $name found || echo $name is lost; done | { ! grep .; }")
	w.addMustSucceedStep("nothing is left to do", "true")
	return w
}

// shellHelpers defines shell functions for later steps. note creates a ConfigMap and records its name if the API
// acknowledged the write.
const shellHelpers = `retry() { until "$@"; do sleep 5; done; }
note() { kubectl create configmap $1 --request-timeout=5s > /dev/null && echo configmap/$1 >> acknowledged; }
touch acknowledged`

const deployNewAppScript = `ensure() { kubectl get $1 last || kubectl "${@:2}"; }
retry ensure deployment create deployment last --image=nginx:1.28
retry ensure service expose deployment last --port=80
address=$(retry kubectl get service last -o jsonpath={.spec.clusterIP})
for node in WORKERS; do retry ssh $node curl -sS -o /dev/null -m 2 $address; done`

func (r *randomScenario) chanceOneIn(n int) bool { return r.IntN(n) == 0 }

func pickRandom[T any](w *randomScenario, from ...T) T { return from[w.IntN(len(from))] }

// textOrEmptyAtRandom returns text with probability 1/n, and "" otherwise.
func (r *randomScenario) textOrEmptyAtRandom(n int, text string) string {
	if r.chanceOneIn(n) {
		return text
	}
	return ""
}

// chooseTextByRelease returns text if the world's minor release is at least minor, and before otherwise.
func (r *randomScenario) chooseTextByRelease(minor int, text, before string) string {
	if r.kubernetesMinor >= minor {
		return text
	}
	return before
}

func numberedMachineNames(role string, n int) (names []string) {
	for i := range n {
		names = append(names, role+"-"+strconv.Itoa(i+1))
	}
	return names
}

func (r *randomScenario) chooseCluster() {
	oldest := pickRandom(r, api.OldestMinor, api.NewestMinor-7) // favor recent releases
	r.kubernetesMinor = oldest + r.IntN(api.NewestMinor-oldest+1)
	r.usesKubeadm, r.hasExternalEtcd = !r.chanceOneIn(4), r.chanceOneIn(5)
	r.addons = r.usesKubeadm && r.chanceOneIn(4)
	if r.hasMixedRoles() {
		r.chooseMixedMachines()
		r.chooseLoadBalancer()
		return
	}
	r.controlPlanes = numberedMachineNames("cp", pickRandom(r, 1, 1, 1, 1, 2, 3, 3, 3))
	r.workers, r.etcdMembers = numberedMachineNames("worker", pickRandom(r, 1, 2, 2, 3, 3, 4)), r.controlPlanes
	r.cluster = fmt.Sprintf("kubernetes: v1.%d, controlPlanes: %d, workers: %d, addons: %t", r.kubernetesMinor,
		len(r.controlPlanes), len(r.workers), r.addons)
	if !r.usesKubeadm {
		r.cluster += ", install: systemd"
	}
	if r.hasExternalEtcd {
		r.etcdMembers = numberedMachineNames("etcd", pickRandom(r, 1, 3, 3, 3, 3, 5))
		r.cluster += fmt.Sprintf(", topology: external, etcd: %d", len(r.etcdMembers))
	}
	r.chooseLoadBalancer()
	r.cluster += r.textOrEmptyAtRandom(3, ", zones: [a, b]")
}

func (r *randomScenario) chooseLoadBalancer() {
	// Some load balancer kinds need no machine of their own. Not all of them close idle connections, which old clients
	// rely on; see below.
	others := []string{"per-node", "per-node, proxy: haproxy", "per-node, proxy: k3s", "dns", "aws, hairpin: works",
		"azure, hairpin: works", "gcp"}
	others = append(others, "keepalived")
	if r.usesKubeadm {
		others = append(others, "kube-vip", "kube-vip, balance: true")
	}
	if len(r.controlPlanes) > 1 && r.kubernetesMinor >= 20 && r.seed%3 == 0 {
		r.cluster += ", loadBalancer: {kind: " + others[r.seed/3%uint64(len(others))] + "}"
	} else if len(r.controlPlanes) > 1 {
		r.loadBalancers = numberedMachineNames("lb", pickRandom(r, 1, 1, 1, 2))
		// Before v1.20, clients send no pings, so only the load balancer's timeout ends a watch whose server has lost power
		// (kubernetes/kubernetes#87615).
		r.cluster += fmt.Sprintf(", loadBalancer: {count: %d%s}", len(r.loadBalancers), r.chooseTextByRelease(20, "", ", timeout: 2m"))
	}
}

func (r *randomScenario) etcdRunsUnderSystemd() bool { return r.hasExternalEtcd || !r.usesKubeadm }

// nodes returns the machines that run a kubelet.
func (r *randomScenario) nodes() []string {
	if r.usesKubeadm {
		return withoutRepeats(slices.Concat(r.controlPlanes, r.workers))
	}
	return r.workers
}

func (r *randomScenario) machines() []string {
	return withoutRepeats(slices.Concat(r.controlPlanes, r.etcdMembers, r.workers, r.loadBalancers))
}

// expandPlaceholders replaces the uppercase placeholders in text with random values. Each placeholder gets the same value
// throughout the text.
func (r *randomScenario) expandPlaceholders(text string) string {
	machines := r.machines()
	r.Shuffle(len(machines), func(i, j int) { machines[i], machines[j] = machines[j], machines[i] })
	cut := 1 + r.IntN(len(machines)-1)
	component := pickRandom(r, "etcd@"+pickRandom(r, r.etcdMembers...), "kube-apiserver@"+pickRandom(r, r.controlPlanes...),
		"kube-controller-manager@holder/kube-controller-manager", "kube-scheduler@holder/kube-scheduler",
		"kubelet@"+pickRandom(r, r.nodes()...), "containerd@"+pickRandom(r, r.nodes()...), "kube-proxy@"+pickRandom(r, r.workers...))
	return strings.NewReplacer(
		"WORKERS", strings.Join(r.workers, " "), "WORKER", pickRandom(r, r.workers...),
		"NODES", strings.Join(r.nodes(), " "), "NODE", pickRandom(r, r.nodes()...),
		"MEMBERS", strings.Join(r.etcdMembers, " "), "MEMBER", pickRandom(r, r.etcdMembers...),
		"MASTERS", strings.Join(r.controlPlanes, " "), "MASTER", pickRandom(r, r.controlPlanes...),
		"MACHINES", strings.Join(r.machines(), " "), "MACHINE", machines[0], "OTHER", machines[1],
		"SOME", strings.Join(machines[:cut], ","), "THE_REST", strings.Join(machines[cut:], ","),
		"PROCESS", component, "WORKLOAD", pickRandom(r, r.targetWorkloads...), "NUMBER", strconv.Itoa(r.IntN(5)),
		"UNIQUE", strconv.Itoa(len(r.steps)), "A_WHILE", pickRandom(r, "3s", "20s", maxProcessPause.String()),
		"A_POD", `$(kubectl get pods -o name | awk '{p[NR]=$0} END {print p[`+strconv.Itoa(r.IntN(100))+`%NR+1]}')`,
		"FOREGROUND", r.chooseTextByRelease(20, "--cascade=foreground", ""), "ORPHAN", r.chooseTextByRelease(20, "--cascade=orphan", "--cascade=false"),
	).Replace(text)
}

// addMustSucceedStep adds a step that must succeed.
func (r *randomScenario) addMustSucceedStep(name, run string) {
	r.steps = append(r.steps, scenarioStep{name: name, command: run})
}

// String renders the world as a scenario file.
func (r *randomScenario) String() string {
	var b strings.Builder
	indented := func(text, by string) string { return by + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n"+by) }
	fmt.Fprintf(&b, "ksim: 1\nname: world-%d\nseed: %d\ncluster: {%s}\nmanifests:\n", r.seed, r.seed, r.cluster)
	for _, m := range append([]string{"{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}"}, r.manifests...) {
		fmt.Fprintf(&b, "  - |\n%s\n", indented(m, "    "))
	}
	b.WriteString("steps:\n")
	for i, s := range r.steps {
		fmt.Fprintf(&b, "  - name: %s (%d)\n    after: %s\n", s.name, i+1, s.delay)
		if s.isDisruption {
			fmt.Fprintf(&b, "    background: true\n    exit: any\n    interrupt: %s\n", commandTimeout)
		}
		fmt.Fprintf(&b, "    run: |\n%s\n", indented(s.command, "      "))
	}
	return b.String()
}
