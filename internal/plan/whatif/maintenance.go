package whatif

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
)

// Plan is an order in which each node is drained, upgraded and put back, and what happened when it was played.
type Plan struct {
	Stages     []Stage    `json:"stages"`
	First      []string   `json:"first"`      // commands before the first stage that a budget would block
	Last       []string   `json:"last"`       // commands after all stages, which undo some of First
	Took       float64    `json:"took"`       // seconds, of all stages
	EtcdLeader string     `json:"etcdLeader"` // the machine that led etcd in the beginning
	NeverSpare []string   `json:"neverSpare"` // workloads that have no pod to spare on any day
	Workloads  []Workload `json:"workloads"`  // that had too few pods for a while, the worst first
	Scenario   string     `json:"scenario"`   // that plays the plan
}

// Stage is the part of a plan that takes one node.
type Stage struct {
	Node    string     `json:"node"`
	Budgets []string   `json:"budgets"` // that block the drain without Plan.First
	Begins  float64    `json:"begins"`  // seconds after the beginning of the plan
	Took    float64    `json:"took"`    // until the next may begin
	Failed  string     `json:"failed,omitempty"`
	Exposed []Exposure `json:"exposed"`
}

// Exposure is a time in which a workload had no pod to spare: with one fewer it would have had none, or less than its
// budget wants. For etcd it is a member, and its majority.
type Exposure struct {
	Workload string  `json:"workload"`
	From     float64 `json:"from"` // seconds after the beginning of the plan
	To       float64 `json:"to"`
}

// MaintenanceEvents lists the drains that a plan for the whole cluster is made of. Of a large cluster it lists the same
// nodes as Events; left is how many others there are.
func MaintenanceEvents(d *dump.Dump) (all []Event, left int) {
	for _, master := range d.Masters() {
		all = append(all, Event{Set: "drain", To: strings.Replace(master, "control-plane/", "node/", 1)})
	}
	events, left := Events(d)
	for _, e := range events {
		if e.Set == "drain" {
			all = append(all, e)
		}
	}
	return all, left
}

// Maintain makes a plan for the nodes that were drained in cases, and plays it. Each node is off for a while.
func Maintain(d *dump.Dump, cases []*Case, off time.Duration, progress func(time.Duration) bool) (*Plan, error) {
	s, err := scenario.FromDump(d, nil)
	if err != nil {
		return nil, err
	}
	before, err := begin(s, progress)
	if err != nil {
		return nil, err
	}
	defer before.run.Kernel.Close()
	p := &Plan{EtcdLeader: before.leader()}
	p.Stages = order(d, cases, p.EtcdLeader)
	p.First, p.Last = unblock(d, cases, p.Stages)
	p.Scenario = p.script(d, before.serving(), off)
	s, err = scenario.Parse(scenario.Source{Name: "maintenance.yaml", Data: []byte(p.Scenario), Dump: d})
	if err != nil {
		return nil, err
	}
	t, err := begin(s, progress)
	if err != nil {
		return nil, err
	}
	r, w := t.run, newWatch(t)
	defer r.Kernel.Close()
	for !r.Ended() {
		if err := r.Step(); err != nil {
			return nil, err
		}
		w.look(r.Now())
	}
	w.end()
	p.NeverSpare, p.Workloads = w.never, w.workloads()
	p.judge(r.Finish().Steps, w.exposed)
	return p, nil
}

// order puts the control plane nodes first, the leader of etcd as the last of them, and nodes whose drain a budget
// blocks at the end. Of the others those come one after the other that share the fewest workloads.
func order(d *dump.Dump, cases []*Case, leader string) []Stage {
	var first, free, held []*Case
	masters := d.Masters()
	for _, node := range slices.Concat(masters, d.Workers(d.Nodes())) {
		name := node[strings.Index(node, "/")+1:]
		i := slices.IndexFunc(cases, func(c *Case) bool { return c.Drained == "node/"+name })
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
	slices.SortStableFunc(first, func(a, b *Case) int { return leads(a, leader) - leads(b, leader) })
	last := &Case{}
	for len(free) > 0 {
		last = slices.MinFunc(free, func(a, b *Case) int { return shared(last, a) - shared(last, b) })
		first = append(first, last)
		free = slices.DeleteFunc(free, func(c *Case) bool { return c == last })
	}
	var stages []Stage
	for _, c := range append(first, held...) {
		s := Stage{Node: strings.TrimPrefix(c.Drained, "node/"), Budgets: []string{}, Exposed: []Exposure{}}
		for _, b := range c.BlockedDrains {
			if !slices.Contains(s.Budgets, b.Budget) {
				s.Budgets = append(s.Budgets, b.Budget)
			}
		}
		stages = append(stages, s)
	}
	return stages
}

// leads returns 1 if the drained node runs the leader of etcd, 0 if not.
func leads(c *Case, leader string) int {
	if c.Drained == "node/"+leader {
		return 1
	}
	return 0
}

// shared returns how many workloads lose pods in both cases.
func shared(a, b *Case) (n int) {
	for _, w := range a.Workloads {
		if slices.ContainsFunc(b.Workloads, func(other Workload) bool { return other.Name == w.Name }) {
			n++
		}
	}
	return n
}

// unblock returns the commands that let the blocked drains end, and those that undo them. If there are other workers,
// the blocked nodes take no new pods, and a Deployment starts its pods elsewhere before the old ones go. Otherwise, and
// for a StatefulSet, there is one more pod for the time of the drains.
func unblock(d *dump.Dump, cases []*Case, stages []Stage) (first, last []string) {
	first, last = []string{}, []string{}
	var held, known []string
	for _, s := range stages {
		if len(s.Budgets) > 0 {
			held = append(held, s.Node)
		}
	}
	others := slices.ContainsFunc(d.Workers(d.Nodes()), func(node string) bool {
		return !slices.Contains(held, strings.TrimPrefix(node, "node/"))
	})
	for _, s := range stages {
		if len(s.Budgets) == 0 {
			continue
		}
		i := slices.IndexFunc(cases, func(c *Case) bool { return c.Drained == "node/"+s.Node })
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
				n := d.Replicas(b.Workload)
				first = append(first, fmt.Sprintf("kubectl scale %s --replicas %d", what, n+1))
				last = append(last, fmt.Sprintf("kubectl scale %s --replicas %d", what, n))
			default: // nothing replaces its pods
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

// heading is the beginning of a plan's scenario.
const heading = `ksim: 1
name: maintenance
title: Each node is drained, upgraded and put back
cluster: {dump: %s}
params:
  off: %s # how long the upgrade of a node takes
  recovered: >- # no other node is drained before this holds
    pods.ready().filter(p, has(p.metadata.ownerReferences) && p.metadata.ownerReferences.exists(o,
    o.kind in ["ReplicaSet", "StatefulSet"])).size() >= %d
    && api.ready.all(m, api.ready[m]) && etcd.members.all(m, etcd.members[m].up)
steps:
  - name: how a node is upgraded
    at: 1m
    run: |
      upgrade() {
        if ! kubectl drain $1%s10m; then
          kubectl uncordon $1
          return 1
        fi
        fault reboot $1 --for ${off}
        wait ${off}
        until kubectl wait --for=condition=Ready node/$1 --timeout=10m; do sleep 5; done
        kubectl uncordon $1
      }
`

// script writes the scenario that plays the plan. serving is how many pods must be ready before each drain.
func (p *Plan) script(d *dump.Dump, serving int, off time.Duration) string {
	var files []string
	for _, f := range d.Files {
		files = append(files, filepath.Base(f.Name))
	}
	text := strings.Builder{}
	fmt.Fprintf(&text, heading, asJSON(files), strings.Replace(off.String(), "m0s", "m", 1), serving, d.DrainFlags())
	step := func(name string, commands ...string) {
		fmt.Fprintf(&text, "  - name: %s\n    when: ${recovered}\n    run: |\n      %s\n", asJSON(name),
			strings.Join(commands, "\n      "))
	}
	prepared := false
	for _, s := range p.Stages {
		if len(s.Budgets) > 0 && !prepared {
			prepared = true
			step("what lets the other drains end", p.First...)
		}
		step(s.Node, "upgrade "+s.Node)
	}
	step("all is back", append(slices.Clone(p.Last), "kubectl get nodes")...)
	return text.String()
}

func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return "" // cannot be: there is only text in it
	}
	return string(text)
}
