package studies

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"ksim/internal/plan/review"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// RecordedComparisonRuns holds the results of the runs behind ComputeTopologyDecisions, as gzipped JSON lines.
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

// baselineTopology is the reference topology in most of the predefined comparisons, so that they can share its runs.
const baselineTopology = "stacked-3-two-balancers"

// topologyDecisionSpecs lists the predefined topology comparisons, each with the design question that it answers.
var topologyDecisionSpecs = []struct{ name, question, topologies, settingOverrides string }{
	{"three-or-five", "Three control plane nodes or five?", "stacked-3 stacked-5", ""},
	{availabilityExample, "One control plane node with backups, or three?", "single " + baselineTopology, ""},
	{"all-in-one", "Are three machines with all roles enough?", "all-in-one-3 " + baselineTopology, ""},
	{"two-sites", "Can two sites survive the loss of one?", "two-locations-two-balancers two-sites-and-a-witness", ""},
	{"managed", "What does a managed control plane change?", baselineTopology + " managed", ""},
	{"one-balancer-or-two", "One load balancer or two?", "stacked-3 " + baselineTopology, ""},
	{"stacked-or-external", "Stacked or external etcd?", baselineTopology + " external-3+3-two-balancers", ""},
	{"distant-zones", "How far apart can the zones be?", baselineTopology, "network.betweenZones=1ms,5ms,25ms"},
	{"slow-disks", "How slow can etcd's disks be?", baselineTopology, "disk.fsync=1ms,10ms,100ms"},
	{"fast-failover", "Should dead nodes be noticed after 16 seconds instead of 50?", baselineTopology,
		"flags.kube-controller-manager.node-monitor-grace-period=50s,16s"},
	{"own-balancers", "Which load balancer, on our own machines?",
		baselineTopology + " stacked-3-keepalived stacked-3-kube-vip stacked-3-per-node", ""},
	{"dns-or-cloud", "Is DNS round robin or a cloud's load balancer as good?", baselineTopology + " stacked-3-dns stacked-3-aws", ""},
}

// availabilityExample names the only predefined topology comparison that also estimates downtime per year. The others leave it out, because
// the runs for that estimate take several times as long.
const availabilityExample = "one-or-three"

// ComputeTopologyDecisions computes the predefined topology comparisons in topologyDecisionSpecs. recording holds earlier results in the
// format of RecordedComparisonRuns, and only the runs that it lacks are simulated. needed is a new recording with exactly the runs that
// were used.
func ComputeTopologyDecisions(s *cli.Streams, recording []byte) (all []TopologyDecision, needed []byte, err error) {
	store, err := readRecordedRuns(recording)
	if err != nil {
		return nil, nil, fmt.Errorf("the recorded runs: %w", err)
	}
	start := func(work *cli.Executor, _ func() []string) (*batch.Batch, error) { return batch.New(work, store), nil }
	for _, a := range topologyDecisionSpecs {
		o := &TopologyCompareOptions{MaxFailures: DefaultSimultaneousFailures, TimeBudget: DefaultTimeBudget,
			Settings: strings.Fields(a.settingOverrides), Question: a.question}
		if a.name == availabilityExample {
			o.Availability = true
			o.MaxFailures = 1
			o.TimeBudget = 0
		}
		d, err := o.compare(s, strings.Fields(a.topologies), start)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, TopologyDecision{a.name, d})
	}
	needed, err = store.encodeUsed()
	return all, needed, err
}

// recordedRuns is a batch.Store for results in the format of RecordedComparisonRuns. It identifies a run only by its
// command line, because these comparisons read no files, and the results must stay usable when ksim is rebuilt.
type recordedRuns struct {
	mu                        sync.Mutex
	resultsByRun, usedResults map[string]json.RawMessage
}

// recordingHeader is the first line of a recording. Each further line is a recordedRun.
const recordingHeader = `{"ksim":"recorded","command":["topology","compare"]}`

type recordedRun struct {
	Result json.RawMessage `json:"result"`
	Run    string          `json:"run"`
}

// readRecordedRuns decodes a recording, which may be nil.
func readRecordedRuns(recording []byte) (*recordedRuns, error) {
	r := &recordedRuns{resultsByRun: map[string]json.RawMessage{}, usedResults: map[string]json.RawMessage{}}
	if recording == nil {
		return r, nil
	}
	reader, err := gzip.NewReader(bytes.NewReader(recording))
	if err != nil {
		return nil, err
	}
	for lines := json.NewDecoder(reader); lines.More(); {
		var line recordedRun
		if err := lines.Decode(&line); err != nil {
			return nil, err
		}
		if line.Run != "" { // Skip the header line, which has no Run.
			r.resultsByRun[line.Run] = line.Result
		}
	}
	return r, nil
}

// Load implements batch.Store.
func (r *recordedRuns) Load(run batch.RunIdentity) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	result, known := r.resultsByRun[run.Name]
	if known {
		r.usedResults[run.Name] = result
	}
	return result, nil
}

// Save implements batch.Store.
func (r *recordedRuns) Save(run batch.RunIdentity, result []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.resultsByRun[run.Name] = result
	r.usedResults[run.Name] = result
	return nil
}

// encodeUsed returns a recording of the runs that were loaded or saved.
func (r *recordedRuns) encodeUsed() ([]byte, error) {
	lines := []any{json.RawMessage(recordingHeader)}
	for _, run := range slices.Sorted(maps.Keys(r.usedResults)) {
		lines = append(lines, recordedRun{Result: r.usedResults[run], Run: run})
	}
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	if err := cli.WriteDocuments(writer, "jsonl", lines); err != nil {
		return nil, err
	}
	if err := writer.Close(); err != nil {
		return nil, err
	}
	return packed.Bytes(), nil
}
