package scenario

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario/source"
	"ksim/sim/cluster/spec"
)

// maxWritesPerSecond limits the background write load on etcd. A heuristic: above this rate a real member's CPU becomes
// significant, and ksim does not model it.
const maxWritesPerSecond = 2000

// plainDelay is Delay without its methods, so that it is decoded as a plain struct.
type plainDelay Delay

// DecodeNode decodes a Delay from either a duration or a {p50, p99} map.
func (delay *Delay) DecodeNode(d *source.Decoder, n *source.Node) {
	if n.Kind == source.KindMap {
		d.Decode(n, (*plainDelay)(delay))
		return
	}
	d.DecodeValue(n, &delay.P50)
}

// Schema returns the JSON Schema of a Delay.
func (delay *Delay) Schema() map[string]any {
	return source.SchemaOrParamReference(source.DurationSchema(), source.Schema(reflect.TypeFor[plainDelay]()))
}

// checkNetworkDiskAndLoad validates the network, disk and load settings and stores them in the cluster spec.
func (c *validator) checkNetworkDiskAndLoad(in *ClusterSection, s *spec.ClusterSpec) {
	net, n := &in.Network, &s.Network
	n.Jitter, n.LossPerMillion = ptr.Deref(net.Jitter, defaultJitter), int64(net.Loss)
	disk := c.checkDisk(&in.Disk, defaultFsyncLatency)
	s.FsyncLatency, s.FsyncLatencyP99 = disk.FsyncLatency, disk.FsyncLatencyP99
	c.checkMachineDisks(in, s)
	c.checkLinks(net, s)
	// Decide whether network.p99 applies to network.latency (near), to network.betweenZones (far), or to both.
	near, far := net.P99, net.P99
	between := ptr.Deref(net.InterZoneLatency.P50, defaultInterZoneLatency)
	if net.InterZoneLatency.P50 != nil && net.Latency.P50 == nil {
		near = nil
	} else if between == 0 || ptr.Deref(far, 0) < between { // If betweenZones is 0, network.latency applies to all links.
		far = nil
	}
	n.Latency, n.LatencyP99 = c.checkDelay(&net.Latency, "latency", defaultNetworkLatency, near)
	n.CrossZoneLatency, n.CrossZoneLatencyP99 = c.checkDelay(&net.InterZoneLatency, "betweenZones", defaultInterZoneLatency, far)
	if net.P99 != nil && (near == nil || net.Latency.P99 != nil) && (far == nil || net.InterZoneLatency.P99 != nil) {
		c.errorf(net.P99, "p99: it is overridden by the p99 inside latency or betweenZones; keep only one")
	} else if net.P99 != nil && net.Latency.P99 != nil && net.InterZoneLatency.P50 == nil {
		c.warn(net.P99, 0, "p99: latency has its own, so this one applies only between zones; write it inside betweenZones")
	}
	c.warnIneffectiveLatency(net, s)
	s.BackgroundEtcdLoad = spec.BackgroundEtcdLoad{NodeCount: ptr.Deref(in.BackgroundLoad.HeartbeatingNodes, 0), ExtraWritesPerSecond: ptr.Deref(in.BackgroundLoad.WritesPerSecond, 0)}
	if nodes := s.BackgroundEtcdLoad.NodeCount; in.BackgroundLoad.HeartbeatingNodes != nil && (nodes < s.NodeCount() || nodes > maxWorkers) {
		c.errorf(in.BackgroundLoad.HeartbeatingNodes, "nodes: %d, want %d (the simulated nodes count, too) to %d", nodes, s.NodeCount(), maxWorkers)
	}
	if s.BackgroundEtcdLoad.ExtraWritesPerSecond < 0 || s.BackgroundEtcdLoad.ExtraWritesPerSecond > maxWritesPerSecond {
		c.errorf(in.BackgroundLoad.WritesPerSecond, "writes: %d, want 0 to %d a second", s.BackgroundEtcdLoad.ExtraWritesPerSecond, maxWritesPerSecond)
	}
}

// checkDisk validates the settings of a disk. defaultMedian applies if they give no fsync latency.
func (c *validator) checkDisk(in *Disk, defaultMedian time.Duration) (disk spec.Disk) {
	disk.FsyncLatency, disk.FsyncLatencyP99 = c.checkDelay(&in.Fsync, "fsync", defaultMedian, in.P99)
	if in.P99 != nil && in.Fsync.P99 != nil {
		c.errorf(in.P99, "p99: fsync already has a p99; keep only one")
	}
	return disk
}

// warnIneffectiveLatency warns when the latency or betweenZones setting does not apply where the author probably
// expects it to.
func (c *validator) warnIneffectiveLatency(net *Network, s *spec.ClusterSpec) {
	all, n := s.Machines(), s.Network
	zoned := slices.ContainsFunc(all, func(m spec.Machine) bool { return m.Zone != all[0].Zone })
	switch between := cmp.Or(net.InterZoneLatency.P50, net.InterZoneLatency.P99); {
	case !zoned && between != nil && (n.CrossZoneLatency > defaultInterZoneLatency || n.CrossZoneLatencyP99 > 0):
		c.warn(between, 0, "betweenZones: it has no effect, because no machine has a zone; add  zones: [a, b, c]  or "+
			"set latency")
	case zoned && between == nil && len(n.Links) == 0 && n.Latency > n.CrossZoneLatency:
		c.warn(net.Latency.P50, 0, "latency: it applies only within a zone, and the zones stay %s apart; set "+
			"betweenZones, too", FormatDuration(n.CrossZoneLatency))
	}
}

// checkDelay validates a Delay and returns its median and p99, where a p99 of 0 means none. siblingP99 is the p99 key
// of the enclosing section, used if the Delay has none of its own.
func (c *validator) checkDelay(t *Delay, what string, otherwise time.Duration, siblingP99 *time.Duration) (
	median, p99 time.Duration) {
	given := t.P99
	if given == nil {
		given = siblingP99
	}
	median, p99 = ptr.Deref(t.P50, otherwise), ptr.Deref(given, 0)
	switch {
	case given == nil:
	case median == 0:
		c.errorf(given, "p99: %s is 0, and a p99 needs a median above 0", what)
	case p99 < median:
		c.errorf(given, "p99: %s, want at least the median of %s, %s", FormatDuration(p99), what, FormatDuration(median))
	}
	return median, p99
}
