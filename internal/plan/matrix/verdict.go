package matrix

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim/cluster/spec"
)

// verdictStatement is a candidate for a sentence of the verdict.
type verdictStatement struct {
	text                string
	describesDifference bool // true if the sentence describes a difference between the topologies
	alwaysIncluded      bool // true if the sentence is included even when it describes no difference
	isExplanation       bool // true if the sentence explains another one; it does not count towards targetVerdictSentences
}

// targetVerdictSentences is the number of sentences that a verdict aims for. From a longer one, sentences are dropped unless they describe
// a difference, are essential, or explain another sentence.
const targetVerdictSentences = 3

// verdict returns the conclusion of a comparison as a few sentences. Those that describe differences between the topologies come first.
func verdict(c *Comparison, studies []*Study) []string {
	statements := []verdictStatement{
		toleranceStatement(c, studies),
		singleFailureStatement(c, studies, API),
		quorumStatement(c, studies),
		podsStatement(c),
		singleFailureStatement(c, studies, Application),
		latencyStatement(c),
	}
	if !slices.ContainsFunc(statements, func(s verdictStatement) bool { return s.describesDifference }) {
		statements = append(statements, differingRowsStatement(c))
	}
	statements = slices.DeleteFunc(statements, func(s verdictStatement) bool { return s.text == "" })
	var first, rest []string
	spare := -targetVerdictSentences
	for _, s := range statements {
		if !s.isExplanation {
			spare++
		}
	}
	for _, s := range statements {
		switch {
		case s.describesDifference:
			first = append(first, s.text)
		case s.alwaysIncluded || s.isExplanation || spare <= 0:
			rest = append(rest, s.text)
		default:
			spare--
		}
	}
	return slices.Concat(notExaminedSentence(c), first, rest)
}

// clauseGroup is a piece of text together with the names, usually of topologies, to which it applies.
type clauseGroup struct {
	clause string
	names  []string
}

// groupClauses groups together the names that have the same clause, where clauses[i] belongs to names[i]. It skips empty clauses.
func groupClauses(names, clauses []string) []clauseGroup {
	var groups []clauseGroup
	for i, clause := range clauses {
		if clause == "" {
			continue
		}
		at := slices.IndexFunc(groups, func(g clauseGroup) bool { return g.clause == clause })
		if at < 0 {
			groups = append(groups, clauseGroup{clause: clause, names: []string{names[i]}})
		} else {
			groups[at].names = append(groups[at].names, names[i])
		}
	}
	return groups
}

// describeTopologies returns a phrase for the given topologies out of total, such as "stacked-3 and stacked-5". If the list has all of
// several topologies, the phrase is "both" or "all of them".
func describeTopologies(names []string, total int) string {
	switch {
	case len(names) < total || total == 1:
		return joinWords(names, "and")
	case total == 2:
		return "both"
	}
	return "all of them"
}

// joinClauses joins one clause for each topology into a sentence of the form "In a and b, ...; in c, ...".
func joinClauses(c *Comparison, clauses []string) verdictStatement {
	var parts []string
	groups := groupClauses(c.names(), clauses)
	for _, g := range groups {
		parts = append(parts, describeTopologies(g.names, len(clauses))+", "+g.clause)
	}
	if len(parts) == 0 {
		return verdictStatement{}
	}
	return verdictStatement{text: "In " + strings.Join(parts, "; in ") + ".", describesDifference: len(groups[0].names) < len(clauses)}
}

func (c *Comparison) names() []string {
	var names []string
	for _, column := range c.Columns {
		names = append(names, column.Name)
	}
	return names
}

// toleranceStatement says how many control plane nodes or etcd members each topology can lose.
func toleranceStatement(c *Comparison, studies []*Study) verdictStatement {
	namesByTolerance := map[int][]string{}
	most := 0
	one, several := "control plane node", "control plane nodes"
	for i, s := range studies {
		if !slices.ContainsFunc(s.analysis.machines, isControlPlaneOrMember) || !c.Columns[i].API.Complete {
			continue
		}
		if !s.topology.Spec.HasStackedEtcd() {
			one, several = "control plane node or etcd member", "control plane nodes or etcd members"
		}
		n := s.faultTolerance(c.Columns[i].API)
		namesByTolerance[n] = append(namesByTolerance[n], s.topology.Name)
		most = max(most, n)
	}
	if most == 0 {
		return verdictStatement{}
	}
	noun := several
	if most == 1 {
		noun = one
	}
	text := fmt.Sprintf("API writes survive the loss of any %s %s in %s", numberWord(most), noun,
		describeTopologies(namesByTolerance[most], len(studies)))
	for n := most - 1; n > 0; n-- {
		if names := namesByTolerance[n]; names != nil {
			text += fmt.Sprintf(", and of any %s in %s", numberWord(n), joinWords(names, "and"))
		}
	}
	if names := namesByTolerance[0]; names != nil {
		text += ", but one can be too many in " + joinWords(names, "and")
	}
	return verdictStatement{text: text + ".", describesDifference: len(namesByTolerance) > 1}
}

// faultTolerance returns how many control plane nodes and etcd members, in any combination, API writes are known to survive losing.
func (s *Study) faultTolerance(cuts CutSets) int {
	for _, set := range cuts.Sets {
		lost := filter(s.analysis.machinesOf(set.Example...), isControlPlaneOrMember)
		if !isZone(set.Example[0]) && len(lost) == set.Size {
			return set.Size - 1
		}
	}
	return s.searches[0].maxSetSize
}

func numberWord(n int) string {
	if words := []string{"no", "one", "two", "three", "four"}; n < len(words) {
		return words[n]
	}
	return fmt.Sprint(n)
}

// singleFailureStatement says how the loss of one machine or one zone affects the given subject, such as API writes.
func singleFailureStatement(c *Comparison, studies []*Study, subject Subject) verdictStatement {
	clauses := make([]string, len(studies))
	survivors := map[string][]int{} // column indexes of the topologies that survive any single loss, keyed by the verdict text that they share
	for i, s := range studies {
		clauses[i] = s.lastingDamageClause(c, i, subject)
		if clauses[i] == "" {
			clauses[i] = s.survivalClause(subject)
			if !c.Columns[i].cutSetsOf(subject).Complete {
				clauses[i] += " that was simulated"
			}
			survivors[clauses[i]] = append(survivors[clauses[i]], i)
		}
	}
	differs := false
	for _, columns := range survivors { // any order: each column is in one list
		errors, errorsDiffer := describeInterruptions(c, columns, subject)
		exceptions, exceptionsDiffer := describeExceptions(c, columns, subject)
		differs = differs || errorsDiffer || exceptionsDiffer
		for _, i := range columns {
			clauses[i] += errors + exceptions
		}
	}
	for i, s := range studies {
		if s.baseline().Impacts[subject].Outcome == Interrupted && !s.failsBeforeSomeFault(subject) {
			// Requests fail even without a fault, so warn that the reported errors may not be due to the lost machine or zone.
			clauses[i] += ", although a few requests also fail while nothing has failed"
		}
	}
	result := joinClauses(c, clauses)
	result.describesDifference = result.describesDifference || differs
	result.alwaysIncluded = subject == API || studies[0].analysis.workloads != nil
	return result
}

// quorumStatement explains why a single loss breaks etcd's quorum, in topologies that have exactly two members, or too many members in
// one zone.
func quorumStatement(c *Comparison, studies []*Study) verdictStatement {
	var clauses []string
	for _, s := range studies {
		clauses = append(clauses, s.analysis.quorumClause())
	}
	return verdictStatement{text: joinClauses(c, clauses).text, isExplanation: true}
}

func (a *topologyAnalysis) quorumClause() string {
	total := len(a.etcdMembers)
	quorum := total/2 + 1
	if total == 1 {
		return ""
	}
	if quorum == total {
		return "etcd needs both of its members for a quorum, so it takes three to survive the loss of one"
	}
	var culprits []string
	for _, zone := range a.zones {
		if len(without(a.etcdMembers, a.machinesOf(zone))) < quorum {
			culprits = append(culprits, describeTarget(zone))
		}
	}
	if culprits == nil {
		return ""
	}
	clause := fmt.Sprintf("etcd needs %d of its %d members for a quorum, and has fewer without %s", quorum, total,
		joinWords(culprits, "or"))
	if len(a.zones) == 2 {
		clause += " (one of two zones always has at least half of the members, so it takes a third zone to survive the loss of any)"
	}
	return clause
}

// podsStatement names a single loss after which the API works again, but pods are no longer replaced.
func podsStatement(c *Comparison) verdictStatement {
	clauses := make([]string, len(c.Columns))
	for column := range c.Columns {
		pods := worstSingleFailure(c, column, Pods)
		if pods.FailsWithoutFault {
			continue
		}
		if pods.Outcome.steadyState() == Down && worstSingleFailure(c, column, API).Outcome.steadyState() == Unaffected {
			clauses[column] = "the API works without " + pods.Case + ", but pods are no longer replaced"
		}
	}
	result := joinClauses(c, clauses)
	result.alwaysIncluded = true
	return result
}

// cutSetsOf returns the cut sets of the application if that is the subject, and otherwise those of the API.
func (c *Column) cutSetsOf(subject Subject) CutSets {
	if subject == Application {
		return c.Application
	}
	return c.API
}

func (s *Study) survivalClause(subject Subject) string {
	clause := "API writes survive"
	switch {
	case subject == Application && s.analysis.workloads != nil:
		clause = "each examined workload survives"
	case subject == Application:
		clause = "the application survives"
	}
	if len(s.analysis.zones) == 0 {
		return clause + " the loss of any one machine"
	}
	return clause + " the loss of any one machine or zone"
}

// describeInterruptions returns a phrase that says how long requests fail in the given topologies, which all survive any single loss.
// differs is true if the durations are more than 15 s apart. A heuristic: smaller differences can be due to timing, because heartbeats are
// 10 s apart and health checks add a few seconds.
func describeInterruptions(c *Comparison, columns []int, subject Subject) (text string, differs bool) {
	const chance = 15
	seconds := func(column int) float64 { return worstSingleFailure(c, column, subject).Seconds }
	longestFirst := slices.Clone(columns)
	slices.SortStableFunc(longestFirst, func(a, b int) int { return cmp.Compare(seconds(b), seconds(a)) })
	longest := seconds(longestFirst[0])
	if longest == 0 {
		return "", false
	}
	var names, lengths []string
	for _, column := range longestFirst {
		if seconds(column) < longest-chance {
			longest = seconds(column)
		}
		length := formatSeconds(longest)
		if seconds(column) == 0 {
			length = "none"
		}
		names = append(names, c.Columns[column].Name)
		lengths = append(lengths, length)
	}
	return joinPhrasesByTopology(", with errors for up to ", ", and ", names, lengths)
}

// describeExceptions returns a phrase such as ", but not a lost disk". It names the faults that break the subject, such as API writes, in
// topologies that otherwise survive the loss of any one machine or zone.
func describeExceptions(c *Comparison, columns []int, subject Subject) (text string, differs bool) {
	var names, exceptions []string
	for _, column := range columns {
		var faults []string
		for i, kind := range rowKinds() {
			breaks := func(e Effect) bool { return e.Subject == subject && e.Outcome.steadyState() != Unaffected }
			cell := c.Rows[i].Cells[column]
			switch {
			case !slices.ContainsFunc(cell.Effects, breaks) || cell.Case == onlySiteCutOffText:
			case kind.losesOneMachineOrZone() && cell.Case == onlySiteLostText:
				faults = append(faults, "the loss of "+onlySiteLostText)
			case kind.singleFaultPhrase != "":
				faults = append(faults, kind.singleFaultPhrase)
			}
		}
		names = append(names, c.Columns[column].Name)
		exceptions = append(exceptions, joinWords(faults, "or"))
	}
	return joinPhrasesByTopology(", but not ", ", nor ", names, exceptions)
}

// joinPhrasesByTopology joins one phrase for each topology into a text that begins with introduction. If the phrases differ, each is
// followed by the names of its topologies, and differs is true.
func joinPhrasesByTopology(introduction, separator string, names, phrases []string) (text string, differs bool) {
	groups := groupClauses(names, phrases)
	switch {
	case len(groups) == 0:
		return "", false
	case len(groups[0].names) == len(names):
		return introduction + groups[0].clause, false
	}
	var parts []string
	for _, g := range groups {
		parts = append(parts, g.clause+" in "+joinWords(g.names, "and"))
	}
	return introduction + strings.Join(parts, separator), true
}

// worstSingleFailure returns the worst effect on a subject in the rows about the loss of one machine or one zone. For a topology without
// zones it ignores the loss of the whole site, which nothing can survive.
func worstSingleFailure(c *Comparison, column int, subject Subject) Effect {
	var worst Effect
	for i, kind := range rowKinds() {
		for _, e := range c.Rows[i].Cells[column].Effects {
			worse := e.Outcome.rank() > worst.Outcome.rank() || e.Outcome == worst.Outcome && e.Seconds > worst.Seconds
			if kind.losesOneMachineOrZone() && e.Subject == subject && e.Case != onlySiteLostText && worse {
				worst = e
			}
		}
	}
	return worst
}

// lastingDamageClause names the machines and zones whose loss alone breaks the given subject, such as the API, until they are
// repaired. It is "" if there are none.
func (s *Study) lastingDamageClause(c *Comparison, column int, subject Subject) string {
	cuts := c.Columns[column].cutSetsOf(subject)
	wording := map[Outcome]string{Down: "API writes fail", Degraded: "some API writes fail"}
	switch {
	case subject == Application && s.analysis.workloads != nil:
		wording = map[Outcome]string{Down: "a workload is down", Degraded: "some requests to a workload fail"}
	case subject == Application:
		wording = map[Outcome]string{Down: "the application is down", Degraded: "some requests to the application fail"}
	}
	switch baseline := s.baseline().Impacts[subject].Outcome; {
	case baseline == NotApplicable:
		return "nothing is known about the workloads"
	case baseline.steadyState() != Unaffected:
		return wording[baseline.steadyState()] + " even while nothing has failed"
	case s.failsBeforeSomeFault(subject):
		return wording[Degraded] + " even while nothing has failed, depending on where the leaders and pods are"
	}
	culprits := map[Outcome][]string{}
	for _, set := range cuts.Sets {
		if set.Size == 1 {
			culprits[set.Outcome] = append(culprits[set.Outcome], s.describeCulprit(set))
		}
	}
	if worst := worstSingleFailure(c, column, subject); worst.Outcome.steadyState() != Unaffected && culprits[worst.Outcome.steadyState()] == nil {
		culprits[worst.Outcome.steadyState()] = []string{worst.Case}
	}
	var parts []string
	for _, outcome := range []Outcome{Down, Degraded} {
		if culprits[outcome] != nil {
			parts = append(parts, wording[outcome]+" until the repair if "+joinWords(culprits[outcome], "or")+" is lost")
		}
	}
	return strings.Join(parts, ", and ")
}

// describeCulprit returns a phrase for a single point of failure, such as "any worker". set must have size one.
func (s *Study) describeCulprit(set CutSet) string {
	apiAddressCandidates := s.analysis.apiAddressCandidates
	isOnlyAPIAddress := len(apiAddressCandidates) == 1 && slices.Equal(set.Choices[0].Of, spec.Names(apiAddressCandidates))
	if isOnlyAPIAddress && apiAddressCandidates[0].HasRole(spec.RoleLoadBalancer) {
		return "the only load balancer (" + set.Text + ")"
	}
	if isOnlyAPIAddress && !s.analysis.stopsControlPlane(apiAddressCandidates) {
		if s.topology.Spec.LoadBalancerKind() == spec.BalancerPerNode {
			return "the only API server that clients outside the cluster use (" + set.Text + ")"
		}
		return "the only API server that clients use (" + set.Text + ")"
	}
	isAnyOf := func(machines []spec.Machine) bool {
		return len(machines) > 1 && slices.Equal(set.Choices[0].Of, spec.Names(machines))
	}
	workers := s.topology.Spec.Workers()
	switch {
	case isAnyOf(workers) && !slices.ContainsFunc(workers, isControlPlaneOrMember):
		return "any worker"
	case isAnyOf(filter(s.analysis.machines, s.topology.Spec.IsNode)):
		return "any node"
	}
	return set.Text
}

// latencyStatement compares the latency of writes, if it differs much between topologies, or after the loss of a machine or zone.
func latencyStatement(c *Comparison) verdictStatement {
	clauses := make([]string, len(c.Columns))
	notable := false
	for i, column := range c.Columns {
		if column.WriteSeconds == 0 {
			continue
		}
		clauses[i] = "a write takes " + formatLatency(column.WriteSeconds)
		slower := 0.0
		for row, kind := range rowKinds() {
			if kind.losesOneMachineOrZone() {
				slower = max(slower, c.Rows[row].Cells[i].SlowerWriteSeconds)
			}
		}
		if isMuchSlower(slower, column.WriteSeconds) {
			clauses[i] += ", and up to " + formatLatency(slower) + " after a loss"
			notable = true
		}
		if slices.ContainsFunc(c.Columns, func(other Column) bool { return isMuchSlower(column.WriteSeconds, other.WriteSeconds) }) {
			notable = true
		}
	}
	if !notable {
		return verdictStatement{}
	}
	result := joinClauses(c, clauses)
	result.alwaysIncluded = true
	return result
}

// differingRowsStatement names the rows of the matrix in which the topologies suffer different lasting damage, or says that there are none.
func differingRowsStatement(c *Comparison) verdictStatement {
	if len(c.Columns) == 1 {
		return verdictStatement{}
	}
	var differing []string
	for _, row := range c.Rows {
		outcomes := map[string]bool{}
		for _, cell := range row.Cells {
			lasting := ""
			for _, e := range cell.Effects {
				lasting += string(e.Outcome.steadyState())
				if e.Outcome.steadyState() != Unaffected {
					lasting += strings.Join(slices.Sorted(slices.Values(e.Workloads)), ",")
				}
			}
			if lasting != "" {
				outcomes[lasting] = true
			}
		}
		if len(outcomes) > 1 {
			differing = append(differing, `"`+row.Failure+`"`)
		}
	}
	names := joinWords(c.names(), "and")
	if differing == nil {
		text := "Of the failures that apply to them, " + names + " survive the same ones"
		if i := slices.IndexFunc(c.Rows, interruptionsDifferByMinutes); i >= 0 {
			text += `, but some interruptions differ by minutes, as for "` + c.Rows[i].Failure + `"`
		}
		return verdictStatement{text: text + ".", describesDifference: true}
	}
	return verdictStatement{text: "What " + names + " survive differs only for " + joinWords(differing, "and") + ".", describesDifference: true}
}

// interruptionsDifferByMinutes reports whether a row's failure interrupts the API or the application of one topology for at least two
// minutes longer than that of another. Pod replacement is left out, because its seconds are partly luck.
func interruptionsDifferByMinutes(row Row) bool {
	for _, subject := range []Subject{API, Application} {
		var seconds []float64
		for _, cell := range row.Cells {
			for _, e := range cell.Effects {
				if e.Subject == subject && e.Outcome != NotApplicable && e.Outcome.steadyState() == Unaffected {
					seconds = append(seconds, e.Seconds)
				}
			}
		}
		if len(seconds) > 1 && slices.Max(seconds)-slices.Min(seconds) >= (2*time.Minute).Seconds() {
			return true
		}
	}
	return false
}

// notExaminedSentence warns that the verdict leaves out some of the user's workloads, if it does.
func notExaminedSentence(c *Comparison) []string {
	var clauses []string
	for _, column := range c.Columns {
		switch n := len(column.NotExamined); n {
		case 0:
			clauses = append(clauses, "")
		case 1:
			clauses = append(clauses, "1 workload was not examined, and nothing here says that it survives")
		default:
			clauses = append(clauses, fmt.Sprintf("%d workloads were not examined, and nothing here says that they survive", n))
		}
	}
	if s := joinClauses(c, clauses); s.text != "" {
		return []string{s.text}
	}
	return nil
}
