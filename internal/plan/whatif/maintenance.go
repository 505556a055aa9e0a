package whatif

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
)

// MaintenancePlan is an order in which to drain, upgrade and uncordon each node, together with the results of simulating it.
type MaintenancePlan struct {
	Stages []MaintenanceStage `json:"stages"`
	// commands to run before the first stage that a PodDisruptionBudget would block
	First []string `json:"first"`
	// commands to run after all stages, which undo temporary changes made by First
	Last       []string           `json:"last"`
	Took       float64            `json:"took"`       // total duration of all stages, in seconds
	API        float64            `json:"api"`        // seconds in which no write could succeed
	Quorum     float64            `json:"quorum"`     // seconds in which etcd had no quorum
	EtcdLeader string             `json:"etcdLeader"` // the machine that was the etcd leader at the start
	NeverSpare []string           `json:"neverSpare"` // workloads that have no spare pod even without maintenance
	Workloads  []DegradedWorkload `json:"workloads"`  // workloads that dropped below their desired replica count, worst first
	Scenario   string             `json:"scenario"`   // the YAML of the scenario that simulates the plan
}

// AsCase returns the outcome of the whole plan in the form that a condition of --require examines.
func (p *MaintenancePlan) AsCase() *DisruptionResult {
	return &DisruptionResult{API: p.API, Quorum: p.Quorum, Workloads: p.Workloads}
}

// MaintenanceStage is the part of a maintenance plan that handles one node.
type MaintenanceStage struct {
	Node           string          `json:"node"`
	Budgets        []string        `json:"budgets"` // PodDisruptionBudgets that block the drain unless MaintenancePlan.First is run
	Begins         float64         `json:"begins"`  // start time, in seconds since the plan started
	Took           float64         `json:"took"`    // seconds until the next stage may start
	Failed         string          `json:"failed,omitempty"`
	RedundancyGaps []RedundancyGap `json:"exposed"`
}

// RedundancyGap is an interval during which a workload had no spare pod: losing one more would have left it with none, or
// with fewer than its quorum or PodDisruptionBudget requires. For etcd, losing one more member would have broken quorum.
type RedundancyGap struct {
	Workload string  `json:"workload"`
	From     float64 `json:"from"` // start of the interval, in seconds since the plan started
	To       float64 `json:"to"`
}

// MaintenanceDrains lists the drains that make up a maintenance plan for the whole cluster. For a large cluster it
// lists only the workers whose loss matters most; left is the number of nodes omitted. Choosing those workers may require a
// simulation; err is the error of that simulation.
func MaintenanceDrains(c *scenario.Copy) (all []Disruption, left int, err error) {
	for _, master := range c.Dump.ControlPlaneNodes() {
		all = append(all, Disruption{Action: "drain", Target: strings.Replace(master, "control-plane/", "node/", 1)})
	}
	workers, left, err := workersToSimulate(c)
	return append(all, drainsOf(workers)...), left, err
}

// PlanMaintenance builds a maintenance plan for the nodes drained in cases, and simulates it. off is how long each node
// stays powered off.
func PlanMaintenance(c *scenario.Copy, b *Baseline, cases []*DisruptionResult, off time.Duration,
	progress func(time.Duration) bool) (*MaintenancePlan, error) {
	d := c.Dump
	s, err := c.Scenario()
	if err != nil {
		return nil, err
	}
	before, err := runUntilDisruption(s, progress)
	if err != nil {
		return nil, err
	}
	defer before.Kernel.Close()
	p := &MaintenancePlan{EtcdLeader: etcdLeaderMachine(before.Cluster.World())}
	p.Stages = orderStages(d, cases, p.EtcdLeader)
	p.First, p.Last = drainUnblockCommands(c, cases, p.Stages)
	p.Scenario = p.scenarioYAML(c, b.readyReplicas(), off)
	s, err = scenario.Parse(scenario.Source{Name: "maintenance.yaml", Data: []byte(p.Scenario), Copy: c})
	if err != nil {
		return nil, err
	}
	r, err := runUntilDisruption(s, progress)
	if err != nil {
		return nil, err
	}
	w := newRedundancyGapTracker(NewTracker(r, b))
	defer r.Kernel.Close()
	for !r.Ended() {
		if err := r.Step(); err != nil {
			return nil, err
		}
		w.update(r.Now())
	}
	w.closeIntervals()
	p.NeverSpare, p.Workloads = w.neverRedundantWorkloads, w.DegradedWorkloads()
	p.API = roundedSeconds(w.controlPlane.withoutAPI)
	p.Quorum = roundedSeconds(w.controlPlane.withoutQuorum)
	p.recordResults(r.Finish().Steps, w.gaps)
	return p, nil
}

// readyReplicas returns the number of pods of ReplicaSets and StatefulSets that stay ready when nothing is lost.
func (b *Baseline) readyReplicas() int {
	pods := 0
	for _, w := range b.Workloads {
		if hasKind(w.Parts[0], "deployment", "replicaset", "statefulset") {
			pods += w.Wanted
		}
	}
	return pods
}

// orderStages puts the control plane nodes first, with the etcd leader last among them, and puts nodes whose drain is
// blocked by a PodDisruptionBudget at the end. The remaining nodes are ordered so that consecutive ones share as few
// workloads as possible.
func orderStages(d *dump.Dump, cases []*DisruptionResult, leader string) []MaintenanceStage {
	var first, free, held []*DisruptionResult
	masters := d.ControlPlaneNodes()
	for _, node := range slices.Concat(masters, d.MostCriticalWorkers(d.Nodes())) {
		name := node[strings.Index(node, "/")+1:]
		i := slices.IndexFunc(cases, func(c *DisruptionResult) bool { return c.DrainedNode == "node/"+name })
		switch {
		case i < 0:
		case len(cases[i].BlockedDrains) > 0:
			held = append(held, cases[i])
		case slices.Contains(masters, node):
			first = append(first, cases[i])
		default:
			free = append(free, cases[i])
		}
	}
	slices.SortStableFunc(first, func(a, b *DisruptionResult) int { return etcdLeaderSortKey(a, leader) - etcdLeaderSortKey(b, leader) })
	last := &DisruptionResult{}
	for len(free) > 0 {
		last = slices.MinFunc(free, func(a, b *DisruptionResult) int {
			return countWorkloadsHitByBoth(last, a) - countWorkloadsHitByBoth(last, b)
		})
		first = append(first, last)
		free = slices.DeleteFunc(free, func(c *DisruptionResult) bool { return c == last })
	}
	var stages []MaintenanceStage
	for _, c := range append(first, held...) {
		s := MaintenanceStage{Node: strings.TrimPrefix(c.DrainedNode, "node/"), Budgets: []string{}, RedundancyGaps: []RedundancyGap{}}
		for _, b := range c.BlockedDrains {
			if !slices.Contains(s.Budgets, b.PDBName) {
				s.Budgets = append(s.Budgets, b.PDBName)
			}
		}
		stages = append(stages, s)
	}
	return stages
}

// etcdLeaderSortKey returns 1 if the drained node runs the etcd leader and 0 otherwise, for use as a sort key.
func etcdLeaderSortKey(c *DisruptionResult, leader string) int {
	if c.DrainedNode == "node/"+leader {
		return 1
	}
	return 0
}

// countWorkloadsHitByBoth returns the number of workloads that lose pods in both cases.
func countWorkloadsHitByBoth(a, b *DisruptionResult) (n int) {
	for _, w := range a.Workloads {
		if slices.ContainsFunc(b.Workloads, func(other DegradedWorkload) bool { return other.Name == w.Name }) {
			n++
		}
	}
	return n
}

// drainUnblockCommands returns the commands that let blocked drains finish, and the commands that undo them. If other
// workers exist, the blocked nodes are cordoned and each Deployment is restarted, which starts new pods elsewhere
// before the old ones stop. Otherwise, and for StatefulSets, the workload is scaled up by one replica during the
// drains.
func drainUnblockCommands(c *scenario.Copy, cases []*DisruptionResult, stages []MaintenanceStage) (first, last []string) {
	d := c.Dump
	first, last = []string{}, []string{}
	var held, known []string
	for _, s := range stages {
		if len(s.Budgets) > 0 {
			held = append(held, s.Node)
		}
	}
	others := slices.ContainsFunc(slices.Concat(d.MostCriticalWorkers(d.Nodes()), d.ControlPlaneNodesWithWorkloads()), func(node string) bool {
		return !slices.Contains(held, strings.TrimPrefix(node, "node/"))
	})
	for _, s := range stages {
		if len(s.Budgets) == 0 {
			continue
		}
		i := slices.IndexFunc(cases, func(c *DisruptionResult) bool { return c.DrainedNode == "node/"+s.Node })
		for _, b := range cases[i].BlockedDrains {
			if slices.Contains(known, b.Workload) {
				continue
			}
			known = append(known, b.Workload)
			kind, key, _ := strings.Cut(b.Workload, "/")
			namespace, name, _ := strings.Cut(key, "/")
			what := fmt.Sprintf("%s %s -n %s", kind, name, namespace)
			switch {
			case kind == "deployment" && others:
				first = append(first, "kubectl rollout restart "+what)
			case kind == "deployment" || kind == "statefulset":
				n := c.Replicas(b.Workload)
				first = append(first, fmt.Sprintf("kubectl scale %s --replicas %d", what, n+1))
				last = append(last, fmt.Sprintf("kubectl scale %s --replicas %d", what, n))
			default: // pods of other kinds cannot be moved this way
				continue
			}
			first = append(first, "kubectl rollout status "+what+" --timeout 5m")
		}
	}
	if len(held) > 0 && others {
		first = slices.Insert(first, 0, "kubectl cordon "+strings.Join(held, " "))
	}
	return first, last
}

// planScenarioHeader is the format string for the beginning of a maintenance plan's scenario.
const planScenarioHeader = `ksim: 1
name: maintenance
title: Each node is drained, upgraded and put back
cluster: %s
params:
  off: %s # how long the upgrade of a node takes
  recovered: >- # no other node is drained before this holds
    pods.ready().filter(p, has(p.metadata.ownerReferences) && p.metadata.ownerReferences.exists(o,
    o.kind in ["ReplicaSet", "StatefulSet"])).size() >= %d
    && api.ready.all(m, %[4]sapi.ready[m]) && etcd.members.all(m, %[4]setcd.members[m].up)
steps:
  - name: how a node is upgraded
    at: 1m
    run: |
      upgrade() {
        if ! kubectl drain $1%[5]s10m; then
          kubectl uncordon $1
          return 1
        fi
        fault reboot $1 --for ${off}
        wait ${off}
        until kubectl wait --for=condition=Ready node/$1 --timeout=10m; do sleep 5; done
        kubectl uncordon $1
      }
`

// scenarioYAML returns the scenario that simulates the plan. serving is the number of pods that must be ready before
// each drain.
func (p *MaintenancePlan) scenarioYAML(c *scenario.Copy, serving int, off time.Duration) string {
	text := strings.Builder{}
	unlessLost := "" // The plan does not wait for control plane machines that are already lost.
	if lost := c.Dump.LostControlPlaneMachines(); len(lost) > 0 {
		unlessLost = "m in " + asJSON(lost) + " || "
	}
	fmt.Fprintf(&text, planScenarioHeader, c.ClusterSection(), strings.Replace(off.String(), "m0s", "m", 1), serving, unlessLost,
		c.Dump.DrainFlags())
	step := func(name string, commands ...string) {
		fmt.Fprintf(&text, "  - name: %s\n    when: ${recovered}\n    run: |\n      %s\n", asJSON(name),
			strings.Join(commands, "\n      "))
	}
	prepared := len(p.First) == 0
	for _, s := range p.Stages {
		if len(s.Budgets) > 0 && !prepared {
			prepared = true
			step("unblock the remaining drains", p.First...)
		}
		step(s.Node, "upgrade "+s.Node)
	}
	step("everything is back", append(slices.Clone(p.Last), "kubectl get nodes")...)
	return text.String()
}

func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return "" // unreachable: only strings are marshaled
	}
	return string(text)
}
