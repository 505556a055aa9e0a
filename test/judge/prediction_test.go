package judge_test

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

const sentenceSubjectPattern = `(?:the )?(.+?)` // matches a list of names or a pod count

// predictionStatementRules match the timed lines of the NEXT panel, which predict events.
var predictionStatementRules = slices.Concat([]statementRule{
	{`\$ (.*)$`, func(m *sentenceCheck, words []string) string {
		return errorIf(!slices.ContainsFunc(m.scenario.Steps, func(s scenario.Step) bool {
			return (s.At == nil || withinASecond(*s.At, m.predictedTime)) && strings.HasPrefix(strings.TrimSpace(s.Run), words[0])
		}), "no such step is due then")
	}},
	{namePattern + `: (all requests start to fail|some requests fail|all requests succeed again)$`,
		func(m *sentenceCheck, words []string) string {
			_, before := m.countRequests(words[0], m.predictedTime-2*time.Second, m.predictedTime-time.Millisecond)
			_, after := m.countRequests(words[0], m.predictedTime, m.predictedTime+2*time.Second)
			switch words[1] {
			case "all requests start to fail":
				return m.checkAllRequestsFail(words[0])
			case "some requests fail":
				return errorIf(after == 0, "none fail")
			}
			// count only the seconds that start after the predicted recovery
			_, after = m.countRequests(words[0], m.predictedTime+time.Second, m.predictedTime+3*time.Second)
			return cmp.Or(errorIf(before == 0 && !m.outageEndsAtStatedTime(words[0]), "none have failed"),
				errorIf(after > 0, "some fail"))
		}},
	{sentenceSubjectPattern + ` (gets?|gets? no more) requests from the load balancer(?: again)?$`,
		func(m *sentenceCheck, words []string) string {
			const checks = 7 * time.Second // a load balancer needs three health checks to notice a change
			for _, name := range expandNameList(words[0]) {
				lost := strings.HasSuffix(words[1], "more")
				at, ok := m.firstTimeConditionHolds(max(m.predictedTime-checks, 0), func(s *clusterState) bool {
					if lost {
						return m.canFailHealthChecks(s, name)
					}
					// one health check may pass between two failing ones
					return s.apiReady[name] || s.isProcessOrPodRunning("API server on "+name)
				})
				if !ok || at > m.predictedTime+time.Second {
					return name + " changes " + formatTimeOrNever(at, ok)
				}
			}
			return ""
		}},
	{sentenceSubjectPattern + ` also fails its health check, so all API servers get requests$`, func(m *sentenceCheck, words []string) string {
		return errorIf(!m.canFailHealthChecks(m.referenceRun.stateAt(m.predictedTime), expandNameList(words[0])[0]), "it is healthy")
	}},
	{`evictions stop: all nodes are NotReady$`, func(m *sentenceCheck, _ []string) string {
		return m.checkBecomesTrue(func(s *clusterState) bool {
			return !slices.ContainsFunc(s.objects["nodes"], func(o api.Object) bool { return s.nodeReadyStatus(o.GetName()) == "True" })
		})
	}},
	{`(\d+) pods start again$`, func(m *sentenceCheck, words []string) string {
		after := m.referenceRun.stateAt(m.predictedTime + 2*time.Second)
		n := len(slices.DeleteFunc(after.pods(), func(p *corev1.Pod) bool { return !after.isPodRunning(p) }))
		said, _ := strconv.Atoi(words[0])
		return errorIf(n < said, fmt.Sprintf("%d run", n))
	}},
	{namePattern + `: the certificate of the API server has expired: .*$`, func(m *sentenceCheck, words []string) string {
		return m.checkBecomesTrue(func(s *clusterState) bool { return s.hasFault(words[0], "expired certificate") })
	}},
	{`a volume is detached from the failed node$|Job [\w-]+ (?:is created|completes|fails permanently)$`,
		func(*sentenceCheck, []string) string { return "" }}, // not checked: the reference run does not record volumes or Jobs
	{namePattern + `: The node was low on resource: .*$`, func(m *sentenceCheck, words []string) string {
		return m.checkBecomesTrue(func(s *clusterState) bool {
			return !slices.ContainsFunc(s.podsNamed(words[0]), func(p *corev1.Pod) bool {
				return p.Status.Phase != corev1.PodFailed
			})
		})
	}},
	{sentenceSubjectPattern + ` (?:has its pod|has all (\d+) pods) again$`, func(m *sentenceCheck, words []string) string {
		complete := func(s *clusterState, works func(*corev1.Pod) bool) bool {
			return !slices.ContainsFunc(s.missingPods(works), func(short string) bool {
				return strings.HasPrefix(short, words[0]+" ")
			})
		}
		// Try the readiness that the API reports first, and then whether the pods really serve.
		if m.checkBecomesTrue(func(s *clusterState) bool { return complete(s, isReady) }) == "" {
			return ""
		}
		return m.checkBecomesTrue(func(s *clusterState) bool { return complete(s, s.isPodServing) })
	}},
	{`\S+: the name (\S+) now has (.*); clients get the old answer until its TTL ends$`, func(m *sentenceCheck, words []string) string {
		after := m.dnsAddressesAt(m.predictedTime+time.Second, words[0])
		return cmp.Or(errorIf(after != words[1], "it has "+after),
			errorIf(m.dnsAddressesAt(m.predictedTime-time.Second, words[0]) == after, "it was so earlier"))
	}},
	{nameListPattern + ` steps? down as (controller manager|scheduler)$`, func(m *sentenceCheck, words []string) string {
		for _, name := range expandNameList(words[0]) {
			if wrong := m.checkStepsDown(name, componentOf(words[1])); wrong != "" {
				return name + ": " + wrong
			}
		}
		return ""
	}},
}, becomesTrueStatementRules([]objectStatePredicate{
	{`exceeds? (?:its|their) progress deadlines?`, func(s *clusterState, name string, _ []string) bool {
		return slices.ContainsFunc(s.deploymentConditions(name), func(c appsv1.DeploymentCondition) bool {
			return c.Reason == "ProgressDeadlineExceeded"
		})
	}},
	{`(?:is|are) deleted with the namespace ` + namePattern, func(s *clusterState, name string, words []string) bool {
		stays := func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil || p.Namespace != words[0] }
		return s.terminatingNamespace(words[0]) != nil && !slices.ContainsFunc(s.podsNamed(name), stays)
	}},
	{`(?:is|are) (?:deleted|marked for deletion|replaced)(?:[,:;].*| and not replaced| by .*| on .*)?`,
		func(s *clusterState, name string, _ []string) bool {
			return !slices.ContainsFunc(s.podsNamed(name), func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil })
		}},
	{`(?:is|are) evicted by (?:its|their) kubelets?`, func(s *clusterState, name string, _ []string) bool {
		return !s.isProcessOrPodRunning(name)
	}},
	{`becomes? NotReady`, func(s *clusterState, name string, _ []string) bool {
		return s.node(name) != nil && s.nodeReadyStatus(name) != "True"
	}},
	{`becomes? Ready`, func(s *clusterState, name string, _ []string) bool { return s.nodeReadyStatus(name) == "True" }},
	{`joins? the cluster`, func(s *clusterState, name string, _ []string) bool { return s.node(name) != nil }},
	{`(?:becomes?|takes? over as|continues? as) (?:the active )?(controller manager|scheduler)(?: again)?`,
		func(s *clusterState, name string, words []string) bool {
			return slices.Contains(s.leaders[componentOf(words[0])], name)
		}},
	{`(?:is|are) no longer the active (controller manager|scheduler)`, func(s *clusterState, name string, words []string) bool {
		return !slices.Contains(s.leaders[componentOf(words[0])], name)
	}},
	{`(?:is|are) elected etcd leaders?`, func(s *clusterState, name string, _ []string) bool {
		return s.etcd.Leader == name
	}},
	{`steps? down as etcd leader`, func(s *clusterState, name string, _ []string) bool { return s.etcd.Leader != name }},
	{`(?:has|have) no etcd leader`, func(s *clusterState, _ string, _ []string) bool { return s.etcd.Leader == "" }},
	{`(?:is|are) out of space: etcd rejects writes`, func(s *clusterState, name string, _ []string) bool {
		return s.etcdMember(name).Alarm != ""
	}},
	{`accepts? writes again`, func(s *clusterState, name string, _ []string) bool { return s.etcdMember(name).Alarm == "" }},
	{`drops? the virtual IP`, func(s *clusterState, name string, _ []string) bool {
		return len(s.machines[name].Addresses) == 0
	}},
	{`(?:takes? over the virtual IP|(?:becomes? the active|takes? over as|continues? as) kube-vip)`,
		func(s *clusterState, name string, _ []string) bool { return len(s.machines[name].Addresses) > 0 }},
	{`starts? again`, func(s *clusterState, name string, _ []string) bool {
		if machine, ok := s.machines[name]; ok {
			return machine.Up
		}
		return s.isProcessOrPodRunning(name)
	}},
	{`resumes?`, func(s *clusterState, name string, _ []string) bool {
		process, machine, ok := strings.Cut(name, " on ")
		if !ok {
			return !s.hasFault(name, "paused machine")
		}
		return !s.hasFault(machine, "paused "+componentOf(process)) && !s.hasFault(machine, "paused "+process)
	}},
	{`(?:is|are) scheduled on ` + namePattern, func(s *clusterState, name string, words []string) bool {
		return slices.ContainsFunc(s.podsNamed(name), func(p *corev1.Pod) bool { return p.Spec.NodeName == words[0] })
	}},
	{`(?:is|are) created and waits? for a node`, func(s *clusterState, name string, _ []string) bool {
		return len(s.podsNamed(name)) > 0
	}},
}), approximateTimeStatementRules([]objectStatePredicate{
	{`starts? serving etcd clients`, func(s *clusterState, name string, _ []string) bool { return s.etcdMember(name).Connected }},
	{`stops? running etcd`, func(s *clusterState, name string, _ []string) bool { return !s.etcdMember(name).Up }},
	{`finds? out that (?:it was|they were) removed from etcd`, func(s *clusterState, name string, _ []string) bool {
		return !s.etcdMember(name).Up // check only that it is down, because another member may have taken its name
	}},
	// the virtual IP is released slightly later
	{`steps? down as kube-vip`, func(s *clusterState, name string, _ []string) bool {
		return len(s.machines[name].Addresses) == 0 || s.isNodeUnhealthy(name) || !s.acceptsWrites() || !s.apiReady[name] || s.hasSlowEtcd()
	}},
	{`exits?, and systemd (?:restarts?|stops restarting) (?:it|them)`,
		func(s *clusterState, name string, _ []string) bool {
			return !s.isProcessOrPodRunning(strings.TrimPrefix(name, "the "))
		}},
	{`exits?`, func(s *clusterState, name string, _ []string) bool { return !s.isProcessOrPodRunning(name) }},
	{`gets? (?:its volume|their volumes)|(?:is|are) preempted by a higher-priority pod`,
		func(s *clusterState, name string, _ []string) bool { return len(s.podsNamed(name)) > 0 }},
	{`(?:is|are) not evicted: .*`, func(s *clusterState, name string, _ []string) bool {
		return slices.ContainsFunc(s.podsNamed(name), func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil })
	}},
	{`(?:waits? for|cannot mount) (?:its volume|their volumes)`, func(s *clusterState, name string, _ []string) bool {
		return slices.ContainsFunc(s.podsNamed(name), func(p *corev1.Pod) bool { return p.Spec.NodeName != "" && !s.isPodRunning(p) })
	}},
	{`cannot create pods`, func(s *clusterState, name string, _ []string) bool {
		return slices.ContainsFunc(s.objects["replicasets"], func(o api.Object) bool {
			// ReplicaFailure is the only ReplicaSet condition
			return o.GetName() == name && len(o.(*appsv1.ReplicaSet).Status.Conditions) > 0
		})
	}},
	{`(blocks? requests: .*|admits? requests again)`, func(s *clusterState, name string, words []string) bool {
		// the webhook has the same name as its workload
		answers := func(p *corev1.Pod) bool { return s.workloadOf(p) == name && s.isPodServing(p) }
		return slices.ContainsFunc(s.pods(), answers) == strings.HasPrefix(words[0], "admit")
	}},
	{`receives? a snapshot from the etcd leader`, func(s *clusterState, name string, _ []string) bool { return s.etcdMember(name).Up }},
	{`(?:is|are) ignored by members of another etcd cluster`, func(s *clusterState, name string, _ []string) bool {
		// only the process is checked, because the reference run knows just one etcd cluster ID
		return slices.Contains(s.machines[name].Processes, "etcd")
	}},
}), objectStateStatementRules([]objectStatePredicate{
	{`(?:has|have) an etcd leader again`, func(s *clusterState, name string, _ []string) bool {
		return s.etcd.Leader != "" && s.etcdMember(name).Up // only the member itself knows whether it had lost the leader
	}},
	{`fails? to start`, func(s *clusterState, name string, _ []string) bool { return !s.isProcessOrPodRunning(name) }},
}))

// waitingPodStatementRules match statements about what pods are waiting for. They may follow other parts of a sentence.
var waitingPodStatementRules = withPodCountSubject(objectStateStatementRules([]objectStatePredicate{
	{`(?:is|are) (?:stuck )?Terminating: (?:no kubelet has confirmed the deletion|waiting for containers to exit \(\w+\))`,
		func(s *clusterState, name string, _ []string) bool {
			return slices.ContainsFunc(s.podsNamed(name), func(p *corev1.Pod) bool { return p.DeletionTimestamp != nil })
		}},
	{`(?:is|are) Pending: no node fits|cannot be scheduled: [^;.]*`, func(s *clusterState, name string, _ []string) bool {
		return slices.ContainsFunc(s.podsNamed(name), func(p *corev1.Pod) bool {
			return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
				return c.Reason == corev1.PodReasonUnschedulable
			})
		})
	}},
	{`(?:is|are) (?:waiting for (?:a node|[\w.-]+)|(?:Pending|unavailable):.*?)|(?:has|have) failed and will not be replaced`,
		func(s *clusterState, name string, _ []string) bool {
			return slices.ContainsFunc(s.podsNamed(name), func(p *corev1.Pod) bool {
				return p.DeletionTimestamp == nil && (!s.isPodServing(p) || !isReady(p))
			})
		}},
	{`(?:is|are) Terminating: ` + finalizerWaitPattern, func(s *clusterState, name string, words []string) bool {
		return slices.ContainsFunc(s.podsNamed(name), func(p *corev1.Pod) bool { return waitsForFinalizers(p, words[0]) })
	}},
}))

func withPodCountSubject(claims []statementRule) []statementRule {
	for i := range claims {
		claims[i].pattern = strings.Replace(claims[i].pattern, sentenceSubjectPattern, `(?:[:;,] )?(\d+ pods|`+nameListPattern[1:], 1)
	}
	return claims
}

// objectStatePredicate pairs a pattern for a statement about an object with a function that evaluates it.
type objectStatePredicate struct {
	pattern string
	holds   func(s *clusterState, name string, words []string) bool
}

// approximateTimeStatementRules builds claims that a predicate holds for each named object at some point close to the stated time.
func approximateTimeStatementRules(forms []objectStatePredicate) []statementRule {
	return buildStatementRules(forms, func(m *sentenceCheck, is func(*clusterState) bool) string {
		const close = 2 * time.Second
		at, ok := m.firstTimeConditionHolds(max(m.predictedTime-close, 0), is)
		return errorIf(!ok || at > m.predictedTime+close, "that is so "+formatTimeOrNever(at, ok))
	})
}

// becomesTrueStatementRules builds claims that a predicate becomes true for each named object at the stated time.
func becomesTrueStatementRules(forms []objectStatePredicate) []statementRule {
	return buildStatementRules(forms, func(m *sentenceCheck, is func(*clusterState) bool) string { return m.checkBecomesTrue(is) })
}

// objectStateStatementRules builds claims that a predicate holds for each named object at the stated time.
func objectStateStatementRules(forms []objectStatePredicate) []statementRule {
	return buildStatementRules(forms, func(m *sentenceCheck, is func(*clusterState) bool) string { return m.checkConditionHolds(is) })
}

func buildStatementRules(forms []objectStatePredicate, check func(*sentenceCheck, func(*clusterState) bool) string) []statementRule {
	var all []statementRule
	for _, p := range forms {
		const end = `(?P<rest>(?:; .*|, .*|\.(?: Press a: .*)?)?)$`
		all = append(all, statementRule{sentenceSubjectPattern + ` (?:` + p.pattern + `)` + end, func(m *sentenceCheck, words []string) string {
			if n, _, counted := strings.Cut(words[0], " pods"); counted {
				return m.checkPodCount(n, func(s *clusterState, name string) bool { return p.holds(s, name, words[1:]) })
			}
			for _, name := range expandNameList(words[0]) {
				if wrong := check(m, func(s *clusterState) bool { return p.holds(s, name, words[1:]) }); wrong != "" {
					return name + ": " + wrong
				}
			}
			return ""
		}})
	}
	return all
}

// checkBecomesTrue checks that a condition becomes true at the stated time.
func (sc *sentenceCheck) checkBecomesTrue(holds func(*clusterState) bool) string {
	const near = 2100 * time.Millisecond
	from := max(sc.predictedTime-near, 0) // allow for rounding, because the screen shows whole seconds
	begun, ok := sc.firstTimeConditionHolds(from, func(s *clusterState) bool { return !holds(s) })
	if ok && begun <= sc.predictedTime+near {
		if at, ok := sc.firstTimeConditionHolds(begun, holds); ok && at <= sc.predictedTime+near {
			return ""
		}
	}
	at, ok := sc.firstTimeConditionHolds(sc.shownAt, func(s *clusterState) bool { return !holds(s) })
	if !ok {
		return "that is so all the time"
	}
	at, ok = sc.firstTimeConditionHolds(at, holds)
	return "that happens " + formatTimeOrNever(at, ok)
}

// checkStepsDown checks that a leader gives up at the stated time. It may keep working while it tries to release its Lease, for at most
// another renewDeadline. Then something must have kept it from renewing the Lease.
func (sc *sentenceCheck) checkStepsDown(machine, component string) string {
	const near = 2 * time.Second
	const renewDeadline = 10 * time.Second // the default of --leader-elect-renew-deadline
	hasStopped := func(s *clusterState) bool { return !slices.Contains(s.leaders[component], machine) }
	if sc.checkBecomesTrue(hasStopped) == "" {
		return ""
	}
	at, stops := sc.firstTimeConditionHolds(sc.predictedTime, hasStopped)
	if at == sc.predictedTime {
		return "it does not lead then"
	}
	if !stops || at > sc.predictedTime+renewDeadline+near {
		return "it stops " + formatTimeOrNever(at, stops)
	}
	canRenew := func(s *clusterState) bool {
		return !s.isNodeUnhealthy(machine) && s.acceptsWrites() && s.apiReady[machine] && !s.hasSlowEtcd()
	}
	if !sc.holdsThroughout(sc.predictedTime-near, sc.predictedTime+near, canRenew) {
		return ""
	}
	before := sc.objectAt(sc.predictedTime-renewDeadline, api.Leases, "kube-system", component)
	after := sc.objectAt(sc.predictedTime, api.Leases, "kube-system", component)
	return errorIf(before == nil || after == nil || before.GetResourceVersion() != after.GetResourceVersion(), "its renew deadline has not passed")
}

// dnsAddressesAt lists the addresses in the DNS record of a name.
func (f *factChecker) dnsAddressesAt(at time.Duration, name string) (addresses string) {
	f.inspectClusterAt(at, func(c shell.Cluster) {
		record, _ := c.Machine(spec.AdminMachineName).Datacenter().DNSRecord(name)
		addresses = strings.Join(record.Addresses, ", ")
	})
	return cmp.Or(addresses, "no address")
}

// checkAllRequestsFail checks that each request of a probe fails that is sent in the two seconds from the stated time.
func (sc *sentenceCheck) checkAllRequestsFail(probe string) string {
	sent, failed := 0, 0
	for _, t := range sc.traffic {
		for _, r := range t.Requests {
			if t.Name != probe || r.SentAt < sc.predictedTime-time.Millisecond || r.SentAt >= sc.predictedTime+2*time.Second {
				continue
			}
			sent++
			if r.Failed() {
				failed++
			}
		}
	}
	return errorIf(failed < sent || failed == 0, fmt.Sprintf("%d of %d fail", failed, sent))
}

// outageEndsAtStatedTime reports whether one of a probe's outages ends at the stated time. Its last failed request may have
// been sent much earlier.
func (sc *sentenceCheck) outageEndsAtStatedTime(probe string) bool {
	return slices.ContainsFunc(sc.traffic, func(t runner.TrafficResult) bool {
		return t.Name == probe && slices.ContainsFunc(t.Outages, func(s runner.Outage) bool { return withinASecond(sc.predictedTime, s.To) })
	})
}

// checkConditionHolds checks that a condition holds at the time that the statement is about.
func (sc *sentenceCheck) checkConditionHolds(holds func(*clusterState) bool) string {
	return errorIf(!holds(sc.referenceRun.stateAt(max(sc.predictedTime, sc.shownAt))), "that is not so then")
}

// checkPodCount checks the stated number of pods for which a condition becomes true at the stated time, or currently
// holds.
func (sc *sentenceCheck) checkPodCount(stated string, is func(*clusterState, string) bool) string {
	const near = 1100 * time.Millisecond
	then, before := max(sc.predictedTime, sc.shownAt), sc.referenceRun.stateAt(max(max(sc.predictedTime, sc.shownAt)-near, sc.shownAt))
	begun := map[string]bool{}
	for _, s := range append(sc.states, sc.referenceRun.stateAt(then)) {
		if s.startTime > then+near || s.startTime < then-near && s != sc.referenceRun.stateAt(then) {
			continue
		}
		for _, p := range slices.Concat(before.pods(), s.pods()) {
			if is(s, p.Name) && (sc.predictedTime == 0 || !is(before, p.Name) || len(before.podsNamed(p.Name)) == 0) {
				begun[p.Name] = true
			}
		}
	}
	if n, err := strconv.Atoi(stated); err == nil && n < len(begun) && 2*n >= len(begun) {
		return "" // the remaining pods follow a second later
	}
	return checkStatedCount("are", len(begun), stated)
}

// canFailHealthChecks reports whether a load balancer's unauthenticated health checks of an API server can fail.
func (sc *sentenceCheck) canFailHealthChecks(s *clusterState, name string) bool {
	return !s.apiReady[name] || len(s.machines[name].Faults) > 0 || s.hasSlowEtcd() ||
		slices.Contains(sc.scenario.Spec.Flags["kube-apiserver"], spec.Flag{Name: "anonymous-auth", Value: "false"})
}
