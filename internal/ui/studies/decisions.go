package studies

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"ksim/internal/plan/outage"
	"ksim/internal/plan/review"
	"ksim/internal/ui/cli"
)

// RecordedComparisonRuns holds the results of the runs behind ComputeTopologyDecisions, gzipped, in the shard format.
// They take minutes to compute, so they are checked in. After a change to the simulation, record them again:
//
//	go test ./cmd/ksim -timeout 0 -run Documents -comparisons -update
//
// Without -update, that command verifies them.
//
//go:embed recorded.jsonl.gz
var RecordedComparisonRuns []byte // read-only

// TopologyDecision is a frequently requested topology comparison. The site has a page for it, and docs/decisions.md quotes it.
type TopologyDecision struct {
	Name string // name of the decision's page
	*review.Document
}

// baselineTopology appears in most decisions, so that they can share its runs.
const baselineTopology = "stacked-3-two-balancers"

// topologyDecisionSpecs lists the decisions. Simulating two simultaneous failures triples the runs and adds less than a minute
// a year, so it is done only where the design depends on them.
var topologyDecisionSpecs = []struct {
	name, question, topologies, settingOverrides string
	failures                                     int
}{
	{"one-or-three", "One control plane node with backups, or three?", "single " + baselineTopology, "", 1},
	{"one-balancer-or-two", "One load balancer or two?", "stacked-3 " + baselineTopology, "", 1},
	{"stacked-or-external", "Stacked or external etcd?", baselineTopology + " external-3+3-two-balancers", "", 2},
	{"distant-zones", "How far apart can the zones be?", baselineTopology, "network.betweenZones=1ms,5ms,25ms", 1},
	{"slow-disks", "How slow can etcd's disks be?", baselineTopology, "disk.fsync=1ms,10ms,100ms", 1},
	{"fast-failover", "Should dead nodes be noticed after 16 seconds instead of 50?", baselineTopology,
		"flags.kube-controller-manager.node-monitor-grace-period=50s,16s", 1},
	{"own-balancers", "Which load balancer, on our own machines?",
		baselineTopology + " stacked-3-keepalived stacked-3-kube-vip stacked-3-per-node", "", 1},
	{"dns-or-cloud", "Is DNS round robin or a cloud's load balancer as good?", baselineTopology + " stacked-3-dns stacked-3-aws", "",
		1},
}

// comparisonTimeBudget is the --budget of decisions. A heuristic: recording all of them takes less than ten minutes.
const comparisonTimeBudget = 10 * time.Second

// ComputeTopologyDecisions computes the decisions. It simulates only the runs that the recording lacks, and also returns a new
// recording with exactly the runs that were needed.
func ComputeTopologyDecisions(s *cli.Streams, recording []byte) (all []TopologyDecision, needed []byte, err error) {
	known, used := newShardResults(), map[string]json.RawMessage{}
	if recording != nil {
		reader, err := gzip.NewReader(bytes.NewReader(recording))
		if err != nil {
			return nil, nil, err
		}
		text, err := io.ReadAll(reader)
		if err != nil {
			return nil, nil, err
		}
		if _, err := known.read("recorded.jsonl.gz", text); err != nil {
			return nil, nil, err
		}
	}
	for _, a := range topologyDecisionSpecs {
		o := &TopologyCompareOptions{MaxFailures: a.failures, TimeBudget: comparisonTimeBudget, Settings: strings.Fields(a.settingOverrides), Question: a.question}
		o.onResult = func(run string, seen *outage.Observation) error {
			result, err := json.Marshal(seen)
			if err != nil {
				return err
			}
			used[run] = result
			known.runs[run] = result
			return nil
		}
		begin := func([]string) error {
			o.knownResults = known
			return nil
		}
		d, err := o.compare(s, strings.Fields(a.topologies), begin)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, TopologyDecision{a.name, d})
	}
	lines := []any{shardHeader{KsimVersion: "recorded", Command: []string{"topology", "compare"}}}
	for _, run := range slices.Sorted(maps.Keys(used)) {
		lines = append(lines, map[string]any{"run": run, "result": used[run]})
	}
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	if err := cli.WriteDocuments(writer, "jsonl", lines); err != nil {
		return nil, nil, err
	}
	if err := writer.Close(); err != nil {
		return nil, nil, err
	}
	return all, packed.Bytes(), nil
}
