package review

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"

	template "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
)

// DrawingCSS is the CSS that the picture of a cluster needs in addition to the style sheets of package theme.
//
//go:embed drawing.css
var DrawingCSS string

// maxZonesInRow is the number of zones that fit side by side on a phone. With more, links are listed instead of drawn.
const maxZonesInRow = 4

// drawing is the picture of a cluster: its zones with their machines, and the links between the zones.
type drawing struct {
	Outside    []machineGroup // machines without a zone, and services that a provider runs
	Zones      []machineGroup
	ZonesInRow int
	Links      []zoneLink
	Settings   []string
}

// machineGroup is a zone, or another group of machines.
type machineGroup struct {
	Name     string
	Machines []machineBox
}

// machineBox is one machine, or several workers that are alike.
type machineBox struct {
	Name  string
	Roles string
	Note  string // the machine's load balancer processes, and its fsync latency if it overrides the default disk
}

// zoneLink is a line in the drawing that connects two zones and is labeled with the latency between them.
type zoneLink struct {
	from, to int // indexes of zones
	Text     string
}

// gridColumns returns the CSS grid-column value that draws a link from the center of one zone to the center of the other. Each zone spans
// two grid columns, and grid lines are numbered from 1.
func (l zoneLink) gridColumns() template.CSS {
	return template.CSS(fmt.Sprintf("%d / %d", 2*l.from+2, 2*l.to+2))
}

// DrawingHTML renders the picture of a cluster for a page that includes DrawingCSS.
func DrawingHTML(cluster *spec.ClusterSpec) (template.HTML, error) {
	var text strings.Builder
	err := render(&text, "", "drawing", nil, newDrawing(cluster))
	return template.HTML(text.String()), err
}

func newDrawing(cluster *spec.ClusterSpec) *drawing {
	d := &drawing{Settings: describeSettings(cluster)}
	byZone := map[string][]spec.Machine{}
	for _, m := range cluster.Machines() {
		if !m.HasRole(spec.RoleAdmin) && !m.Managed {
			byZone[m.Zone] = append(byZone[m.Zone], m)
		}
	}
	if services := providedServices(cluster); services != nil {
		d.Outside = append(d.Outside, machineGroup{Name: "assumed never to fail", Machines: services})
	}
	if machines := byZone[""]; machines != nil {
		d.Outside = append(d.Outside, machineGroup{Name: "in no zone", Machines: machineBoxes(cluster, machines)})
		delete(byZone, "")
	}
	zones := slices.Sorted(maps.Keys(byZone))
	for _, zone := range zones {
		d.Zones = append(d.Zones, machineGroup{Name: "zone " + zone, Machines: machineBoxes(cluster, byZone[zone])})
	}
	d.ZonesInRow = min(len(zones), maxZonesInRow)
	d.addLinks(&cluster.Network, zones)
	return d
}

// providedServices returns the parts of a cluster that are assumed never to fail.
func providedServices(cluster *spec.ClusterSpec) []machineBox {
	if cluster.HasManagedControlPlane() {
		return []machineBox{{Name: "the provider", Roles: "control plane, etcd, load balancer"}}
	}
	boxes := machineBoxes(cluster, slices.DeleteFunc(cluster.Machines(), func(m spec.Machine) bool { return !m.Managed }))
	switch kind := cluster.LoadBalancerKind(); {
	case kind.IsCloud():
		boxes = append(boxes, machineBox{Name: string(kind), Roles: "load balancer"})
	case kind == spec.BalancerDNS:
		boxes = append(boxes, machineBox{Name: "DNS", Roles: "round robin over the API servers"})
	}
	return boxes
}

// machineBoxes returns a box for each machine. Three or more identical machines that are only workers share a single box.
func machineBoxes(cluster *spec.ClusterSpec, machines []spec.Machine) []machineBox {
	var boxes []machineBox
	workersByNote := map[string][]machineBox{}
	for _, m := range machines {
		box := machineBox{Name: m.Name, Roles: describeRoles(m), Note: describeMachine(cluster, m)}
		if slices.Equal(m.Roles, []spec.Role{spec.RoleWorker}) {
			workersByNote[box.Note] = append(workersByNote[box.Note], box)
		} else {
			boxes = append(boxes, box)
		}
	}
	for _, note := range slices.Sorted(maps.Keys(workersByNote)) {
		if workers := workersByNote[note]; len(workers) > 2 {
			boxes = append(boxes, machineBox{Name: fmt.Sprintf("%d workers", len(workers)), Note: note})
		} else {
			boxes = append(boxes, workers...)
		}
	}
	return boxes
}

// describeRoles lists the roles of a machine, as in "control plane, etcd".
func describeRoles(m spec.Machine) string {
	return strings.ReplaceAll(strings.Join(m.RoleNames(), ", "), "-", " ")
}

// describeMachine returns a machine's load balancer processes and, if it overrides the default disk, its fsync latency.
func describeMachine(cluster *spec.ClusterSpec, m spec.Machine) string {
	notes := cluster.BalancerProcesses(m)
	if m.Disk != nil {
		notes = append(notes, describeDisk(*m.Disk))
	}
	return strings.Join(notes, ", ")
}

func describeDisk(disk spec.Disk) string {
	text := "fsync " + runner.FormatLatency(disk.FsyncLatency)
	if disk.FsyncLatencyP99 > 0 {
		text += " (p99 " + runner.FormatLatency(disk.FsyncLatencyP99) + ")"
	}
	return text
}

// addLinks adds the latency between each pair of zones to the drawing. If all pairs have the same latency, it is shown only once.
func (d *drawing) addLinks(network *spec.Network, zones []string) {
	var links []zoneLink
	for distance := 1; distance < len(zones); distance++ { // Links between adjacent zones come first, so that they share a row of the drawing.
		for from := range len(zones) - distance {
			to := from + distance
			links = append(links, zoneLink{from, to, describeLatency(network, zones[from], zones[to])})
		}
	}
	if links == nil {
		return
	}
	allAlike := !slices.ContainsFunc(links, func(l zoneLink) bool { return l.Text != links[0].Text })
	switch {
	case allAlike && len(zones) > maxZonesInRow:
		d.Settings = append(d.Settings, links[0].Text+" between any two zones")
	case allAlike && len(zones) > 2:
		d.Links = []zoneLink{{0, len(zones) - 1, links[0].Text + " between any two zones"}}
	default:
		for _, l := range links {
			l.Text = zones[l.from] + "–" + zones[l.to] + ": " + l.Text
			if len(zones) > maxZonesInRow {
				d.Settings = append(d.Settings, l.Text)
			} else {
				d.Links = append(d.Links, l)
			}
		}
	}
}

// describeLatency gives the latency between two zones, as in "40 ms one way".
func describeLatency(network *spec.Network, a, b string) string {
	text := runner.FormatLatency(network.LatencyBetween(a, b)) + " one way"
	p99 := network.CrossZoneLatencyP99
	if i := slices.IndexFunc(network.Links, func(l spec.Link) bool { return l.Connects(a, b) }); i >= 0 {
		p99 = network.Links[i].LatencyP99
	}
	if p99 > 0 {
		text += " (p99 " + runner.FormatLatency(p99) + ")"
	}
	return text
}

// describeSettings lists the settings of a cluster that the picture does not show.
func describeSettings(cluster *spec.ClusterSpec) []string {
	settings := []string{"Kubernetes " + cluster.KubernetesVersion}
	if !cluster.HasManagedControlPlane() {
		if trip := cluster.EtcdRoundTrip(); trip > 0 {
			settings = append(settings, "longest round trip between etcd members "+runner.FormatLatency(trip))
		}
		settings = append(settings, describeDisk(cluster.DiskOf(spec.Machine{})))
	}
	if p99 := cluster.Network.LatencyP99; p99 > 0 {
		settings = append(settings, "one-way p99 "+runner.FormatLatency(p99))
	}
	if load := cluster.BackgroundEtcdLoad; load != (spec.BackgroundEtcdLoad{}) {
		settings = append(settings, fmt.Sprintf("the load of %d nodes, and %d more writes per second",
			max(load.NodeCount, cluster.NodeCount()), load.ExtraWritesPerSecond))
	}
	for _, component := range slices.Sorted(maps.Keys(cluster.Flags)) {
		for _, f := range cluster.Flags[component] {
			settings = append(settings, component+" --"+f.Name+"="+f.Value)
		}
	}
	return settings
}
