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
)

const someForm = `(?:the )?(.+?)` // matches a list of names or a pod count

// nextClaims match the timed lines of the NEXT panel, which predict events.
var nextClaims = slices.Concat([]claim{
	{`\$ (.*)$`, func(m *instant, words []string) string {
		return wrongIf(!slices.ContainsFunc(m.scenario.Steps, func(s scenario.Step) bool {
			return (s.At == nil || near(*s.At, m.then)) && strings.HasPrefix(strings.TrimSpace(s.Run), words[0])
		}), "no such step is due then")
	}},
	{oneForm + `: (no request succeeds any more|some requests fail|every request succeeds again)$`,
		func(m *instant, words []string) string {
			_, before := m.requests(words[0], m.then-2*time.Second, m.then-time.Millisecond)
			sent, after := m.requests(words[0], m.then, m.then+2*time.Second)
			switch words[1][0] {
			case 'n':
				return wrongIf(after < sent || after == 0, fmt.Sprintf("%d of %d fail", after, sent))
			case 's':
				return wrongIf(after == 0, "none fail")
			}
			_, after = m.requests(words[0], m.then+time.Second, m.then+3*time.Second) // count only the seconds that start after the predicted recovery
			return cmp.Or(wrongIf(before == 0 && !m.ends(words[0]), "none have failed"),
				wrongIf(after > 0, "some fail"))
		}},
	{someForm + ` (gets?|gets? no more) requests from the load balancer(?: again)?$`,
		func(m *instant, words []string) string {
			const checks = 7 * time.Second // a load balancer needs three health checks to notice a change
			for _, name := range namesIn(words[0]) {
				lost := strings.HasSuffix(words[1], "more")
				at, ok := m.first(max(m.then-checks, 0), func(s *state) bool {
					if lost {
						return m.failsChecks(s, name)
					}
					return s.api[name] || s.running("API server on "+name) // one health check may pass between two failing ones
				})
				if !ok || at > m.then+time.Second {
					return name + " changes " + when(at, ok)
				}
			}
			return ""
		}},
	{someForm + ` fails its health check, too, so all API servers get requests$`, func(m *instant, words []string) string {
		return wrongIf(!m.failsChecks(m.witness.at(m.then), namesIn(words[0])[0]), "it is healthy")
	}},
	{`evictions stop: all nodes are NotReady$`, func(m *instant, _ []string) string {
		return m.turns(func(s *state) bool {
			return !slices.ContainsFunc(s.objects["nodes"], func(o api.Object) bool { return s.ready(o.GetName()) == "True" })
		})
	}},
	{`(\d+) pods start again$`, func(m *instant, words []string) string {
		after := m.witness.at(m.then + 2*time.Second)
		n := len(slices.DeleteFunc(after.pods(), func(p *corev1.Pod) bool { return !after.runs(p) }))
		said, _ := strconv.Atoi(words[0])
		return wrongIf(n < said, fmt.Sprintf("%d run", n))
	}},
	{oneForm + `: the certificate of the API server has expired: .*$`, func(m *instant, words []string) string {
		return m.turns(func(s *state) bool { return s.has(words[0], "expired certificate") })
	}},
	{`a volume is detached from the node that has failed$|Job [\w-]+ (?:is created|completes|fails permanently)$`,
		func(*instant, []string) string { return "" }}, // not checked: the reference run does not record volumes or Jobs
	{oneForm + `: The node was low on resource: .*$`, func(m *instant, words []string) string {
		return m.turns(func(s *state) bool {
			return !slices.ContainsFunc(s.named(words[0]), func(p *corev1.Pod) bool {
				return p.Status.Phase != corev1.PodFailed
			})
		})
	}},
	{someForm + ` (?:has its pod|has all its (\d+) pods) again$`, func(m *instant, words []string) string {
		complete := func(s *state, works func(*corev1.Pod) bool) bool {
			return !slices.ContainsFunc(s.missing(works), func(short string) bool {
				return strings.HasPrefix(short, words[0]+" ")
			})
		}
		if m.turns(func(s *state) bool { return complete(s, isReady) }) == "" { // first, by the readiness that the API reports
			return ""
		}
		return m.turns(func(s *state) bool { return complete(s, s.serves) })
	}},
}, each([]predicate{
	{`(?:is|are) (?:deleted|marked for deletion|replaced)(?:,.*|:.*| by .*| on .*)?`,
		func(s *state, name string, _ []string) bool {
			return !slices.ContainsFunc(s.named(name), func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil })
		}},
	{`(?:is|are) evicted by (?:its|their) kubelets?`, func(s *state, name string, _ []string) bool {
		return !s.running(name)
	}},
	{`becomes? NotReady`, func(s *state, name string, _ []string) bool {
		return s.node(name) != nil && s.ready(name) != "True"
	}},
	{`becomes? Ready`, func(s *state, name string, _ []string) bool { return s.ready(name) == "True" }},
	{`joins? the cluster`, func(s *state, name string, _ []string) bool { return s.node(name) != nil }},
	{`(?:becomes?|takes? over as|continues? as|(?:is|are) again) (?:the active )?(controller manager|scheduler)`,
		func(s *state, name string, words []string) bool {
			return slices.Contains(s.leaders[componentOf(words[0])], name)
		}},
	{`(?:is|are) no longer the active (controller manager|scheduler)`, func(s *state, name string, words []string) bool {
		return !slices.Contains(s.leaders[componentOf(words[0])], name)
	}},
	{`(?:is|are) elected leaders? of etcd`, func(s *state, name string, _ []string) bool {
		return s.etcd.Leader == name
	}},
	{`steps? down as etcd leader`, func(s *state, name string, _ []string) bool { return s.etcd.Leader != name }},
	{`(?:has|have) no etcd leader`, func(s *state, _ string, _ []string) bool { return s.etcd.Leader == "" }},
	{`(?:is|are) out of space: etcd rejects writes`, func(s *state, name string, _ []string) bool {
		return s.member(name).Alarm != ""
	}},
	{`accepts? writes again`, func(s *state, name string, _ []string) bool { return s.member(name).Alarm == "" }},
	{`drops? the shared address`, func(s *state, name string, _ []string) bool {
		return len(s.machines[name].Addresses) == 0
	}},
	{`(?:takes? over the shared address|(?:becomes? the active|takes? over as|continues? as) kube-vip)`,
		func(s *state, name string, _ []string) bool { return len(s.machines[name].Addresses) > 0 }},
	{`starts? again`, func(s *state, name string, _ []string) bool {
		if machine, ok := s.machines[name]; ok {
			return machine.Up
		}
		return s.running(name)
	}},
	{`continues?`, func(s *state, name string, _ []string) bool {
		process, machine, ok := strings.Cut(name, " on ")
		if !ok {
			return !s.has(name, "stands still")
		}
		return !s.has(machine, "paused "+componentOf(process)) && !s.has(machine, "paused "+process)
	}},
	{`goe?s? to ` + oneForm, func(s *state, name string, words []string) bool {
		return slices.ContainsFunc(s.named(name), func(p *corev1.Pod) bool { return p.Spec.NodeName == words[0] })
	}},
	{`(?:is|are) created, and waits? for a node`, func(s *state, name string, _ []string) bool {
		return len(s.named(name)) > 0
	}},
}), around([]predicate{
	{`serves? clients of etcd`, func(s *state, name string, _ []string) bool { return s.member(name).Connected }},
	{`stops? running etcd`, func(s *state, name string, _ []string) bool { return !s.member(name).Up }},
	{`finds? out that (?:it was|they were) removed from etcd`, func(s *state, name string, _ []string) bool {
		return !s.member(name).Up // check only that it is down, because another member may have taken its name
	}},
	{`steps? down as kube-vip`, func(s *state, name string, _ []string) bool { // the virtual IP is released slightly later
		return len(s.machines[name].Addresses) == 0 || s.troubled(name) || !s.works() || !s.api[name] || s.slow()
	}},
	{`steps? down as (controller manager|scheduler)`, func(s *state, name string, words []string) bool {
		component := componentOf(words[0]) // the component keeps working until its process exits
		return !slices.Contains(s.leaders[component], name) || s.troubled(name) || !s.works() || !s.api[name] || s.slow()
	}},
	{`exits?, and systemd (?:restarts?|stops restarting) (?:it|them)`,
		func(s *state, name string, _ []string) bool { return !s.running(strings.TrimPrefix(name, "the ")) }},
	{`exits?`, func(s *state, name string, _ []string) bool { return !s.running(name) }},
	{`gets? (?:its volume|their volumes)|makes? room for a pod of higher priority`,
		func(s *state, name string, _ []string) bool { return len(s.named(name)) > 0 }},
	{`(?:is|are) not evicted: .*`, func(s *state, name string, _ []string) bool {
		return slices.ContainsFunc(s.named(name), func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil })
	}},
	{`(?:waits? for|cannot mount) (?:its volume|their volumes)`, func(s *state, name string, _ []string) bool {
		return slices.ContainsFunc(s.named(name), func(p *corev1.Pod) bool { return p.Spec.NodeName != "" && !s.runs(p) })
	}},
	{`cannot create pods`, func(s *state, name string, _ []string) bool {
		return slices.ContainsFunc(s.objects["replicasets"], func(o api.Object) bool {
			return o.GetName() == name && len(o.(*appsv1.ReplicaSet).Status.Conditions) > 0 // ReplicaFailure is the only ReplicaSet condition
		})
	}},
	{`(blocks? requests: .*|admits? requests again)`, func(s *state, name string, words []string) bool {
		answers := func(p *corev1.Pod) bool { return s.workloadOf(p) == name && s.serves(p) } // the webhook has the same name as its workload
		return slices.ContainsFunc(s.pods(), answers) == strings.HasPrefix(words[0], "admit")
	}},
	{`receives? a snapshot from the etcd leader`, func(s *state, name string, _ []string) bool { return s.member(name).Up }},
	{`(?:is|are) ignored by members of another etcd cluster`, func(s *state, name string, _ []string) bool {
		return slices.Contains(s.machines[name].Processes, "etcd") // only the process is checked, because the reference run knows just one etcd cluster ID
	}},
}), lasting([]predicate{
	{`(?:has|have) an etcd leader again`, func(s *state, name string, _ []string) bool {
		return s.etcd.Leader != "" && s.member(name).Up // only the member itself knows whether it had lost the leader
	}},
	{`fails? to start`, func(s *state, name string, _ []string) bool { return !s.running(name) }},
}))

// podClaims match statements about what pods are waiting for. They may follow other parts of a sentence.
var podClaims = ofPods(lasting([]predicate{
	{`(?:stays?|is|are) Terminating: (?:no kubelet confirms the end|its containers have time to end \(\w+\))`,
		func(s *state, name string, _ []string) bool {
			return slices.ContainsFunc(s.named(name), func(p *corev1.Pod) bool { return p.DeletionTimestamp != nil })
		}},
	{`waits?: no node fits|cannot be scheduled: [^;.]*`, func(s *state, name string, _ []string) bool {
		return slices.ContainsFunc(s.named(name), func(p *corev1.Pod) bool {
			return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
				return c.Reason == corev1.PodReasonUnschedulable
			})
		})
	}},
	{`waits?(?: for (?:a node|[\w.-]+)|:.*?)|(?:has|have) failed, and nothing replaces (?:it|them)`,
		func(s *state, name string, _ []string) bool {
			return slices.ContainsFunc(s.named(name), func(p *corev1.Pod) bool {
				return p.DeletionTimestamp == nil && (!s.serves(p) || !isReady(p))
			})
		}},
	{`(?:is|are) not evicted:[^;.]*`, func(s *state, name string, _ []string) bool {
		return slices.ContainsFunc(s.named(name), func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil })
	}},
}))

func ofPods(claims []claim) []claim {
	for i := range claims {
		claims[i].form = strings.Replace(claims[i].form, someForm, `(?:[:;,] )?(\d+ pods|`+listForm[1:], 1)
	}
	return claims
}

// predicate pairs a pattern for a statement about an object with a function that evaluates it.
type predicate struct {
	form string
	is   func(s *state, name string, words []string) bool
}

// claimsNear builds claims that a predicate holds for each named object at some point close to the stated time.
func around(forms []predicate) []claim {
	return about(forms, func(m *instant, is func(*state) bool) string {
		const close = 2 * time.Second
		at, ok := m.first(max(m.then-close, 0), is)
		return wrongIf(!ok || at > m.then+close, "that is so "+when(at, ok))
	})
}

// claimsOfTransition builds claims that a predicate becomes true for each named object at the stated time.
func each(forms []predicate) []claim {
	return about(forms, func(m *instant, is func(*state) bool) string { return m.turns(is) })
}

// claimsOfState builds claims that a predicate holds for each named object at the stated time.
func lasting(forms []predicate) []claim {
	return about(forms, func(m *instant, is func(*state) bool) string { return m.still(is) })
}

func about(forms []predicate, check func(*instant, func(*state) bool) string) []claim {
	var all []claim
	for _, p := range forms {
		const end = `(?P<rest>(?:; .*|, .*|\.(?: Press a: .*)?)?)$`
		all = append(all, claim{someForm + ` (?:` + p.form + `)` + end, func(m *instant, words []string) string {
			if n, _, counted := strings.Cut(words[0], " pods"); counted {
				return m.several(n, func(s *state, name string) bool { return p.is(s, name, words[1:]) })
			}
			for _, name := range namesIn(words[0]) {
				if wrong := check(m, func(s *state) bool { return p.is(s, name, words[1:]) }); wrong != "" {
					return name + ": " + wrong
				}
			}
			return ""
		}})
	}
	return all
}

// checkBecomesTrue checks that a condition becomes true at the stated time.
func (m *instant) turns(holds func(*state) bool) string {
	const near = 2100 * time.Millisecond
	from := max(m.then-near, 0) // allow for rounding, because the screen shows whole seconds
	begun, ok := m.first(from, func(s *state) bool { return !holds(s) })
	if ok && begun <= m.then+near {
		if at, ok := m.first(begun, holds); ok && at <= m.then+near {
			return ""
		}
	}
	at, ok := m.first(m.at, func(s *state) bool { return !holds(s) })
	if !ok {
		return "that is so all the time"
	}
	at, ok = m.first(at, holds)
	return "that happens " + when(at, ok)
}

// outageEndsThen reports whether one of a probe's outages ends at the stated time. Its last failed request may have
// been sent much earlier.
func (m *instant) ends(probe string) bool {
	return slices.ContainsFunc(m.traffic, func(t runner.TrafficResult) bool {
		return t.Name == probe && slices.ContainsFunc(t.Spells, func(s runner.Spell) bool { return near(m.then, s.To) })
	})
}

// checkHolds checks that a condition holds at the time that the statement is about.
func (m *instant) still(holds func(*state) bool) string {
	return wrongIf(!holds(m.witness.at(max(m.then, m.at))), "that is not so then")
}

// checkPodCount checks the stated number of pods for which a condition becomes true at the stated time, or currently
// holds.
func (m *instant) several(said string, is func(*state, string) bool) string {
	const near = 1100 * time.Millisecond
	then, before := max(m.then, m.at), m.witness.at(max(max(m.then, m.at)-near, m.at))
	begun := map[string]bool{}
	for _, s := range append(m.states, m.witness.at(then)) {
		if s.since > then+near || s.since < then-near && s != m.witness.at(then) {
			continue
		}
		for _, p := range slices.Concat(before.pods(), s.pods()) {
			if is(s, p.Name) && (m.then == 0 || !is(before, p.Name) || len(before.named(p.Name)) == 0) {
				begun[p.Name] = true
			}
		}
	}
	if n, err := strconv.Atoi(said); err == nil && n < len(begun) && 2*n >= len(begun) {
		return "" // the remaining pods follow a second later
	}
	return differs("are", len(begun), said)
}

// failsChecks reports whether a load balancer's unauthenticated health checks of an API server can fail.
func (m *instant) failsChecks(s *state, name string) bool {
	return !s.api[name] || len(s.machines[name].Faults) > 0 || s.slow() ||
		slices.Contains(m.scenario.Spec.Flags["kube-apiserver"], spec.Flag{Name: "anonymous-auth", Value: "false"})
}
