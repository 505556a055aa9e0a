package story

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"time"

	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// This file counts nodes and pods over time, for failures that are too large to follow node by node.

// minNodesForLargeFailure is how many nodes a failure must affect to count as large. A heuristic: below this number, the timeline lists the
// nodes individually.
const minNodesForLargeFailure = similarEntryCollapseThreshold

// overloadCaveat is included in the report of every large failure.
const overloadCaveat = "Overload of the API servers and etcd is not modelled: they never run out of CPU or memory, and " +
	"API Priority and Fairness queues or rejects no request. A real cluster may be slower."

// LargeFailure describes a run in which many nodes were hit: they lost power, became NotReady, were cordoned, tainted NoExecute or
// deleted, or their kubelets evicted pods. Its JSON form is part of the output of "ksim run -o json".
type LargeFailure struct {
	Nodes int `json:"nodes"` // number of nodes that the failure affected at any time
	// Rows holds the node and pod counts, sampled at a round interval such as 30 s, from the start of the failure until the last change. A
	// row whose counts equal the previous row's is omitted.
	Rows       []CountsRow      `json:"counts"`
	Peak       FailureCounts    `json:"peak"`       // the maximum of each node and pod count, including at times that Rows omits
	RateLimits []RateLimitDelay `json:"rateLimits"` // the rate limits that delayed work after the failure began
	// Unfinished warns that the run may have ended before the node and pod counts settled, and says how to run for longer. It is empty if
	// there is no sign of that.
	Unfinished string `json:"unfinished,omitempty"`
	Caveat     string `json:"caveat"`
}

// CountsRow holds the numbers of affected nodes and pods at time T, which is measured from the start of the scenario.
type CountsRow struct {
	T runner.Seconds `json:"t"`
	FailureCounts
}

// FailureCounts counts the nodes, and the pods of all namespaces, at one moment.
type FailureCounts struct {
	NodesOff      int `json:"nodesOff"` // nodes whose machines are powered off, regardless of what the API shows
	NodesNotReady int `json:"nodesNotReady"`
	NodesTainted  int `json:"nodesTainted"` // nodes with a NoExecute taint, ignoring custom taints that predate the scenario
	NodesCordoned int `json:"nodesCordoned"`
	NodesDeleted  int `json:"nodesDeleted"` // nodes whose Node object has been deleted
	PodsNotReady  int `json:"podsNotReady"` // pods that the API shows as not ready, excluding Terminating and finished pods
	// PodsMissing counts the pods that StatefulSets ask for, but that are Terminating, have finished, or do not exist. It also counts the
	// failed pods that DaemonSets have not replaced yet.
	PodsMissing int `json:"podsMissing"`
	// cumulative number of pods evicted from lost or tainted nodes, by kubelets, or through the Eviction API.
	PodsEvicted int `json:"podsEvicted"`
	// Replacements are pods that a controller has created in place of others. Terminating ones are not counted.
	ReplacementsPending int `json:"replacementsPending"`
	ReplacementsReady   int `json:"replacementsReady"`
}

// countColumn is an index into countColumns.
type countColumn int

const (
	columnNodesOff countColumn = iota
	columnNodesNotReady
	columnNodesTainted
	columnNodesCordoned
	columnNodesDeleted
	columnPodsNotReady
	columnPodsMissing
	columnPodsEvicted
	columnReplacementsPending
	columnReplacementsReady
)

// countColumnSpec describes a field of FailureCounts as a column of a table.
type countColumnSpec struct {
	group, title string
	optional     bool // the column is left out if it is always zero
	field        func(*FailureCounts) *int
}

// countColumns describes all fields of FailureCounts.
var countColumns = [...]countColumnSpec{
	columnNodesOff:            {"nodes", "off", true, func(c *FailureCounts) *int { return &c.NodesOff }},
	columnNodesNotReady:       {"nodes", "NotReady", false, func(c *FailureCounts) *int { return &c.NodesNotReady }},
	columnNodesTainted:        {"nodes", "NoExecute", false, func(c *FailureCounts) *int { return &c.NodesTainted }},
	columnNodesCordoned:       {"nodes", "cordoned", true, func(c *FailureCounts) *int { return &c.NodesCordoned }},
	columnNodesDeleted:        {"nodes", "deleted", true, func(c *FailureCounts) *int { return &c.NodesDeleted }},
	columnPodsNotReady:        {"pods", "not ready", false, func(c *FailureCounts) *int { return &c.PodsNotReady }},
	columnPodsMissing:         {"pods", "missing", true, func(c *FailureCounts) *int { return &c.PodsMissing }},
	columnPodsEvicted:         {"pods", "evicted", false, func(c *FailureCounts) *int { return &c.PodsEvicted }},
	columnReplacementsPending: {"replacements", "Pending", false, func(c *FailureCounts) *int { return &c.ReplacementsPending }},
	columnReplacementsReady:   {"replacements", "ready", false, func(c *FailureCounts) *int { return &c.ReplacementsReady }},
}

// DescribeLargeFailure returns a run's counts of affected nodes and pods over time, and the rate limits that caused delays. It returns nil
// if only a few nodes were affected.
func DescribeLargeFailure(run *RunRecord) *LargeFailure {
	if run.IsSummary() {
		return run.summary.LargeFailure
	}
	nodes := map[string]bool{}
	for _, c := range run.Changes {
		if c.Kind == NodeChange {
			nodes[c.Name] = true
		}
	}
	hit, began := run.affectedNodes(nodes)
	if len(hit) < minNodesForLargeFailure {
		return nil
	}
	counter := &failureCounter{runIndex: newRunIndex(run)}
	counter.countNodes(nodes)
	counter.countPods()
	counter.countMissingStatefulSetPods()
	counter.countMissingDaemonPods()
	counter.countEvictions()
	perSecond, peak := counter.countsOverTime(began)
	l := &LargeFailure{Nodes: len(hit), Rows: selectRows(perSecond), Peak: peak, RateLimits: run.rateLimitDelays(began),
		Caveat: overloadCaveat}
	if !run.Paused && run.Interruption == "" {
		l.Unfinished = l.describeUnfinished(counter.runIndex, hit, began)
	}
	return l
}

// affectedNodes returns those of the given nodes that were hit after time zero, as LargeFailure defines it, and when the first one was.
func (r *RunRecord) affectedNodes(nodes map[string]bool) (hit map[string]bool, began sim.Time) {
	hit, began = map[string]bool{}, neverHappenedTime
	add := func(node string, at sim.Time) {
		if nodes[node] && at > r.Start {
			hit[node] = true
			began = min(began, at)
		}
	}
	for _, c := range slices.Concat(r.Changes, r.TaintChanges) {
		if _, counted := nodeColumn(c); counted || c.State == NodeDeleted {
			add(c.Name, c.Time)
		}
	}
	for e := range elementPointers(r.Trace) {
		if isKubeletEviction(e) {
			add(e.Machine, e.T)
		}
	}
	return hit, began
}

// isKubeletEviction reports whether e is an eviction by a kubelet. Rejections of new pods have the same reason, and are excluded.
func isKubeletEviction(e *sim.Event) bool { return e.Reason == "Evicted" && e.How != "Rejected" }

// nodeColumn returns the column of FailureCounts that a change affects, or -1 if there is none. counted reports whether the node is
// counted in that column after the change.
func nodeColumn(c StateChange) (column countColumn, counted bool) {
	switch c.Kind {
	case PowerChange:
		return columnNodesOff, c.State == MachineDown
	case NodeChange:
		return columnNodesNotReady, c.State == NodeNotReady || c.State == NodeUnknown
	case TaintChange:
		return columnNodesTainted, c.State == NodeTainted
	case CordonChange:
		return columnNodesCordoned, c.State == NodeCordoned
	}
	return -1, false
}

// failureCounter records when the numbers of affected nodes and pods go up or down.
type failureCounter struct {
	*runIndex
	countChanges []countChange
}

type countChange struct {
	at     sim.Time
	column countColumn
	delta  int
}

// count adds 1 to a column for the interval [from, to). to may be neverHappenedTime.
func (f *failureCounter) count(column countColumn, from, to sim.Time) {
	if from < to {
		f.countChanges = append(f.countChanges, countChange{from, column, 1}, countChange{to, column, -1})
	}
}

func (f *failureCounter) countNodes(nodes map[string]bool) {
	type cell struct {
		node   string
		column countColumn
	}
	counted := map[cell]bool{}
	set := func(c cell, at sim.Time, is bool) {
		if is && !counted[c] {
			f.countChanges = append(f.countChanges, countChange{at, c.column, 1})
		} else if !is && counted[c] {
			f.countChanges = append(f.countChanges, countChange{at, c.column, -1})
		}
		counted[c] = is
	}
	for _, c := range slices.Concat(f.run.Changes, f.run.TaintChanges) {
		if column, is := nodeColumn(c); column >= 0 && nodes[c.Name] {
			set(cell{c.Name, column}, c.Time, is)
		}
		if c.Kind == NodeChange {
			set(cell{c.Name, columnNodesDeleted}, c.Time, c.State == NodeDeleted)
		}
		if c.State == NodeDeleted {
			set(cell{c.Name, columnNodesCordoned}, c.Time, false)
		}
	}
}

func (f *failureCounter) countPods() {
	for _, p := range f.run.Pods {
		end := min(p.MarkedForDeletionAt, p.RemovedAt, cmp.Or(p.finishedAt, neverHappenedTime))
		isReplacement := f.predecessorByPod[p] != nil
		if isReplacement {
			f.count(columnReplacementsPending, p.CreatedAt, min(end, cmp.Or(p.leftPendingAt, neverHappenedTime)))
		}
		for i, status := range p.StatusChanges {
			until := end
			if i+1 < len(p.StatusChanges) {
				until = min(end, p.StatusChanges[i+1].Time)
			}
			if !status.Ready {
				f.count(columnPodsNotReady, status.Time, until)
			} else if isReplacement {
				f.count(columnReplacementsReady, status.Time, until)
			}
		}
	}
}

// allEventsSinceStart returns the events of all levels from time zero on, or none if the run has no full trace.
func (r *runIndex) allEventsSinceStart() iter.Seq[sim.Event] {
	return func(yield func(sim.Event) bool) {
		log := r.run.FullTrace
		if log == nil {
			return
		}
		before := sort.Search(log.Len(), func(i int) bool { return log.TimeOf(sim.EventID(i+1)) >= r.run.Start })
		for id := before + 1; id <= log.Len(); id++ {
			if !yield(log.Event(sim.EventID(id))) {
				return
			}
		}
	}
}

// countEvictions counts each evicted pod from the time at which its eviction became visible in the API. If the controller is throttled,
// that is later than its decision to evict the pod.
func (f *failureCounter) countEvictions() {
	evicted := map[*PodLifecycle]bool{}
	for e := range f.allEventsSinceStart() { // Scan the events of all levels, because a drain's evictions are below LevelSignificant.
		byController := eventCategoriesByReason[e.Reason] == &evictionCategory && e.Level >= sim.LevelSignificant && e.How != howEvictionCanceled
		byAPI := (e.Reason == "MarkedForDeletion" || e.Reason == "Deleted") && e.Name == "eviction"
		if !byController && !byAPI && !isKubeletEviction(&e) {
			continue
		}
		p := f.podAt(e.Object, e.T)
		if p == nil || evicted[p] {
			continue
		}
		evicted[p] = true
		visibleAt := min(p.MarkedForDeletionAt, p.RemovedAt)
		if isKubeletEviction(&e) && p.finishedAt != 0 { // A kubelet eviction shows in the API as a terminal phase, not as a deletion.
			visibleAt = min(visibleAt, p.finishedAt)
		}
		f.count(columnPodsEvicted, visibleAt, neverHappenedTime)
	}
}

// countsOverTime returns the node and pod counts at the end of each second in which they changed, and their peaks. Both cover the time from
// began to the end of the run.
func (f *failureCounter) countsOverTime(began sim.Time) (perSecond []CountsRow, peak FailureCounts) {
	slices.SortFunc(f.countChanges, func(a, b countChange) int { return cmp.Compare(a.at, b.at) })
	var counts FailureCounts
	for i, step := range f.countChanges {
		if step.at > f.run.Start.Add(f.run.Duration) {
			break
		}
		*countColumns[step.column].field(&counts) += step.delta
		if step.at < began || i+1 < len(f.countChanges) && f.countChanges[i+1].at == step.at {
			continue
		}
		for _, column := range countColumns {
			*column.field(&peak) = max(*column.field(&peak), *column.field(&counts))
		}
		second := runner.Seconds(min(roundUp(f.sinceScenarioStart(step.at), time.Second), f.run.Duration))
		if n := len(perSecond); n > 0 && perSecond[n-1].T == second {
			perSecond = perSecond[:n-1]
		}
		perSecond = append(perSecond, CountsRow{second, counts})
	}
	return perSecond, peak
}

func roundUp(d, unit time.Duration) time.Duration { return (d + unit - 1) / unit * unit }

// selectRows thins out the rows so that the table stays short. It keeps the first and the last change, and samples those between them at
// the shortest round interval, such as 30 s or 5 min, that gives few enough rows.
func selectRows(perSecond []CountsRow) []CountsRow {
	const most = 14 // The maximum number of rows. A heuristic: with its heading, the table fits on a small terminal.
	perSecond = slices.CompactFunc(perSecond, func(a, b CountsRow) bool { return a.FailureCounts == b.FailureCounts })
	intervals := []time.Duration{5 * time.Second, 10 * time.Second, 30 * time.Second, time.Minute, 2 * time.Minute,
		5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute}
	rows := perSecond
	for i := 0; len(rows) > most; i++ {
		if i == len(intervals) {
			intervals = append(intervals, 2*intervals[i-1])
		}
		rows = rowsAtInterval(perSecond, intervals[i])
	}
	return rows
}

func rowsAtInterval(changes []CountsRow, interval time.Duration) []CountsRow {
	rows := []CountsRow{changes[0]}
	for i := 1; i < len(changes); i++ {
		row := changes[i]
		if i+1 < len(changes) {
			row.T = runner.Seconds(roundUp(time.Duration(row.T), interval))
			if changes[i+1].T <= row.T {
				continue
			}
		}
		if row.FailureCounts != rows[len(rows)-1].FailureCounts {
			rows = append(rows, row)
		}
	}
	return rows
}

// CountsTable is the table of a LargeFailure, as text.
type CountsTable struct {
	Groups []ColumnGroup // the headings above Titles
	Titles []string      // the headings of the columns after the first
	Rows   [][]string    // the first cell of each row is its time
	Legend string        // explains the columns whose title is not enough; may be empty
}

// ColumnGroup is a heading that spans several columns.
type ColumnGroup struct {
	Title   string
	Columns int
}

// Table returns the node and pod counts over time as a table. Its last row holds the peak of each column.
func (l *LargeFailure) Table() CountsTable {
	return l.tableOf(func(countColumnSpec) bool { return true })
}

// tableOf is like Table, but has only those of its columns for which include returns true.
func (l *LargeFailure) tableOf(include func(countColumnSpec) bool) CountsTable {
	var t CountsTable
	for _, row := range l.Rows {
		t.Rows = append(t.Rows, []string{FormatClock(time.Duration(row.T))})
	}
	t.Rows = append(t.Rows, []string{"peak"})
	if l.Peak.PodsMissing > 0 {
		t.Legend = "Missing pods belong to StatefulSets or DaemonSets. A StatefulSet replaces a pod only after the old one is gone. By " +
			"default, it also waits until all pods with lower ordinals are ready. A DaemonSet waits longer after each failed pod, up to 15 min."
	}
	all := append(slices.Clone(l.Rows), CountsRow{FailureCounts: l.Peak})
	for _, column := range countColumns {
		if !include(column) || column.optional && *column.field(&l.Peak) == 0 {
			continue
		}
		if n := len(t.Groups); n == 0 || t.Groups[n-1].Title != column.group {
			t.Groups = append(t.Groups, ColumnGroup{Title: column.group})
		}
		t.Groups[len(t.Groups)-1].Columns++
		t.Titles = append(t.Titles, column.title)
		for i := range all {
			t.Rows[i] = append(t.Rows[i], formatThousands(*column.field(&all[i].FailureCounts)))
		}
	}
	return t
}
