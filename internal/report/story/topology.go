package story

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"ksim/internal/report/layout"
	"ksim/sim/cluster/spec"
)

// Topology is what follows from where the machines of a cluster stand.
type Topology struct {
	Name      string          `json:"name"`
	Title     string          `json:"title"`
	Machines  []PlacedMachine `json:"machines"`
	Etcd      Quorum          `json:"etcd"`
	Address   []string        `json:"address"`           // the machines at which clients reach the API
	Through   string          `json:"through,omitempty"` // how, if these machines have no load balancer
	OneSubnet bool            `json:"needsOneSubnet"`    // the shared address moves between zones
	Single    []SinglePoint   `json:"singlePointsOfFailure"`
}

// PlacedMachine is a machine and what runs on it.
type PlacedMachine struct {
	Name string   `json:"name"`
	Zone string   `json:"zone"`
	Runs []string `json:"runs"`
}

func (m *PlacedMachine) runs(program string) bool { return slices.Contains(m.Runs, program) }

// Quorum is what etcd needs.
type Quorum struct {
	Members  int `json:"members"`
	Majority int `json:"majority"`
	MayFail  int `json:"mayFail"`
}

// Enough is the smallest number of members of which as many may fail.
func (q Quorum) Enough() int { return 2*q.MayFail + 1 }

// SinglePoint is a machine or a zone without which the API does not work.
type SinglePoint struct {
	Failed  string   `json:"failed"` // cp-1, zone/a
	Because []string `json:"because"`
}

// TopologyOf examines a cluster.
func TopologyOf(name, title string, cluster *spec.Cluster) *Topology {
	t := &Topology{Name: name, Title: title, Single: []SinglePoint{}, Through: through(cluster),
		OneSubnet: cluster.Stretched()}
	for _, m := range cluster.Machines() {
		if m.Role == spec.RoleAdmin {
			continue
		}
		if m.Member {
			t.Etcd.Members++
		}
		t.Machines = append(t.Machines, PlacedMachine{m.Name, m.Zone, cluster.Serves(m)})
		if cluster.Holds(m) || m.Name == cluster.Server() ||
			m.Role == spec.RoleControlPlane && (cluster.Balancer() == spec.DNS || cluster.Balancer().Cloud()) {
			t.Address = append(t.Address, m.Name)
		}
	}
	t.Etcd.Majority = t.Etcd.Members/2 + 1
	t.Etcd.MayFail = t.Etcd.Members - t.Etcd.Majority
	for _, one := range t.Machines {
		t.lose(one.Name, func(m *PlacedMachine) bool { return m.Name == one.Name })
	}
	for _, zone := range t.zones() {
		if zone != "" {
			t.lose("zone/"+zone, func(m *PlacedMachine) bool { return m.Zone == zone })
		}
	}
	return t
}

// through says how clients reach the API servers where the load balancer has no address on a machine.
func through(c *spec.Cluster) string {
	switch kind, lb := c.Balancer(), c.LoadBalancer; {
	case kind == spec.PerNode:
		return "from outside; each worker asks all API servers through its own " + lb.Proxy
	case kind == spec.DNS:
		return "by one name; a dead one stays in the DNS record"
	case kind.Cloud():
		return fmt.Sprintf("through the cloud's load balancer, which is assumed never to fail; it checks %s every %s "+
			"and takes a server out after %s", strings.Replace(lb.Check, "tcp", "the port", 1), Span(lb.Inter),
			Count(lb.Fall, "failure"))
	}
	return ""
}

func (t *Topology) zones() (all []string) {
	for _, m := range t.Machines {
		all = append(all, m.Zone)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// lose notes why the API does not work without some machines, if it does not.
func (t *Topology) lose(failed string, lost func(*PlacedMachine) bool) {
	left := only(t.Machines, func(m PlacedMachine) bool { return !lost(&m) })
	running := func(program string) int {
		return len(only(left, func(m PlacedMachine) bool { return m.runs(program) }))
	}
	reached := slices.ContainsFunc(left, func(m PlacedMachine) bool { return slices.Contains(t.Address, m.Name) })
	var because []string
	switch {
	case !reached && len(t.Machines)-len(left) > 1:
		because = append(because, list(t.Address, 8)+", the only way to the API")
	case !reached && t.Through != "" && len(t.Address) == 1:
		because = append(because, "the only way to the API from outside")
	case !reached:
		because = append(because, "the only way to the API")
	case running("kube-apiserver") == 0:
		because = append(because, "all API servers")
	}
	switch members := t.Etcd.Members - running("etcd"); {
	case members <= t.Etcd.MayFail:
	case t.Etcd.Members == 1:
		because = append(because, "the only etcd member")
	default:
		because = append(because, fmt.Sprintf("%d of %d etcd members: no majority is left", members, t.Etcd.Members))
	}
	if because != nil {
		t.Single = append(t.Single, SinglePoint{failed, because})
	}
}

// SinglePoints names the machines and zones without which the API does not work.
func (t *Topology) SinglePoints() []string {
	var names []string
	for _, s := range t.Single {
		names = append(names, s.Failed)
	}
	return names
}

// Example names a machine or a zone whose failure is worth a look, as a word for a shell.
func (t *Topology) Example() string {
	switch {
	case len(t.Single) > 0:
	case t.Machines[0].runs("kube-vip"): // any node may have the address, and users notice only the loss of that one
		return "'$(ssh lb hostname)'"
	default:
		return t.Machines[0].Name
	}
	return t.Single[len(t.Single)-1].Failed
}

// TopologyText draws a topology for a person: a box for each zone, and what follows.
func TopologyText(w io.Writer, t *Topology, style Style) { style.fill(w, "topology", t) }

// draw draws a box for each zone, as many beside each other as fit.
func (t *Topology) draw(style Style) string {
	var boxes [][]string // a title, and what is inside
	width := 0
	for _, zone := range t.zones() {
		title := "zone " + zone
		if zone == "" {
			title = "no zone"
		}
		box := append([]string{style.paint(Strong, title) + " "}, layout.Columns(t.inside(zone, style), math.MaxInt)...)
		for _, line := range box {
			width = max(width, layout.Width(line))
		}
		boxes = append(boxes, box)
	}
	var lines []string
	for beside := range slices.Chunk(boxes, max((style.Width-2)/(width+5), 1)) {
		var drawn []string
		for i, box := range beside {
			framed := []string{"┌ " + box[0] + strings.Repeat("─", width+1-layout.Width(box[0])) + "┐"}
			for _, line := range box[1:] {
				framed = append(framed, "│ "+layout.Pad(line, width)+" │")
			}
			framed = append(framed, "└"+strings.Repeat("─", width+2)+"┘")
			drawn = layout.Join(drawn, 2+i*(width+5), framed)
		}
		lines = append(lines, drawn...)
	}
	return strings.Join(lines, "\n")
}

// inside returns the machines of a zone and what runs there, load balancers first. Many workers are counted.
func (t *Topology) inside(zone string, style Style) [][]string {
	const most = 6 // chosen: a few workers say more than their number
	const api = "kube-apiserver, kube-controller-manager, kube-scheduler"
	brief := strings.NewReplacer("etcd, "+api, "API, etcd", api, "API", ", keepalived", "",
		"kubelet", "pods")
	var balancers, planes, workers [][]string
	for _, m := range t.Machines {
		tone := Plain
		if slices.Contains(t.SinglePoints(), m.Name) {
			tone = Loss
		}
		row := []string{style.paint(tone, m.Name), style.paint(Explain, brief.Replace(strings.Join(m.Runs, ", ")))}
		switch {
		case m.Zone != zone:
		case m.runs("kubelet"):
			workers = append(workers, row)
		case m.runs("haproxy") && !m.runs("kube-apiserver"):
			balancers = append(balancers, row)
		default:
			planes = append(planes, row)
		}
	}
	if n := len(workers); n > most {
		workers = [][]string{{Count(n, "worker"), style.paint(Explain, "pods")}}
	}
	return slices.Concat(balancers, planes, workers)
}
