package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ksim/sim/cluster/spec"
)

// Times counts how long requests took, to three significant digits. The shortest time comes first.
type Times []bucket

type bucket struct {
	Took  time.Duration
	Count int
}

// Add counts one request.
func (t *Times) Add(took time.Duration) {
	unit := time.Microsecond
	for took >= 1000*unit {
		unit *= 10
	}
	t.add(bucket{took.Round(unit), 1})
}

// Merge adds all the requests of another count, for percentiles over several runs.
func (t *Times) Merge(other Times) {
	for _, b := range other {
		t.add(b)
	}
}

func (t *Times) add(b bucket) {
	i, found := slices.BinarySearchFunc(*t, b, func(a, b bucket) int { return cmp.Compare(a.Took, b.Took) })
	if !found {
		*t = slices.Insert(*t, i, bucket{Took: b.Took})
	}
	(*t)[i].Count += b.Count
}

// Percentile returns the time within which that many percent of the requests were answered (by nearest rank). 100 gives
// the longest time. Without requests it is 0.
func (t Times) Percentile(percent int) time.Duration {
	all := 0
	for _, b := range t {
		all += b.Count
	}
	slower := all * (100 - percent) / 100
	for _, b := range slices.Backward(t) {
		if slower -= b.Count; slower < 0 {
			return b.Took
		}
	}
	return 0
}

// Latency writes the time of a request for people: 4.2 ms, 31 ms, 1.24 s.
func Latency(d time.Duration) string {
	switch ms := d.Round(time.Millisecond); {
	case ms >= time.Second:
		return fmt.Sprintf("%g s", float64(d.Round(10*time.Millisecond).Milliseconds())/1000)
	case ms >= 10*time.Millisecond:
		return fmt.Sprintf("%d ms", ms.Milliseconds())
	}
	return fmt.Sprintf("%g ms", float64(d.Round(100*time.Microsecond).Microseconds())/1000)
}

// Crossing is a published limit that a cluster exceeds.
type Crossing struct {
	Topic  string        `json:"topic"` // round trip, heartbeat, election timeout, fsync
	Has    time.Duration `json:"has"`   // the cluster's round trip, or the p99 of its fsync
	Limit  time.Duration `json:"limit"`
	Says   string        `json:"says"`   // a sentence with both numbers
	Beyond string        `json:"beyond"` // sentences about the consequences
	Source string        `json:"source"`
}

// MarshalJSON writes times in seconds.
func (c Crossing) MarshalJSON() ([]byte, error) { return inSeconds(c) }

// The published limits. OpenShift's are meant for etcd's default heartbeat.
const (
	suggestedRoundTrip = 33 * time.Millisecond
	longestRoundTrip   = 66 * time.Millisecond
	longestFsync       = 10 * time.Millisecond
	defaultHeartbeat   = 100 * time.Millisecond
	tuningGuide        = "etcd.io/docs/v3.6/tuning"
)

// Guidance returns the published limits for etcd's network and disks that a cluster exceeds while nothing is broken.
func Guidance(c *spec.Cluster) (all []Crossing) {
	trip := c.RoundTrip().Round(time.Millisecond)
	heartbeat := etcdTimer(c, "heartbeat-interval", defaultHeartbeat)
	election := etcdTimer(c, "election-timeout", time.Second)
	if trip > suggestedRoundTrip && heartbeat <= defaultHeartbeat {
		limit, verb := suggestedRoundTrip, "suggests"
		if trip > longestRoundTrip {
			limit, verb = longestRoundTrip, "allows at most"
		}
		all = append(all, Crossing{"round trip", trip, limit,
			fmt.Sprintf("The round trip between etcd members is %s; OpenShift %s %s.", Latency(trip), verb, Latency(limit)),
			fmt.Sprintf("Each write and each up-to-date read waits for up to two round trips in etcd (%s).", Latency(2*trip)),
			"OpenShift documentation, etcd performance"})
	}
	if trip > 2*heartbeat { // the guide wants a heartbeat of 0.5 to 1.5 round trips
		all = append(all, Crossing{"heartbeat", trip, 2 * heartbeat,
			fmt.Sprintf("etcd's heartbeat interval is %s; etcd advises about one round trip (%s).", Latency(heartbeat),
				Latency(trip)),
			"This causes needless messages, but no elections: late heartbeats still arrive regularly.", tuningGuide})
	}
	if 10*trip > election {
		all = append(all, Crossing{"election timeout", trip, election / 10,
			fmt.Sprintf("etcd's election timeout is %s; etcd requires ten round trips (%s).", Latency(election),
				Latency(10*trip)),
			fmt.Sprintf("Replacing a lost leader takes the timeout and three round trips (%s), and longer whenever the "+
				"votes split, which becomes common.", Latency(election+3*trip)), tuningGuide})
	}
	if p99 := max(c.Fsync, c.FsyncP99); p99 >= longestFsync {
		beyond := "Each write waits for one fsync, and for two more while etcd commits its database, which also blocks reads."
		if p99 > heartbeat {
			beyond += " The leader's heartbeats are late."
		}
		if p99 > election {
			beyond += " Followers may then time out and elect another leader."
		}
		all = append(all, Crossing{"fsync", p99, longestFsync,
			fmt.Sprintf("The p99 of fsync is %s; etcd advises less than %s.", Latency(p99), Latency(longestFsync)), beyond,
			"etcd.io/docs/v3.6/faq"})
	}
	return all
}

// etcdTimer returns the value of one of etcd's flags that are in milliseconds.
func etcdTimer(c *spec.Cluster, name string, value time.Duration) time.Duration {
	for _, f := range c.Flags["etcd"] {
		if ms, err := strconv.Atoi(f.Value); f.Name == name && err == nil {
			value = time.Duration(ms) * time.Millisecond
		}
	}
	return value
}
