package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim/cluster/spec"
)

// LatencyHistogram counts request latencies, rounded to three significant digits and sorted in ascending order.
type LatencyHistogram []latencyBucket

type latencyBucket struct {
	Latency time.Duration
	Count   int
}

// Add records the latency of one request.
func (h *LatencyHistogram) Add(took time.Duration) {
	unit := time.Microsecond
	for took >= 1000*unit {
		unit *= 10
	}
	h.add(latencyBucket{took.Round(unit), 1})
}

// Merge adds all samples of another histogram, for computing percentiles over several runs.
func (h *LatencyHistogram) Merge(other LatencyHistogram) {
	for _, b := range other {
		h.add(b)
	}
}

func (h *LatencyHistogram) add(b latencyBucket) {
	i, found := slices.BinarySearchFunc(*h, b, func(a, b latencyBucket) int { return cmp.Compare(a.Latency, b.Latency) })
	if !found {
		*h = slices.Insert(*h, i, latencyBucket{Latency: b.Latency})
	}
	(*h)[i].Count += b.Count
}

// Percentile returns the given latency percentile, using the nearest-rank method. 100 gives the maximum. It returns 0
// if the histogram is empty.
func (h LatencyHistogram) Percentile(percent int) time.Duration {
	all := 0
	for _, b := range h {
		all += b.Count
	}
	slower := all * (100 - percent) / 100
	for _, b := range slices.Backward(h) {
		slower -= b.Count
		if slower < 0 {
			return b.Latency
		}
	}
	return 0
}

// FormatLatency formats a request latency for display, such as "4.2 ms", "31 ms" or "1.24 s".
func FormatLatency(d time.Duration) string {
	switch ms := d.Round(time.Millisecond); {
	case ms >= time.Second:
		return fmt.Sprintf("%g s", float64(d.Round(10*time.Millisecond).Milliseconds())/1000)
	case ms >= 10*time.Millisecond:
		return fmt.Sprintf("%d ms", ms.Milliseconds())
	}
	return fmt.Sprintf("%g ms", float64(d.Round(100*time.Microsecond).Microseconds())/1000)
}

// GuidelineViolation describes a published recommendation for etcd that a cluster does not meet.
type GuidelineViolation struct {
	Topic  string        `json:"topic"` // one of "round trip", "heartbeat", "election timeout" or "fsync"
	Actual time.Duration `json:"has"`   // the cluster's round-trip time between etcd members, or its p99 fsync latency
	Limit  time.Duration `json:"limit"`
	Says   string        `json:"says"`   // a sentence that compares the actual value with the limit
	Beyond string        `json:"beyond"` // a description of the consequences of exceeding the limit
	Source string        `json:"source"`
}

// MarshalJSON encodes the violation with its times in seconds.
func (v GuidelineViolation) MarshalJSON() ([]byte, error) { return marshalDurationsAsSeconds(v) }

// UnmarshalJSON decodes what MarshalJSON has encoded.
func (v *GuidelineViolation) UnmarshalJSON(text []byte) error {
	return unmarshalSecondsAsDurations(text, v)
}

// Published latency limits for etcd. OpenShift's round-trip limits assume etcd's default heartbeat interval.
const (
	recommendedEtcdRoundTrip = 33 * time.Millisecond
	maxEtcdRoundTrip         = 66 * time.Millisecond
	maxEtcdFsyncLatency      = 10 * time.Millisecond
	defaultEtcdHeartbeat     = 100 * time.Millisecond
	etcdTuningGuideURL       = "etcd.io/docs/v3.6/tuning"
)

// CheckEtcdGuidelines returns the published network and disk latency recommendations for etcd that the cluster violates
// even when healthy.
func CheckEtcdGuidelines(c *spec.ClusterSpec) (all []GuidelineViolation) {
	trip := c.EtcdRoundTrip().Round(time.Millisecond)
	heartbeat := etcdDurationFlag(c, "heartbeat-interval", defaultEtcdHeartbeat)
	election := etcdDurationFlag(c, "election-timeout", time.Second)
	if trip > recommendedEtcdRoundTrip && heartbeat <= defaultEtcdHeartbeat {
		limit, verb := recommendedEtcdRoundTrip, "suggests"
		if trip > maxEtcdRoundTrip {
			limit, verb = maxEtcdRoundTrip, "allows at most"
		}
		all = append(all, GuidelineViolation{"round trip", trip, limit,
			fmt.Sprintf("The round trip between etcd members is %s; OpenShift %s %s.", FormatLatency(trip), verb, FormatLatency(limit)),
			describeRoundTripCost(c, trip), "OpenShift documentation, etcd performance"})
	}
	if trip > 2*heartbeat { // etcd's tuning guide recommends a heartbeat interval of 0.5 to 1.5 round trips
		all = append(all, GuidelineViolation{"heartbeat", trip, 2 * heartbeat,
			fmt.Sprintf("etcd's heartbeat interval is %s; etcd recommends about one round trip (%s).", FormatLatency(heartbeat),
				FormatLatency(trip)),
			"This causes needless messages, but no elections: late heartbeats still arrive regularly.", etcdTuningGuideURL})
	}
	if 10*trip > election {
		all = append(all, GuidelineViolation{"election timeout", trip, election / 10,
			fmt.Sprintf("etcd's election timeout is %s; etcd requires ten round trips (%s).", FormatLatency(election),
				FormatLatency(10*trip)),
			fmt.Sprintf("Replacing a lost leader takes the timeout and three round trips (%s), and longer whenever the "+
				"votes split, which becomes common.", FormatLatency(election+3*trip)), etcdTuningGuideURL})
	}
	if p99, where := slowestEtcdDisks(c); p99 >= maxEtcdFsyncLatency {
		beyond := "Each write waits for one fsync, and for two more while etcd commits its database, which also blocks reads."
		if p99 > heartbeat {
			beyond += " The leader's heartbeats are late."
		}
		if p99 > election {
			beyond += " Followers may then time out and elect another leader."
		}
		if where != "" {
			beyond = "A slow member delays the requests that it serves, and all writes while it is the leader or is needed for the quorum."
		}
		all = append(all, GuidelineViolation{"fsync", p99, maxEtcdFsyncLatency,
			fmt.Sprintf("The p99 of fsync is %s%s; etcd recommends less than %s.", FormatLatency(p99), where, FormatLatency(maxEtcdFsyncLatency)), beyond,
			"etcd.io/docs/v3.6/faq"})
	}
	return all
}

// describeRoundTripCost describes how network latency delays etcd requests. trip is the longest round-trip time between two members.
func describeRoundTripCost(c *spec.ClusterSpec, trip time.Duration) string {
	members := c.EtcdMembers()
	for i, m := range members {
		isNear := func(other spec.Machine) bool {
			return 2*c.Network.LatencyBetween(m.Zone, other.Zone) <= recommendedEtcdRoundTrip
		}
		if len(c.Network.Links) > 0 && slices.ContainsFunc(members[:i], isNear) {
			return fmt.Sprintf("Some members are closer. A request waits for up to two such round trips (%s) if a distant member serves it, "+
				"is the leader, or is needed for the quorum.", FormatLatency(2*trip))
		}
	}
	return fmt.Sprintf("Each write and each linearizable read waits for up to two round trips in etcd (%s).", FormatLatency(2*trip))
}

// slowestEtcdDisks returns the highest p99 fsync latency among the etcd members. If some members are within etcd's limit, the second
// result names the slowest ones, as in " on witness"; otherwise it is "".
func slowestEtcdDisks(c *spec.ClusterSpec) (p99 time.Duration, where string) {
	var slowest []string
	someAreFast := false
	for _, m := range c.EtcdMembers() {
		disk := c.DiskOf(m)
		latency := max(disk.FsyncLatency, disk.FsyncLatencyP99)
		someAreFast = someAreFast || latency < maxEtcdFsyncLatency
		switch {
		case latency > p99:
			p99, slowest = latency, []string{m.Name}
		case latency == p99:
			slowest = append(slowest, m.Name)
		}
	}
	if someAreFast {
		where = " on " + strings.Join(slowest, ", ")
	}
	return p99, where
}

// etcdDurationFlag returns the value of an etcd flag that is given in milliseconds, or the default if the flag is not
// set.
func etcdDurationFlag(c *spec.ClusterSpec, name string, value time.Duration) time.Duration {
	for _, f := range c.Flags["etcd"] {
		if ms, err := strconv.Atoi(f.Value); f.Name == name && err == nil {
			value = time.Duration(ms) * time.Millisecond
		}
	}
	return value
}
