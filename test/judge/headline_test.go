package judge_test

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
)

// Regular expression fragments for parsing the UI's sentences.
const (
	clockTimePattern = `(\d+:\d\d(?::\d\d)?)`
	namePattern      = `([\w.-]*\w)`
	nameListPattern  = `([\w.-]*\w(?:(?:, | and )[\w.-]*\w)*?)`
	isOrArePattern   = ` (?:is|are) `

	numberedNamesPattern = `([\w.-]*\d(?:(?:, | and )[\w.-]*\d)*)` // a whole list of names such as cp-1
)

// headlineStatementRules match the parts of the headline: machine faults, their effects and duration, their causes, and the
// suggested repair.
var headlineStatementRules = slices.Concat([]statementRule{
	{`(All is well|No failure so far)\.(?: Select a machine .*| b breaks .*)?$`, func(m *sentenceCheck, words []string) string {
		for _, t := range m.traffic {
			answered := slices.ContainsFunc(t.Requests, func(r runner.Request) bool { return r.AnsweredBy(m.shownAt) })
			if words[0] == "All is well" && !answered {
				return "no request of " + t.Name + " has been answered"
			}
		}
		// a problem that has only just started cannot have been noticed yet
		before := m.problemsAt(max(m.shownAt-time.Second, 0))
		fresh := func(trouble string) bool { return !slices.Contains(before, trouble) }
		return strings.Join(slices.DeleteFunc(m.problemsAt(m.shownAt), fresh), "; ")
	}},
	{nameListPattern + isOrArePattern + `cordoned: (?:it gets|they get) no new pods\.(?: kubectl uncordon.* reverts that\.)?$`,
		func(m *sentenceCheck, words []string) string {
			return cmp.Or(m.checkExactMachineSet(words[0], "cordoned", func(s *clusterState, name string) bool {
				return s.node(name) != nil && s.node(name).Spec.Unschedulable
			}), strings.Join(m.problemsAt(m.shownAt), "; "))
		}},
	{`(\d+) steps? of the scenario: f resumes it\.$`, func(*sentenceCheck, []string) string { return "" }},
	{`, and (?P<rest>.*)$`, func(*sentenceCheck, []string) string { return "" }}, // the sentence continues with another fault
	{`(\d+ pods|` + nameListPattern[1:] + isOrArePattern + `not evicted(?: yet| from ` + namePattern + `, which is NotReady)?: ([^;.]*)`,
		func(m *sentenceCheck, words []string) string { return m.checkNotEvicted(words[0], words[1], words[2]) }},
}, backgroundProblemStatementRules, machineFaultStatementRules, faultEffectStatementRules, waitingPodStatementRules, []statementRule{
	{` until ` + clockTimePattern, (*sentenceCheck).checkEndTime},
	{` \(the last until ` + clockTimePattern + `\)`, (*sentenceCheck).checkEndTime},
	{`no machine has the virtual IP`, func(m *sentenceCheck, _ []string) string {
		return m.checkExactMachineSet("0 machines", "its holders", func(s *clusterState, name string) bool {
			return s.machines[name].Up && len(s.machines[name].Addresses) > 0
		})
	}},
	{`nothing listens there on ` + namePattern, func(m *sentenceCheck, words []string) string {
		s := m.currentState()
		return cmp.Or(errorIf(!slices.Contains(m.apiAddressOwners(s), words[0]), "it does not have the address"),
			errorIf(m.forwardsOrServesAPI(s, words[0]), "it serves"))
	}},
	{`(no (?:ready replacement pod|node) within \d+ s)`, func(m *sentenceCheck, words []string) string {
		return errorIf(!m.currentOutageHasError(words[0]), "no request has failed in that way")
	}},
	{`: the Service has no pods`, func(m *sentenceCheck, _ []string) string {
		stays := func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil && p.Labels["app"] == "web" }
		return errorIf(m.scenario.Name == "judged" && slices.ContainsFunc(m.currentState().pods(), stays), "it has some")
	}},
	{` Applications keep running\.`, func(m *sentenceCheck, _ []string) string {
		return cmp.Or(strings.Join(m.currentState().missingPods(m.currentState().isPodServing), ", "),
			errorIf(m.isTrafficFailing("users", m.shownAt), "requests of users fail"))
	}},
	{` At ` + clockTimePattern + ` (.*?)\.(?P<rest> Press a: .*)?$`, func(m *sentenceCheck, words []string) string {
		later := &sentenceCheck{factChecker: m.factChecker, shownAt: m.shownAt, predictedTime: parseClock(words[0])}
		return strings.Join(later.verify(words[1], predictionStatementRules), "; ")
	}},
	{` Press a: (.*) \((all is well|requests succeed|the pods are back|a partial fix)(?: immediately| in ` + clockTimePattern +
		`)?\)\.$`,
		func(m *sentenceCheck, words []string) string {
			return m.checkAdvisedCommand(m.advisedCommand, words[1], parseClock(words[2]))
		}},
	{`: (?P<rest>.*)$`, func(*sentenceCheck, []string) string { return "" }}, // the sentence continues with the effects
	{`[,;] (?P<rest>.*)$`, func(*sentenceCheck, []string) string { return "" }},
	{`\.`, func(*sentenceCheck, []string) string { return "" }},
	{`(?: ?after |served by |HTTP |no such |no response|connection|etcd |etcd's |no ready pod|\S+ container |` +
		`the etcd members |the webhook |its PDB).*?` +
		`\.(?P<rest> (?:Press a:|Applications) .*)?$`, func(*sentenceCheck, []string) string { return "" }},
})

// machineFaultStatementRules match statements about machine faults.
var machineFaultStatementRules = []statementRule{
	{namePattern + ` has been off since ` + clockTimePattern, func(m *sentenceCheck, words []string) string {
		off := func(s *clusterState) bool { return !s.machines[words[0]].Up }
		return cmp.Or(m.checkMachinesOff(words[0]), m.checkConditionStartTime(parseClock(words[1]), off))
	}},
	{nameListPattern + isOrArePattern + `off`, func(m *sentenceCheck, words []string) string {
		m.setCondition(func(s *clusterState) bool {
			return slices.ContainsFunc(expandNameList(words[0]), func(name string) bool { return isPoweredOff(s, name) })
		})
		return m.checkMachinesOff(words[0])
	}},
	{`(\d+) machines are (off|paused|cut off)(?: from (?:other machines|every machine))?`,
		func(m *sentenceCheck, words []string) string {
			return m.checkExactMachineSet("", words[1], func(s *clusterState, name string) bool { return s.hasFault(name, words[1]) })
		}},
	{nameListPattern + isOrArePattern + `paused`, func(m *sentenceCheck, words []string) string { return m.checkFault(words[0], "paused machine") }},
	{`([\w-]+) on ` + nameListPattern + isOrArePattern + `(paused|stopped)`, func(m *sentenceCheck, words []string) string {
		return m.checkFault(words[1], words[2]+" "+words[0])
	}},
	{`[Tt]he disk (?:on|of) ` + nameListPattern + ` is full`, func(m *sentenceCheck, words []string) string {
		return m.checkFault(words[0], "full disk")
	}},
	{`[Aa]n fsync on ` + nameListPattern + ` takes ([\w.]*\w)(, often longer)?`, func(m *sentenceCheck, words []string) string {
		return m.checkFault(words[0], "slow disk: "+words[1]+" per fsync"+words[2])
	}},
	{`[Tt]he API server(?:'s|s') certificates? on ` + nameListPattern + ` ha(?:s|ve) expired`,
		func(m *sentenceCheck, words []string) string { return m.checkFault(words[0], "expired certificate") }},
	{nameListPattern + ` has a ((?:slow|lossy) link to \S+) \((.*?)\)`,
		func(m *sentenceCheck, words []string) string {
			return m.checkFault(words[0], words[1]+": "+words[2])
		}},
	{`[Tt]he clock (?:on|of) ` + nameListPattern + ` is off by ([+-]\d+ s)`, func(m *sentenceCheck, words []string) string {
		return m.checkFault(words[0], "clock skew: "+words[1])
	}},
	{nameListPattern + isOrArePattern + `(booting|shutting down)`, func(m *sentenceCheck, words []string) string {
		return m.checkFault(words[0], words[1])
	}},
	{`([\w-]+) on ` + nameListPattern + ` do(?:es)? not (?:start|run)(?: \(.*?\))?`, func(m *sentenceCheck, words []string) string {
		m.setCondition(func(s *clusterState) bool {
			return !s.isProcessOrPodRunning(words[0] + " on " + expandNameList(words[1])[0])
		})
		return errorIf(m.currentState().etcdMember(expandNameList(words[1])[0]).Up, "it runs")
	}},
	{nameListPattern + isOrArePattern + `cut off from other machines`, func(m *sentenceCheck, words []string) string {
		return m.checkExactMachineSet(words[0], "cut off", func(s *clusterState, name string) bool {
			return !isPoweredOff(s, name) && s.hasFault(name, "cut off from") && !s.hasFault(name, "cut off from every")
		})
	}},
	{nameListPattern + isOrArePattern + `cut off from ` + numberedNamesPattern, func(m *sentenceCheck, words []string) string {
		return m.checkExactMachineSet(words[0]+", "+words[1], "cut off", func(s *clusterState, name string) bool {
			return !isPoweredOff(s, name) && s.hasFault(name, "cut off from") && !s.hasFault(name, "cut off from every")
		})
	}},
	{nameListPattern + `(?: is| are)? ((?:cut off from|receives nothing from|sends nothing to) ` +
		`(?:every machine|` + nameListPattern[1:len(nameListPattern)-1] + `))(?P<rest>(?:(?:, and |: | until |\. ).*|\.)?)$`,
		func(m *sentenceCheck, words []string) string { return m.checkFault(words[0], words[1]) }},
}

// faultEffectStatementRules match statements about the effects of faults. Many set endTime, for an "until" clause that may follow.
var faultEffectStatementRules = []statementRule{
	{`(?:[Nn]o API server is ready, so|API) writes fail( while etcd elects a leader)?`,
		func(m *sentenceCheck, words []string) string {
			m.setCondition(func(s *clusterState) bool {
				return !s.acceptsWrites() || slices.ContainsFunc(s.etcd.Members, func(e truth.EtcdMember) bool { return e.Alarm != "" })
			})
			m.endTime = m.endOfWriteOutage
			return cmp.Or(errorIf(!m.condition(m.currentState()), "etcd and an API server work"),
				errorIf(words[0] != "" && !m.currentState().etcd.Quorum, "there is no majority"))
		}},
	{`[Tt]he API is unreachable(?: at ([\w.-]+:\d+))?`, func(m *sentenceCheck, words []string) string {
		m.setCondition(func(s *clusterState) bool {
			return !slices.ContainsFunc(m.apiAddressOwners(s), func(name string) bool { return m.forwardsOrServesAPI(s, name) })
		})
		m.endTime = m.endOfWriteOutage
		address := m.scenario.Spec.ControlPlaneEndpoint()
		return cmp.Or(errorIf(!m.condition(m.currentState()), "a machine serves at its address"),
			errorIf(words[0] != "" && words[0] != address, "its address is "+address))
	}},
	{`[Ee]tcd has (\d+) of (\d+) members(?: and (can lose \d+ more|cannot lose another)| but needs (\d+))`,
		func(m *sentenceCheck, words []string) string {
			up, all := m.currentState().countEtcdVoters()
			// a paused member does not count
			if working := m.currentState().countWorkingEtcdMembers(); strconv.Itoa(working) == words[0] {
				up = working
			}
			spare := "cannot lose another"
			if n := up - all/2 - 1; n != 0 {
				spare = fmt.Sprintf("can lose %d more", n)
			}
			return cmp.Or(checkStatedCount("members run", up, words[0]), checkStatedCount("members vote", all, words[1]),
				errorIf(words[2] != "" && spare != words[2], "it "+spare),
				errorIf(words[3] != "" && strconv.Itoa(all/2+1) != words[3], "it needs another number"))
		}},
	{`[Tt]he API server on ` + nameListPattern + ` is not ready; the others are still serving`, func(m *sentenceCheck, words []string) string {
		return m.checkExactMachineSet(words[0], "not ready", func(s *clusterState, name string) bool {
			ready, there := s.apiReady[name]
			return there && !ready
		})
	}},
	{`(?:([Aa]ll) requests|(\d+)% of requests) from (\S+) are failing`, func(m *sentenceCheck, words []string) string {
		m.endTime = func() (time.Duration, bool) { return m.recoveryTime(words[2]) }
		return m.checkFailureRate(words[2], cmp.Or(words[1], "100"))
	}},
	{`[Rr]equests from (\S+) are (failing|delayed)`, func(m *sentenceCheck, words []string) string {
		m.endTime = func() (time.Duration, bool) { return m.recoveryTime(words[0]) }
		until, _ := m.recoveryTime(words[0])
		_, failed := m.countRequests(words[0], m.shownAt-time.Minute, until+time.Second)
		return errorIf(failed == 0 || until < m.shownAt, "they succeed")
	}},
	{`kubectl fails with ~/\.kube/config(?:: server certificate expired or not yet valid)?`, func(m *sentenceCheck, _ []string) string {
		typed, err := recordReferenceRun(m.scenario, m.run.Seed, m.shownAt+time.Second, m.shownAt, "kubectl get nodes")
		if err != nil {
			return err.Error()
		}
		steps := typed.run.PartialResult().Steps
		return errorIf(!strings.Contains(steps[len(steps)-1].Stderr, "x509"), "kubectl reports no TLS error")
	}},
	{`(\d+) pods? down`, func(m *sentenceCheck, words []string) string {
		m.setPodShortageCondition()
		return m.checkPodsDown(words[0], func(s *clusterState, p *corev1.Pod) bool { return s.isNodeUnhealthy(p.Spec.NodeName) })
	}},
	{`(\d+) pods? (?:is|are) running but not ready`, func(m *sentenceCheck, words []string) string {
		m.setPodShortageCondition()
		n := 0
		for _, p := range m.currentState().pods() {
			if m.currentState().isPodRunning(p) && !isReady(p) && (p.DeletionTimestamp == nil || isStatefulSetPod(p)) {
				n++
			}
		}
		return checkStatedCount("do", n, words[0])
	}},
	{`(\d+) more pods? (?:is|are) not ready`, func(m *sentenceCheck, words []string) string {
		m.setPodShortageCondition()
		return m.checkPodsDown(words[0], func(s *clusterState, p *corev1.Pod) bool {
			return !s.isPodRunning(p) && !s.isNodeUnhealthy(p.Spec.NodeName)
		})
	}},
	{`(\d+) of (\d+) pods (?:is|are) not ready`, func(m *sentenceCheck, words []string) string {
		m.setPodShortageCondition()
		return m.checkPodsDown(words[0], func(s *clusterState, p *corev1.Pod) bool { return !s.isNodeUnhealthy(p.Spec.NodeName) })
	}},
	{`([Ff]ailed pods are not replaced|[Nn]ew pods are not scheduled|no (?:controller manager|scheduler) is active)`,
		func(m *sentenceCheck, words []string) string {
			component := "kube-controller-manager"
			if strings.Contains(words[0], "schedule") {
				component = "kube-scheduler"
			}
			m.setCondition(func(s *clusterState) bool { return !s.hasLeader(component) })
			return errorIf(m.currentState().hasLeader(component), component+" works on "+strings.Join(m.currentState().leaders[component], ", "))
		}},
	{nameListPattern + isOrArePattern + `NotReady`, func(m *sentenceCheck, words []string) string {
		m.setCondition(func(s *clusterState) bool {
			return slices.ContainsFunc(expandNameList(words[0]), func(name string) bool { return s.nodeReadyStatus(name) != "True" })
		})
		return m.checkExactMachineSet(words[0], "NotReady", func(s *clusterState, name string) bool {
			m := s.machines[name] // for a machine with a fault, the UI names the fault instead
			return s.node(name) != nil && s.nodeReadyStatus(name) != "True" && m.Up && len(m.Faults) == 0
		})
	}},
	{namePattern + ` has (\d+) of (\d+) pods`, func(m *sentenceCheck, words []string) string {
		m.setPodShortageCondition()
		said := fmt.Sprintf("%s has %s of %s pods", words[0], words[1], words[2])
		missing := m.currentState().missingPods(m.currentState().isPodServing)
		return errorIf(!slices.Contains(missing, said), fmt.Sprintf("the shortages are %q", missing))
	}},
	{namePattern + ` is running, but its Node object was deleted`, func(m *sentenceCheck, words []string) string {
		return errorIf(m.currentState().node(words[0]) != nil, "it has one")
	}},
	{namePattern + ` stays on ` + namePattern, func(m *sentenceCheck, words []string) string {
		_, leaves := m.firstTimeConditionHolds(m.shownAt, func(s *clusterState) bool { return len(s.podsNamed(words[0])) == 0 })
		there := func(s *clusterState) bool { return len(s.podsNamed(words[0])) > 0 }
		return errorIf(leaves && m.holdsThroughout(m.shownAt, m.shownAt+time.Minute, there), "it goes")
	}},
}

func isPoweredOff(s *clusterState, name string) bool { return !s.machines[name].Up }

func (sc *sentenceCheck) currentState() *clusterState { return sc.referenceRun.stateAt(sc.shownAt) }

// checkEndTime checks the time at which the last clause is said to stop being true.
func (sc *sentenceCheck) checkEndTime(words []string) string {
	if sc.endTime == nil {
		return "nothing was named that could end"
	}
	at, ends := sc.endTime()
	return errorIf(!ends || !withinASecond(parseClock(words[0]), at), "it ends "+formatTimeOrNever(at, ends))
}

// checkMachinesOff checks that the named machines are off, and no others of their kinds, such as cp or etcd. A headline names only the
// machines that cause its effects.
func (sc *sentenceCheck) checkMachinesOff(names string) string {
	kindOf := func(name string) string { return strings.TrimRight(name, "0123456789") }
	isNamedKind := map[string]bool{}
	for _, name := range expandNameList(names) {
		isNamedKind[kindOf(name)] = true
	}
	return sc.checkExactMachineSet(names, "off", func(s *clusterState, name string) bool {
		return isNamedKind[kindOf(name)] && isPoweredOff(s, name)
	})
}

// apiAddressOwners returns the running machines that have the address of the control plane endpoint.
func (f *factChecker) apiAddressOwners(s *clusterState) (owners []string) {
	host, _, _ := strings.Cut(f.scenario.Spec.ControlPlaneEndpoint(), ":")
	for name, machine := range s.machines { // any order: the result is only searched
		if machine.Up && (name == host || slices.Contains(machine.Addresses, host)) {
			owners = append(owners, name)
		}
	}
	return owners
}

// forwardsOrServesAPI reports whether a machine runs the program that answers at the control plane endpoint, and can be reached. It does not
// know of firewalls and partitions.
func (f *factChecker) forwardsOrServesAPI(s *clusterState, machine string) bool {
	if s.hasFault(machine, "paused machine") || s.hasFault(machine, "cut off from every") {
		return false
	}
	if kind := f.scenario.Spec.LoadBalancerKind(); kind == "" || kind == spec.BalancerKubeVIP {
		return s.apiReady[machine]
	}
	return s.isProcessOrPodRunning("haproxy on "+machine) && !s.hasFault(machine, "paused haproxy")
}

// currentOutageHasError reports whether a request has failed with an error, in the current outage of a probe that the sentence has named.
func (sc *sentenceCheck) currentOutageHasError(text string) bool {
	for _, t := range sc.traffic {
		if !strings.Contains(strings.Join(sc.parsedClauses, ""), " from "+t.Name+" are ") {
			continue
		}
		hasError := func(r runner.Request) bool {
			return r.Failed() && strings.ReplaceAll(t.FailureKinds[r.Failure-1].What, "\u00a0", " ") == text
		}
		for _, outage := range t.Outages {
			if outage.End() >= sc.shownAt && outage.From <= sc.shownAt && slices.ContainsFunc(t.RequestsBetween(outage.From, sc.shownAt), hasError) {
				return true
			}
		}
	}
	return false
}

// setCondition records the condition that the sentence currently asserts, so that a following "until" time can be
// checked.
func (sc *sentenceCheck) setCondition(holds func(*clusterState) bool) {
	sc.condition = holds
	sc.endTime = func() (time.Duration, bool) {
		return sc.firstTimeConditionHolds(sc.shownAt, func(s *clusterState) bool { return !holds(s) })
	}
}

// setPodShortageCondition records the condition that the workloads which lack pods now still do. Workloads whose pods
// are ready but unreachable count only if there are no others.
func (sc *sentenceCheck) setPodShortageCondition() {
	short := func(s *clusterState) (names []string) {
		for _, line := range s.missingPods(func(p *corev1.Pod) bool { return s.isPodRunning(p) && isReady(p) }) {
			name, _, _ := strings.Cut(line, " ")
			names = append(names, name)
		}
		return names
	}
	now := short(sc.currentState())
	sc.setCondition(func(s *clusterState) bool {
		if len(now) == 0 {
			return len(s.missingPods(s.isPodServing)) > 0
		}
		return slices.ContainsFunc(short(s), func(name string) bool { return slices.Contains(now, name) })
	})
	sc.endTime = sc.lastingEndOfCondition
}

// lastingEndOfCondition returns when the recorded condition stops holding for more than a moment.
func (sc *sentenceCheck) lastingEndOfCondition() (at time.Duration, ends bool) {
	const moment = 10 * time.Second // a recovery shorter than this goes unnoticed
	for again := sc.shownAt; ; {
		at, ends = sc.firstTimeConditionHolds(again, func(s *clusterState) bool { return !sc.condition(s) })
		if !ends {
			return 0, false
		}
		next, back := sc.firstTimeConditionHolds(at, sc.condition)
		if !back || next > at+moment {
			return at, true
		}
		again = next
	}
}

// endOfWriteOutage returns when the control plane works again or, if a probe's writes still fail then, when the first one succeeds.
func (sc *sentenceCheck) endOfWriteOutage() (at time.Duration, ends bool) {
	at, ends = sc.lastingEndOfCondition()
	for _, t := range sc.traffic {
		next := slices.IndexFunc(t.Requests, func(r runner.Request) bool { return r.SentAt > at })
		if !ends || t.APIRequestKind != "write" || next < 1 || !t.Requests[next-1].Failed() {
			continue
		}
		success := slices.IndexFunc(t.Requests[next:], func(r runner.Request) bool { return !r.Failed() })
		if success < 0 {
			return 0, false
		}
		at = t.Requests[next+success].SentAt
	}
	return at, ends
}

// checkExactMachineSet checks that a predicate holds for the named machines and no others. names is empty if the sentence gave
// only a count.
func (sc *sentenceCheck) checkExactMachineSet(names, what string, is func(*clusterState, string) bool) string {
	var all []string
	for name := range sc.currentState().machines { // any order: the names are sorted below
		if name != spec.AdminMachineName && is(sc.currentState(), name) { // the administrator's machine is not shown in the UI
			all = append(all, name)
		}
	}
	slices.Sort(all)
	statedNames := expandNameList(names)
	slices.Sort(statedNames)
	if n := strings.TrimSuffix(names, " machines"); n != names || names == "" {
		return errorIf(n != "" && strconv.Itoa(len(all)) != n, fmt.Sprintf("%s are %d", what, len(all)))
	}
	return errorIf(!slices.Equal(all, statedNames), what+" are: "+strings.Join(all, ", "))
}

// checkFault checks that the named machines, and no others, have a fault.
func (sc *sentenceCheck) checkFault(names, fault string) string {
	sc.setCondition(func(s *clusterState) bool {
		return slices.ContainsFunc(expandNameList(names), func(name string) bool { return s.hasFault(name, fault) })
	})
	return sc.checkExactMachineSet(names, fault, func(s *clusterState, name string) bool { return !isPoweredOff(s, name) && s.hasFault(name, fault) })
}

// checkConditionStartTime checks that a condition started at the time shown and has held ever since.
func (sc *sentenceCheck) checkConditionStartTime(shown time.Duration, holds func(*clusterState) bool) string {
	if shown+time.Second < sc.shownAt && !sc.holdsThroughout(shown+time.Second, sc.shownAt, holds) {
		return "not all the time"
	}
	return errorIf(shown > time.Second && holds(sc.referenceRun.stateAt(shown-time.Second)), "it was so earlier")
}

// checkPodsDown checks the stated number of pods that are not serving, accepting either the API's view or the true
// state.
func (sc *sentenceCheck) checkPodsDown(stated string, counts func(*clusterState, *corev1.Pod) bool) string {
	s := sc.currentState()
	known := 0
	actual := 0
	for _, p := range s.pods() {
		leaves := p.DeletionTimestamp != nil && !isStatefulSetPod(p)
		if leaves || p.Status.Phase == corev1.PodSucceeded || isFailedAndOwned(p) || !counts(s, p) {
			continue
		}
		if !s.isPodRunning(p) || !isReady(p) {
			known++
		}
		if !s.isPodServing(p) {
			actual++
		}
	}
	return errorIf(stated != strconv.Itoa(known) && stated != strconv.Itoa(actual), fmt.Sprintf("%d are down", actual))
}

// waitingPods lists the pods that are not ready or are being deleted.
func (s *clusterState) waitingPods() (all []string) {
	for _, p := range s.pods() {
		if (!isReady(p) || p.DeletionTimestamp != nil) && p.Status.Phase != corev1.PodSucceeded && !isFailedAndOwned(p) {
			all = append(all, p.Name+" waits")
		}
	}
	return all
}

// isFailedAndOwned reports whether a pod has failed and has an owner that replaces it.
func isFailedAndOwned(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodFailed && len(p.OwnerReferences) > 0
}

// isStatefulSetPod reports whether a pod belongs to a StatefulSet, which replaces it only after it has terminated.
func isStatefulSetPod(p *corev1.Pod) bool {
	return len(p.OwnerReferences) > 0 && p.OwnerReferences[0].Kind == "StatefulSet"
}

// checkFailureRate checks the stated percentage of a probe's requests that currently fail. A short sample is noisy, so
// the lower the failure rate, the longer the window.
func (sc *sentenceCheck) checkFailureRate(probe, percent string) string {
	statedPercent, _ := strconv.ParseFloat(percent, 64)
	window := time.Duration(max(10, 500/max(statedPercent, 1))) * time.Second
	from := sc.shownAt - window
	for _, t := range sc.traffic {
		for _, s := range t.Outages {
			if t.Name == probe && s.From <= sc.shownAt && sc.shownAt <= s.To {
				every := max(time.Second, t.RequestInterval)              // an infrequent probe also needs a longer window
				from = max(sc.shownAt-window*(every/time.Second), s.From) // no requests failed before the outage started
			}
		}
	}
	sent, failed := sc.countRequests(probe, from, sc.shownAt+time.Second)
	until, _ := sc.recoveryTime(probe)
	// the outage may have just started or be about to end
	for _, to := range []time.Duration{min(sc.shownAt+time.Second, until), sc.shownAt} {
		if now, lost := sc.countRequests(probe, to-2*time.Second, to); statedPercent == 100 && now > 0 && (to > sc.shownAt || lost == now) {
			sent, failed = now, lost
		}
	}
	if _, left := sc.countRequests(probe, sc.shownAt-10*time.Second, until+time.Second); failed == 0 || left == 0 {
		return "none fail"
	}
	is := 100 * float64(failed) / float64(sent)
	if statedPercent == 100 {
		return errorIf(sent > 10 && is < 80, fmt.Sprintf("%.0f %% of %d fail", is, sent))
	}
	if spread := 250 / math.Sqrt(float64(sent)); math.Abs(is-statedPercent) > max(spread, 15) {
		return fmt.Sprintf("%.0f %% of %d fail", is, sent)
	}
	return ""
}

// recoveryTime returns when a probe's requests succeed again, and false if they never do.
func (sc *sentenceCheck) recoveryTime(probe string) (time.Duration, bool) {
	for _, t := range sc.traffic {
		for _, s := range t.Outages {
			if t.Name == probe && s.To >= sc.shownAt {
				return s.To, !s.Ongoing
			}
		}
	}
	return sc.shownAt, true
}

// checkAdvisedCommand runs the advised command and checks when it takes effect. It also tries slightly different times, because
// results vary randomly and the advice may be a few seconds old.
func (sc *sentenceCheck) checkAdvisedCommand(command, what string, shown time.Duration) string {
	wrong := sc.checkAdvisedCommandAt(sc.shownAt, command, what, shown)
	for _, off := range []time.Duration{200 * time.Millisecond, -4 * time.Second} {
		if wrong == "" || sc.checkAdvisedCommandAt(max(sc.shownAt+off, 0), command, what, shown) == "" {
			return ""
		}
	}
	return wrong
}

func (sc *sentenceCheck) checkAdvisedCommandAt(typed time.Duration, command, what string, shown time.Duration) string {
	const more = 5 * time.Minute
	w, err := recordReferenceRun(sc.scenario, sc.seed, sc.shownAt+shown+more, typed, command)
	if err != nil {
		return err.Error()
	}
	with := &factChecker{scenario: sc.scenario, seed: sc.seed, referenceRun: w}
	well := func(at time.Duration, works func(*corev1.Pod) bool) string {
		switch what {
		case "a partial fix":
			left := append(with.problemsAt(at), w.stateAt(at).waitingPods()...)
			repaired := func(trouble string) bool { return !slices.Contains(left, trouble) }
			// the problems in the run without the command
			wrong := slices.Concat(sc.problemsAt(sc.shownAt), sc.currentState().waitingPods(), sc.problemsAt(at), sc.referenceRun.stateAt(at).waitingPods())
			return errorIf(!slices.ContainsFunc(wrong, repaired), "nothing is mended")
		case "all is well":
			return strings.Join(with.problemsAt(at), "; ")
		case "the pods are back":
			return strings.Join(w.stateAt(at).missingPods(works), ", ")
		}
		_, failed := w.countRequests("users", at-time.Second, at)
		_, more := w.countRequests("writes", at-time.Second, at)
		return errorIf(failed+more > 0, "requests fail")
	}
	// Allow some slack for random timing, such as a late kubelet heartbeat or one more container backoff.
	end := sc.shownAt + shown + max(shown/2, 90*time.Second)
	if left := well(end, w.stateAt(end).isPodServing); left != "" {
		return left
	}
	there := func(s *clusterState) bool { return len(s.missingPods(isReady))+len(s.missingPods(s.isPodServing)) == 0 }
	if what == "the pods are back" && w.holdsThroughout(sc.shownAt, sc.shownAt+shown, there) {
		return "they are there all the time"
	}
	for at := sc.shownAt + shown - max(shown/2, 30*time.Second); at < sc.shownAt+shown; at += time.Second {
		then := w.stateAt(at) // the cluster may have been healthy for a while before the stated time
		if at <= sc.shownAt || well(at, isReady) != "" || well(at, then.isPodServing) != "" || len(then.waitingPods()) > 0 {
			return ""
		}
	}
	return "it is so much earlier"
}
