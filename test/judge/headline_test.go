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

	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
)

// Regular expression fragments for parsing the UI's sentences.
const (
	clockForm = `(\d+:\d\d(?::\d\d)?)`
	oneForm   = `([\w.-]*\w)`
	listForm  = `([\w.-]*\w(?:(?:, | and )[\w.-]*\w)*?)`
	isForm    = ` (?:is|are) `
)

// headlineClaims match the parts of the headline: machine faults, their effects and duration, their causes, and the
// suggested repair.
var headlineClaims = slices.Concat([]claim{
	{`All is well\.(?: Choose a machine .*| b breaks .*)?$`, func(m *instant, _ []string) string {
		before := m.troubles(max(m.at-time.Second, 0)) // a problem that has only just started cannot have been noticed yet
		fresh := func(trouble string) bool { return !slices.Contains(before, trouble) }
		return strings.Join(slices.DeleteFunc(m.troubles(m.at), fresh), "; ")
	}},
	{listForm + isForm + `cordoned: (?:it gets|they get) no new pods\.(?: kubectl uncordon.* ends that\.)?$`,
		func(m *instant, words []string) string {
			return cmp.Or(m.only(words[0], "cordoned", func(s *state, name string) bool {
				return s.node(name) != nil && s.node(name).Spec.Unschedulable
			}), strings.Join(m.troubles(m.at), "; "))
		}},
	{`(\d+) steps? of the scenario: f continues it\.$`, func(*instant, []string) string { return "" }},
	{`, and (?P<rest>.*)$`, func(*instant, []string) string { return "" }}, // the sentence continues with another fault
}, conditionClaims, effectClaims, podClaims, []claim{
	{` until ` + clockForm, func(m *instant, words []string) string {
		if m.over == nil {
			return "nothing was named that could end"
		}
		at, ends := m.over()
		return wrongIf(!ends || !near(clockOf(words[0]), at), "it ends "+when(at, ends))
	}},
	{`: the Service has no pods`, func(m *instant, _ []string) string {
		stays := func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil && p.Labels["app"] == "web" }
		return wrongIf(m.scenario.Name == "judged" && slices.ContainsFunc(m.now().pods(), stays), "it has some")
	}},
	{` Applications run on\.`, func(m *instant, _ []string) string {
		return cmp.Or(strings.Join(m.now().missing(m.now().serves), ", "),
			wrongIf(m.failing("users", m.at), "requests of users fail"))
	}},
	{` At ` + clockForm + ` (.*?)\.(?P<rest> Press a: .*)?$`, func(m *instant, words []string) string {
		later := &instant{judge: m.judge, at: m.at, then: clockOf(words[0])}
		return strings.Join(later.read(words[1], nextClaims), "; ")
	}},
	{` Press a: (.*) \((all is well|requests succeed|the pods are back|that mends a part)(?: at once| in ` + clockForm +
		`)?\)\.$`,
		func(m *instant, words []string) string { return m.tried(m.advice, words[1], clockOf(words[2])) }},
	{`: (?P<rest>.*)$`, func(*instant, []string) string { return "" }}, // the sentence continues with the effects
	{`[,;] (?P<rest>.*)$`, func(*instant, []string) string { return "" }},
	{`\.`, func(*instant, []string) string { return "" }},
	{`(?: ?after |answered |no such |no answer|connection|etcd |etcd's |no ready pod|\S+ container |` +
		`the members of etcd |the webhook |its Pod).*?` +
		`\.(?P<rest> (?:Press a:|Applications) .*)?$`, func(*instant, []string) string { return "" }},
})

// conditionClaims match statements about machine faults.
var conditionClaims = []claim{
	{oneForm + ` has been off since ` + clockForm, func(m *instant, words []string) string {
		off := func(s *state) bool { return !s.machines[words[0]].Up }
		return cmp.Or(m.only(words[0], "off", dark), m.since(clockOf(words[1]), off))
	}},
	{listForm + isForm + `off`, func(m *instant, words []string) string {
		m.lasts(func(s *state) bool {
			return slices.ContainsFunc(namesIn(words[0]), func(name string) bool { return dark(s, name) })
		})
		return m.only(words[0], "off", dark)
	}},
	{`(\d+) machines are (off|paused|cut off)(?: from (?:other machines|every machine))?`,
		func(m *instant, words []string) string {
			return m.only("", words[1], func(s *state, name string) bool { return s.has(name, words[1]) })
		}},
	{listForm + isForm + `paused`, func(m *instant, words []string) string { return m.wrong(words[0], "stands still") }},
	{`([\w-]+) on ` + listForm + isForm + `(paused|stopped)`, func(m *instant, words []string) string {
		return m.wrong(words[1], words[2]+" "+words[0])
	}},
	{`[Tt]he disk (?:on|of) ` + listForm + ` is full`, func(m *instant, words []string) string {
		return m.wrong(words[0], "full disk")
	}},
	{`[Aa]n fsync on ` + listForm + ` takes ([\w.]*\w)(, often more)?`, func(m *instant, words []string) string {
		return m.wrong(words[0], "slow disk: "+words[1]+" each fsync"+words[2])
	}},
	{`[Tt]he API server(?:'s|s') certificates? on ` + listForm + ` ha(?:s|ve) expired`,
		func(m *instant, words []string) string { return m.wrong(words[0], "expired certificate") }},
	{listForm + ` has a ((?:slow|lossy) link to \S+) \((.*?)\)`,
		func(m *instant, words []string) string {
			return m.wrong(words[0], words[1]+": "+words[2])
		}},
	{`[Tt]he clock (?:on|of) ` + listForm + ` is wrong by ([+-]\d+ s)`, func(m *instant, words []string) string {
		return m.wrong(words[0], "wrong clock: "+words[1])
	}},
	{listForm + isForm + `(booting|shutting down)`, func(m *instant, words []string) string {
		return m.wrong(words[0], words[1])
	}},
	{`([\w-]+) on ` + listForm + ` do(?:es)? not (?:start|run)(?: \(.*?\))?`, func(m *instant, words []string) string {
		m.lasts(func(s *state) bool { return !s.running(words[0] + " on " + namesIn(words[1])[0]) })
		return wrongIf(m.now().member(namesIn(words[1])[0]).Up, "it runs")
	}},
	{listForm + isForm + `cut off from other machines`, func(m *instant, words []string) string {
		return m.only(words[0], "cut off", func(s *state, name string) bool {
			return !dark(s, name) && s.has(name, "cut off from") && !s.has(name, "cut off from every")
		})
	}},
	{listForm + `(?: is| are)? ((?:cut off from|hears nothing from|sends nothing to) ` +
		`(?:every machine|` + listForm[1:len(listForm)-1] + `))(?P<rest>(?:(?:, and |: | until |\. ).*|\.)?)$`,
		func(m *instant, words []string) string { return m.wrong(words[0], words[1]) }},
}

// effectClaims match statements about the effects of faults. Many set endTime, for an "until" clause that may follow.
var effectClaims = []claim{
	{`(?:[Nn]o API server is ready, so )?[Nn]othing can be (?:changed|written)( while etcd elects a leader)?`,
		func(m *instant, words []string) string {
			m.lasts(func(s *state) bool {
				return !s.works() || slices.ContainsFunc(s.etcd.Members, func(e truth.Member) bool { return e.Alarm != "" })
			})
			return cmp.Or(wrongIf(!m.holds(m.now()), "etcd and an API server work"),
				wrongIf(words[0] != "" && !m.now().etcd.Quorum, "there is no majority"))
		}},
	{`[Ee]tcd has (\d+) of (\d+) members(?: and can lose (\d+|no) more|, and needs (\d+))`,
		func(m *instant, words []string) string {
			up, all := m.now().voters()
			spare := strings.Replace(strconv.Itoa(up-all/2-1), "0", "no", 1)
			if working := m.now().connected(); strconv.Itoa(working) == words[0] { // a paused member does not count
				up, spare = working, strings.Replace(strconv.Itoa(working-all/2-1), "0", "no", 1)
			}
			return cmp.Or(differs("members run", up, words[0]), differs("members vote", all, words[1]),
				wrongIf(words[2] != "" && spare != words[2], "it can lose "+spare),
				wrongIf(words[3] != "" && strconv.Itoa(all/2+1) != words[3], "it needs another number"))
		}},
	{`[Tt]he API server on ` + listForm + ` is not ready; the others serve`, func(m *instant, words []string) string {
		return m.only(words[0], "not ready", func(s *state, name string) bool {
			ready, there := s.api[name]
			return there && !ready
		})
	}},
	{`(?:([Aa]ll) requests|(\d+) % of the requests) of (\S+) fail`, func(m *instant, words []string) string {
		m.over = func() (time.Duration, bool) { return m.succeeds(words[2]) }
		return m.share(words[2], cmp.Or(words[1], "100"))
	}},
	{`(\d+) pods? down`, func(m *instant, words []string) string {
		m.lack()
		return m.down(words[0], func(s *state, p *corev1.Pod) bool { return s.troubled(p.Spec.NodeName) })
	}},
	{`(\d+) pods? (?:runs and counts|run and count) as not ready`, func(m *instant, words []string) string {
		m.lack()
		n := 0
		for _, p := range m.now().pods() {
			if m.now().runs(p) && !isReady(p) && (p.DeletionTimestamp == nil || waited(p)) {
				n++
			}
		}
		return differs("do", n, words[0])
	}},
	{`(\d+) more pods? (?:is|are) not ready`, func(m *instant, words []string) string {
		m.lack()
		return m.down(words[0], func(s *state, p *corev1.Pod) bool { return !s.runs(p) && !s.troubled(p.Spec.NodeName) })
	}},
	{`(\d+) of (\d+) pods (?:is|are) not ready`, func(m *instant, words []string) string {
		m.lack()
		return m.down(words[0], func(s *state, p *corev1.Pod) bool { return !s.troubled(p.Spec.NodeName) })
	}},
	{`([Pp]ods that die are not replaced|[Nn]ew pods get no node|no (?:controller manager|scheduler) is active)`,
		func(m *instant, words []string) string {
			component := "kube-controller-manager"
			if strings.Contains(words[0], "node") || strings.Contains(words[0], "scheduler") {
				component = "kube-scheduler"
			}
			m.lasts(func(s *state) bool { return !s.led(component) })
			return wrongIf(m.now().led(component), component+" works on "+strings.Join(m.now().leaders[component], ", "))
		}},
	{listForm + isForm + `NotReady`, func(m *instant, words []string) string {
		m.lasts(func(s *state) bool { return s.ready(namesIn(words[0])[0]) != "True" })
		return m.only(words[0], "NotReady", func(s *state, name string) bool {
			m := s.machines[name] // for a machine with a fault, the UI names the fault instead
			return s.node(name) != nil && s.ready(name) != "True" && m.Up && len(m.Faults) == 0
		})
	}},
	{oneForm + ` has (\d+) of (\d+) pods`, func(m *instant, words []string) string {
		m.lack()
		said := fmt.Sprintf("%s has %s of %s pods", words[0], words[1], words[2])
		missing := m.now().missing(m.now().serves)
		return wrongIf(!slices.Contains(missing, said), strings.Join(missing, ", "))
	}},
	{oneForm + ` runs, but has no Node in the API any more`, func(m *instant, words []string) string {
		return wrongIf(m.now().node(words[0]) != nil, "it has one")
	}},
	{oneForm + ` stays on ` + oneForm, func(m *instant, words []string) string {
		_, leaves := m.first(m.at, func(s *state) bool { return len(s.named(words[0])) == 0 })
		there := func(s *state) bool { return len(s.named(words[0])) > 0 }
		return wrongIf(leaves && m.always(m.at, m.at+time.Minute, there), "it goes")
	}},
}

func dark(s *state, name string) bool { return !s.machines[name].Up }

func (m *instant) now() *state { return m.witness.at(m.at) }

// setCondition records the condition that the sentence currently asserts, so that a following "until" time can be
// checked.
func (m *instant) lasts(holds func(*state) bool) {
	m.holds = holds
	m.over = func() (time.Duration, bool) { return m.first(m.at, func(s *state) bool { return !holds(s) }) }
}

// setPodShortageCondition records the condition that the workloads which lack pods now still do. Workloads whose pods
// are ready but unreachable count only if there are no others.
func (m *instant) lack() {
	short := func(s *state) (names []string) {
		for _, line := range s.missing(func(p *corev1.Pod) bool { return s.runs(p) && isReady(p) }) {
			name, _, _ := strings.Cut(line, " ")
			names = append(names, name)
		}
		return names
	}
	now := short(m.now())
	m.lasts(func(s *state) bool {
		if len(now) == 0 {
			return len(s.missing(s.serves)) > 0
		}
		return slices.ContainsFunc(short(s), func(name string) bool { return slices.Contains(now, name) })
	})
	m.over = func() (at time.Duration, ends bool) {
		const moment = 10 * time.Second // a recovery shorter than this goes unnoticed
		for again := m.at; ; {
			if at, ends = m.first(again, func(s *state) bool { return !m.holds(s) }); !ends {
				return 0, false
			}
			if next, back := m.first(at, m.holds); !back || next > at+moment {
				return at, true
			} else {
				again = next
			}
		}
	}
}

// checkExactly checks that a predicate holds for the named machines and no others. names is empty if the sentence gave
// only a count.
func (m *instant) only(names, what string, is func(*state, string) bool) string {
	var all []string
	for name := range m.now().machines { // any order: the names are sorted below
		if name != spec.Admin && is(m.now(), name) { // the administrator's machine is not shown in the UI
			all = append(all, name)
		}
	}
	slices.Sort(all)
	said := namesIn(names)
	slices.Sort(said)
	if n := strings.TrimSuffix(names, " machines"); n != names || names == "" {
		return wrongIf(n != "" && strconv.Itoa(len(all)) != n, fmt.Sprintf("%s are %d", what, len(all)))
	}
	return wrongIf(!slices.Equal(all, said), what+" are: "+strings.Join(all, ", "))
}

// checkFault checks that the named machines, and no others, have a fault.
func (m *instant) wrong(names, fault string) string {
	m.lasts(func(s *state) bool {
		return slices.ContainsFunc(namesIn(names), func(name string) bool { return s.has(name, fault) })
	})
	return m.only(names, fault, func(s *state, name string) bool { return !dark(s, name) && s.has(name, fault) })
}

// checkSince checks that a condition started at the time shown and has held ever since.
func (m *instant) since(shown time.Duration, holds func(*state) bool) string {
	if shown+time.Second < m.at && !m.always(shown+time.Second, m.at, holds) {
		return "not all the time"
	}
	return wrongIf(shown > time.Second && holds(m.witness.at(shown-time.Second)), "it was so earlier")
}

// checkPodsDown checks the stated number of pods that are not serving, accepting either the API's view or the true
// state.
func (m *instant) down(said string, counts func(*state, *corev1.Pod) bool) string {
	s, known, really := m.now(), 0, 0
	for _, p := range s.pods() {
		leaves := p.DeletionTimestamp != nil && !waited(p)
		if leaves || p.Status.Phase == corev1.PodSucceeded || over(p) || !counts(s, p) {
			continue
		}
		if !s.runs(p) || !isReady(p) {
			known++
		}
		if !s.serves(p) {
			really++
		}
	}
	return wrongIf(said != strconv.Itoa(known) && said != strconv.Itoa(really), fmt.Sprintf("%d are down", really))
}

// waitingPods lists the pods that are not ready or are being deleted.
func (s *state) waiting() (all []string) {
	for _, p := range s.pods() {
		if (!isReady(p) || p.DeletionTimestamp != nil) && p.Status.Phase != corev1.PodSucceeded && !over(p) {
			all = append(all, p.Name+" waits")
		}
	}
	return all
}

// isFailedAndOwned reports whether a pod has failed and has an owner that replaces it.
func over(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodFailed && len(p.OwnerReferences) > 0
}

// isStatefulSetPod reports whether a pod belongs to a StatefulSet, which replaces it only after it has terminated.
func waited(p *corev1.Pod) bool {
	return len(p.OwnerReferences) > 0 && p.OwnerReferences[0].Kind == "StatefulSet"
}

// checkFailureRate checks the stated percentage of a probe's requests that currently fail. A short sample is noisy, so
// the lower the failure rate, the longer the window.
func (m *instant) share(probe, percent string) string {
	said, _ := strconv.ParseFloat(percent, 64)
	lately := time.Duration(max(10, 500/max(said, 1))) * time.Second
	from := m.at - lately
	for _, t := range m.traffic {
		for _, s := range t.Spells {
			if t.Name == probe && s.From <= m.at && m.at <= s.To {
				every := max(time.Second, t.Every)                  // an infrequent probe also needs a longer window
				from = max(m.at-lately*(every/time.Second), s.From) // no requests failed before the outage started
			}
		}
	}
	sent, failed := m.requests(probe, from, m.at+time.Second)
	until, _ := m.succeeds(probe)
	for _, to := range []time.Duration{min(m.at+time.Second, until), m.at} { // the outage may have just started or be about to end
		if now, lost := m.requests(probe, to-2*time.Second, to); said == 100 && now > 0 && (to > m.at || lost == now) {
			sent, failed = now, lost
		}
	}
	if _, left := m.requests(probe, m.at-10*time.Second, until+time.Second); failed == 0 || left == 0 {
		return "none fail"
	}
	is := 100 * float64(failed) / float64(sent)
	if said == 100 {
		return wrongIf(sent > 10 && is < 80, fmt.Sprintf("%.0f %% of %d fail", is, sent))
	}
	if spread := 250 / math.Sqrt(float64(sent)); math.Abs(is-said) > max(spread, 15) {
		return fmt.Sprintf("%.0f %% of %d fail", is, sent)
	}
	return ""
}

// recoveryTime returns when a probe's requests succeed again, and false if they never do.
func (m *instant) succeeds(probe string) (time.Duration, bool) {
	for _, t := range m.traffic {
		for _, s := range t.Spells {
			if t.Name == probe && s.To >= m.at {
				return s.To, !s.Open
			}
		}
	}
	return m.at, true
}

// checkAdvice runs the advised command and checks when it takes effect. It also tries slightly different times, because
// results vary randomly and the advice may be a few seconds old.
func (m *instant) tried(command, what string, shown time.Duration) string {
	wrong := m.triedAt(m.at, command, what, shown)
	for _, off := range []time.Duration{200 * time.Millisecond, -4 * time.Second} {
		if wrong == "" || m.triedAt(max(m.at+off, 0), command, what, shown) == "" {
			return ""
		}
	}
	return wrong
}

func (m *instant) triedAt(typed time.Duration, command, what string, shown time.Duration) string {
	const more = 5 * time.Minute
	w, err := attend(m.scenario, m.seed, m.at+shown+more, typed, command)
	if err != nil {
		return err.Error()
	}
	with := &judge{scenario: m.scenario, seed: m.seed, witness: w}
	well := func(at time.Duration, works func(*corev1.Pod) bool) string {
		switch what {
		case "that mends a part":
			left := append(with.troubles(at), w.at(at).waiting()...)
			mended := func(trouble string) bool { return !slices.Contains(left, trouble) }
			wrong := slices.Concat(m.troubles(m.at), m.now().waiting(), m.troubles(at), m.witness.at(at).waiting()) // the problems in the run without the command
			return wrongIf(!slices.ContainsFunc(wrong, mended), "nothing is mended")
		case "all is well":
			return strings.Join(with.troubles(at), "; ")
		case "the pods are back":
			return strings.Join(w.at(at).missing(works), ", ")
		}
		_, failed := w.requests("users", at-time.Second, at)
		_, more := w.requests("writes", at-time.Second, at)
		return wrongIf(failed+more > 0, "requests fail")
	}
	// Allow some slack for random timing, such as a late kubelet heartbeat or one more container backoff.
	end := m.at + shown + max(shown/2, 90*time.Second)
	if left := well(end, w.at(end).serves); left != "" {
		return left
	}
	there := func(s *state) bool { return len(s.missing(isReady))+len(s.missing(s.serves)) == 0 }
	if what == "the pods are back" && w.always(m.at, m.at+shown, there) {
		return "they are there all the time"
	}
	for at := m.at + shown - max(shown/2, 30*time.Second); at < m.at+shown; at += time.Second {
		then := w.at(at) // the cluster may have been healthy for a while before the stated time
		if at <= m.at || well(at, isReady) != "" || well(at, then.serves) != "" || len(then.waiting()) > 0 {
			return ""
		}
	}
	return "it is so much earlier"
}
