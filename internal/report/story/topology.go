package story

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/layout"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
)

// Topology describes the placement of a cluster's machines and the resulting fault tolerance.
type Topology struct {
	Name     string          `json:"name"`
	Title    string          `json:"title"`
	Machines []PlacedMachine `json:"machines"`
	Etcd     Quorum          `json:"etcd"`
	Address  []string        `json:"address"` // the machines through which clients reach the API
	// how clients reach the API if the machines in Address run no load balancer, for example through DNS
	Through string `json:"through,omitempty"`
	// the virtual IP moves between zones, so they must share a subnet
	OneSubnet bool                   `json:"needsOneSubnet"`
	Single    []SinglePointOfFailure `json:"singlePointsOfFailure"`
	Links     []ZoneLink             `json:"links,omitempty"`
	// a provider runs the control plane, which is assumed never to fail; Etcd and Address then describe ksim's stand-in for it
	Managed bool `json:"managed,omitempty"`
}

// ZoneLink is a pair of zones with a custom one-way latency.
type ZoneLink struct {
	Between [2]string `json:"between"`
	Latency Latency   `json:"latency"`
}

// Latency is the median and the 99th percentile of a delay, in seconds. P99 is 0 if the delay is constant.
type Latency struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99,omitempty"`
}

// String returns a text such as "40 ms" or "1 ms (p99 8 ms)".
func (l Latency) String() string {
	format := func(seconds float64) string {
		return runner.FormatLatency(time.Duration(math.Round(seconds * float64(time.Second))))
	}
	if l.P99 == 0 {
		return format(l.P50)
	}
	return fmt.Sprintf("%s (p99 %s)", format(l.P50), format(l.P99))
}

// PlacedMachine is a machine with its zone, its roles and the programs that it runs.
type PlacedMachine struct {
	Name    string   `json:"name"`
	Zone    string   `json:"zone"`
	Runs    []string `json:"runs"`
	Roles   []string `json:"roles"`
	Fsync   *Latency `json:"fsync,omitempty"` // nil unless the machine has its own disk settings
	Managed bool     `json:"managed,omitempty"`
}

func placeMachine(cluster *spec.ClusterSpec, m spec.Machine) PlacedMachine {
	placed := PlacedMachine{Name: m.Name, Zone: m.Zone, Runs: cluster.ServerProcessNames(m), Roles: m.RoleNames(), Managed: m.Managed}
	if m.Disk != nil {
		placed.Fsync = &Latency{m.Disk.FsyncLatency.Seconds(), m.Disk.FsyncLatencyP99.Seconds()}
	}
	return placed
}

func (m *PlacedMachine) runsProgram(program string) bool { return slices.Contains(m.Runs, program) }

func (m *PlacedMachine) hasOnlyRole(role spec.Role) bool {
	return slices.Equal(m.Roles, []string{string(role)})
}

// Quorum describes the size and fault tolerance of an etcd cluster.
type Quorum struct {
	Members  int `json:"members"`
	Majority int `json:"majority"`
	MayFail  int `json:"mayFail"`
}

// MinSizeWithSameTolerance returns the smallest number of members that tolerates as many failures.
func (q Quorum) MinSizeWithSameTolerance() int { return 2*q.MayFail + 1 }

// SinglePointOfFailure is a machine or zone without which the API is unavailable.
type SinglePointOfFailure struct {
	Failed  string   `json:"failed"` // the machine or zone, such as cp-1 or zone/a
	Because []string `json:"because"`
}

// TopologyOf analyzes a cluster spec for its quorum and single points of failure.
func TopologyOf(name, title string, cluster *spec.ClusterSpec) *Topology {
	t := &Topology{Name: name, Title: title, Single: []SinglePointOfFailure{}, Through: describeAPIAccess(cluster),
		OneSubnet: cluster.VirtualIPSpansZones(), Managed: cluster.HasManagedControlPlane()}
	for _, link := range cluster.Network.Links {
		t.Links = append(t.Links, ZoneLink{link.Between, Latency{link.Latency.Seconds(), link.LatencyP99.Seconds()}})
	}
	for _, m := range cluster.Machines() {
		if m.HasRole(spec.RoleAdmin) {
			continue
		}
		if m.HasRole(spec.RoleEtcd) {
			t.Etcd.Members++
		}
		t.Machines = append(t.Machines, placeMachine(cluster, m))
		if cluster.CanOwnAPIAddress(m) || m.Name == cluster.APIHost() ||
			m.HasRole(spec.RoleControlPlane) && (cluster.LoadBalancerKind() == spec.BalancerDNS || cluster.LoadBalancerKind().IsCloud()) {
			t.Address = append(t.Address, m.Name)
		}
	}
	t.Etcd.Majority = t.Etcd.Members/2 + 1
	t.Etcd.MayFail = t.Etcd.Members - t.Etcd.Majority
	for _, one := range t.SelfManagedMachines() {
		t.checkSinglePointOfFailure(one.Name, func(m *PlacedMachine) bool { return m.Name == one.Name })
	}
	for _, zone := range t.zones() {
		if zone != "" {
			t.checkSinglePointOfFailure("zone/"+zone, func(m *PlacedMachine) bool { return m.Zone == zone })
		}
	}
	return t
}

// describeAPIAccess says how clients reach the API servers in a cluster with per-node proxies, DNS load balancing or a cloud load balancer.
// It returns "" for other clusters.
func describeAPIAccess(c *spec.ClusterSpec) string {
	switch kind, lb := c.LoadBalancerKind(), c.LoadBalancer; {
	case kind == spec.BalancerPerNode && !slices.ContainsFunc(c.Workers(), func(m spec.Machine) bool { return !m.HasRole(spec.RoleControlPlane) }):
		return "from outside; each control plane node uses its own API server"
	case kind == spec.BalancerPerNode:
		return "from outside; each worker reaches all API servers through its own " + lb.PerNodeProxyProgram
	case kind == spec.BalancerDNS:
		return "through one DNS name; a dead server stays in the record"
	case kind.IsCloud():
		checked := lb.HealthCheck
		if checked == "tcp" {
			checked = "the port"
		}
		return fmt.Sprintf("through the cloud's load balancer, which is assumed never to fail; it checks %s every %s "+
			"and removes a server after %s", checked, FormatDuration(lb.Inter),
			FormatCountWithNoun(lb.Fall, "failure"))
	}
	return ""
}

// SelfManagedMachines returns the machines that the user operates, which excludes those of a managed control plane.
func (t *Topology) SelfManagedMachines() []PlacedMachine {
	return filter(t.Machines, func(m PlacedMachine) bool { return !m.Managed })
}

func (t *Topology) zones() (all []string) {
	for _, m := range t.SelfManagedMachines() {
		all = append(all, m.Zone)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// checkSinglePointOfFailure records the machine or zone named failed as a single point of failure if the API is unavailable without it.
// lost reports whether a machine is part of that failure.
func (t *Topology) checkSinglePointOfFailure(failed string, lost func(*PlacedMachine) bool) {
	left := filter(t.Machines, func(m PlacedMachine) bool { return !lost(&m) })
	running := func(program string) int {
		return len(filter(left, func(m PlacedMachine) bool { return m.runsProgram(program) }))
	}
	reached := slices.ContainsFunc(left, func(m PlacedMachine) bool { return slices.Contains(t.Address, m.Name) })
	onlyWay := "the only way to the API"
	// The nodes can still reach the remaining API servers, so only external clients would be cut off.
	if t.Through != "" && running("kube-apiserver") > 0 {
		onlyWay += " from outside"
	}
	var because []string
	switch {
	case !reached && len(t.Machines)-len(left) > 1:
		because = append(because, joinTruncatedList(t.Address, 8)+", "+onlyWay)
	case !reached:
		because = append(because, onlyWay)
	case running("kube-apiserver") == 0:
		because = append(because, "all API servers")
	}
	switch members := t.Etcd.Members - running("etcd"); {
	case members <= t.Etcd.MayFail:
	case t.Etcd.Members == 1:
		because = append(because, "the only etcd member")
	default:
		because = append(because, fmt.Sprintf("%d of %d etcd members: quorum is lost", members, t.Etcd.Members))
	}
	if because != nil {
		t.Single = append(t.Single, SinglePointOfFailure{failed, because})
	}
}

// SinglePointOfFailureNames returns the names of the machines and zones that are single points of failure.
func (t *Topology) SinglePointOfFailureNames() []string {
	var names []string
	for _, s := range t.Single {
		names = append(names, s.Failed)
	}
	return names
}

// ExampleFaultTarget returns a machine or zone whose failure is worth simulating. The result is shell-quoted where necessary.
func (t *Topology) ExampleFaultTarget() string {
	switch {
	case len(t.Single) > 0:
	case t.Managed && len(t.SelfManagedMachines()) > 0:
		return t.SelfManagedMachines()[0].Name
	// With kube-vip, target whichever node holds the virtual IP, because users notice only the loss of that node.
	case t.Machines[0].runsProgram("kube-vip"):
		return "'$(ssh lb hostname)'"
	default:
		return t.Machines[0].Name
	}
	return t.Single[len(t.Single)-1].Failed
}

// WriteTopology draws a topology as one box per zone, followed by its fault tolerance.
func WriteTopology(w io.Writer, t *Topology, style Style) { style.render(w, "topology", t) }

// draw renders a box for each zone, with as many side by side as fit.
func (t *Topology) draw(style Style) string {
	var boxes [][]string // each box is a title followed by its content lines
	for _, zone := range t.zones() {
		title := "zone " + zone
		if zone == "" {
			title = "no zone"
		}
		box := append([]string{style.Colorize(ToneStrong, title) + " "}, layout.FormatColumns(t.zoneRows(zone, style), math.MaxInt)...)
		boxes = append(boxes, box)
	}
	if t.Managed {
		boxes = append(boxes, []string{style.Colorize(ToneStrong, "provider") + " ", style.Colorize(ToneDetail, "API, etcd")})
	}
	width := 0
	for _, line := range slices.Concat(boxes...) {
		width = max(width, layout.Width(line))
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
			drawn = layout.JoinSideBySide(drawn, 2+i*(width+5), framed)
		}
		lines = append(lines, drawn...)
	}
	return strings.Join(lines, "\n")
}

// zoneRows returns a row for each machine of a zone and its programs, load balancers first. A machine with its own disk settings gets a
// second row for its fsync latency. Many workers are shown as a count.
func (t *Topology) zoneRows(zone string, style Style) [][]string {
	const most = 6 // A heuristic: up to this many workers are listed by name.
	const api = "kube-apiserver, kube-controller-manager, kube-scheduler"
	brief := strings.NewReplacer("etcd, "+api, "API, etcd", api, "API", ", keepalived", "",
		"kubelet", "pods")
	var balancers, planes, workers [][]string
	for _, m := range t.SelfManagedMachines() {
		tone := TonePlain
		if slices.Contains(t.SinglePointOfFailureNames(), m.Name) {
			tone = ToneFailure
		}
		row := []string{style.Colorize(tone, m.Name), style.Colorize(ToneDetail, brief.Replace(strings.Join(m.Runs, ", ")))}
		switch {
		case m.Zone != zone:
		case m.Fsync != nil:
			planes = append(planes, row, []string{"", style.Colorize(ToneDetail, "fsync "+m.Fsync.String())})
		case m.hasOnlyRole(spec.RoleWorker):
			workers = append(workers, row)
		case m.hasOnlyRole(spec.RoleLoadBalancer):
			balancers = append(balancers, row)
		default:
			planes = append(planes, row)
		}
	}
	if n := len(workers); n > most {
		workers = [][]string{{FormatCountWithNoun(n, "worker"), style.Colorize(ToneDetail, "pods")}}
	}
	return slices.Concat(balancers, planes, workers)
}
