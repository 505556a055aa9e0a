package matrix

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/layout"
	"ksim/internal/scenario/recovery"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
)

// preconditions returns what must be true of a real cluster for the comparison to hold. Each sentence begins with the topologies
// that it is about, unless it is about all of them.
func preconditions(studies []*Study) []string {
	var names, sentences []string
	for _, s := range studies {
		for _, sentence := range slices.Concat(s.releasePreconditions(), s.balancerPreconditions(), s.zonePreconditions(),
			s.etcdPreconditions(), s.simulationPreconditions()) {
			names = append(names, s.topology.Name)
			sentences = append(sentences, sentence)
		}
	}
	var specific, general []string
	for _, g := range groupClauses(names, sentences) {
		if len(g.names) == len(studies) {
			general = append(general, g.clause)
		} else {
			specific = append(specific, joinWords(g.names, "and")+": "+g.clause)
		}
	}
	return append(specific, general...)
}

func (s *Study) releasePreconditions() []string {
	release := s.topology.Release()
	if release.HTTP2HealthCheck || len(s.analysis.controlPlanes) == 1 {
		return nil
	}
	return []string{"As in " + release.MinorVersion() + ".0, the scheduler, the controller manager and kube-proxy do not check " +
		"their connections to the API. One that was connected to a lost machine can hang for about 15 minutes, which counts here " +
		"as lasting until the repair. From v1.20, they reconnect within 45 s."}
}

func (s *Study) balancerPreconditions() []string {
	var all []string
	cluster := s.topology.Spec
	if cluster.HasVirtualIP() && cluster.VirtualIPSpansZones() {
		all = append(all, "The API's virtual IP moves between zones. That needs one subnet across them, which most clouds do not offer.")
	}
	switch kind := cluster.LoadBalancerKind(); {
	case cluster.HasManagedControlPlane():
		all = append(all, "The provider's control plane and its load balancer never fail here, not even with a zone. Check that "+
			"yours spans zones, and what its SLA allows.")
	case kind.IsCloud():
		all = append(all, "The cloud's load balancer never fails here.")
	case kind == spec.BalancerDNS:
		all = append(all, "DNS never fails here, and clients give up before they try a second address.")
	case kind == spec.BalancerKeepalived:
		all = append(all, "keepalived has a script that checks haproxy.")
	case kind == spec.BalancerHAProxy && cluster.HasVirtualIP():
		all = append(all, "keepalived has no script that checks haproxy, so a hung haproxy keeps the virtual IP.")
	case kind == spec.BalancerPerNode:
		all = append(all, "Clients outside the cluster connect to "+cluster.APIHost()+"; only the nodes have proxies.")
	case cluster.LoadBalancer == nil && len(s.analysis.controlPlanes) > 1:
		all = append(all, "There is no load balancer: clients and workers connect to "+cluster.APIHost()+", and nobody points them elsewhere.")
	}
	return all
}

// zonePreconditions names the machines that are in no zone, or in one that the topology does not list. The latter is right for a witness,
// but may also be a typo.
func (s *Study) zonePreconditions() []string {
	var all []string
	listed := s.topology.Spec.Zones
	for _, target := range s.analysis.zones {
		zone := strings.TrimPrefix(target, "zone/")
		if len(listed) == 0 || slices.Contains(listed, zone) {
			continue
		}
		machines := filter(s.analysis.machines, func(m spec.Machine) bool { return m.Zone == zone })
		all = append(all, "Zone "+zone+", with "+joinWords(spec.Names(machines), "and")+", fails independently of "+joinWords(listed, "and")+".")
	}
	inNoZone := filter(s.analysis.machines, func(m spec.Machine) bool { return m.Zone == "" })
	if len(s.analysis.zones) > 0 && len(inNoZone) > 0 {
		all = append(all, "No zone's failure takes down "+joinWords(spec.Names(inNoZone), "or")+".")
	}
	return all
}

func (s *Study) etcdPreconditions() []string {
	cluster := s.topology.Spec
	var all []string
	for _, violation := range runner.CheckEtcdGuidelines(cluster) {
		all = append(all, violation.Says)
	}
	members := withRole(s.analysis.machines, spec.RoleEtcd)
	if len(all) > 0 || len(members) == 0 {
		return all
	}
	var fsync time.Duration
	for _, m := range members {
		disk := cluster.DiskOf(m)
		fsync = max(fsync, disk.FsyncLatency, disk.FsyncLatencyP99)
	}
	text := "etcd's disks sync within " + runner.FormatLatency(fsync)
	if trip := cluster.EtcdRoundTrip(); trip > 0 {
		text += ", and a round trip between members takes about " + runner.FormatLatency(trip)
	}
	return []string{text + ". That meets the published guidance."}
}

// describeLackingPods names the user's workloads that survive the loss of one machine or zone, but do not get all their pods back. The
// matrix does not show that. It returns "" if there are none.
func (s *Study) describeLackingPods() string {
	var names []string
	example := ""
	for _, r := range s.runs {
		lacking := r.observation().WorkloadsLackingPods
		if len(lacking) > 0 && r.failure.isPowerLoss() && len(r.failure.targets) == 1 && r.failure.machineInMaintenance == "" {
			names = append(names, lacking...)
			example = cmp.Or(example, r.failure.description)
		}
	}
	if names == nil {
		return ""
	}
	slices.Sort(names)
	return "The remaining pods of " + layout.JoinTruncatedList(slices.Compact(names), 3) + " can carry the load. After the loss of one " +
		"machine or zone, such as " + example + ", some pods are not replaced until the repair; ksim whatif says why."
}

func (s *Study) simulationPreconditions() []string {
	all := []string{"The remaining nodes have room for the pods of the lost ones."}
	if s.analysis.workloads != nil {
		all = []string{"The nodes are as large as the topology says, and run nothing but these workloads."}
		if omitted := s.analysis.workloads.source.Copy.OmittedAdmissionControls; omitted != "" {
			all = append(all, "Your "+omitted+" are left out here, although they can keep lost pods from being replaced. Check that with ksim whatif.")
		}
	}
	if sentence := s.describeLackingPods(); sentence != "" {
		all = append(all, sentence)
	}
	if slices.ContainsFunc(s.runs, func(r FailureRun) bool { return r.observation().ReplacementsGetNoRequests }) {
		all = append(all, "While no kube-proxy reaches the API, Services keep their old endpoints. So a workload whose pods are replaced "+
			"during that time still counts as down.")
	}
	if warning := s.delays.DescribeNotAwaited(); warning != "" {
		all = append(all, warning)
	}
	if slices.ContainsFunc(s.runs, func(r FailureRun) bool { return r.observation().LeadersMisplaced }) {
		all = append(all, "In some runs, the leaders could not be moved to what fails. A real failover may take longer.")
	}
	if slices.ContainsFunc(s.runs, func(r FailureRun) bool { return r.observation().HasUntriedPlacements }) {
		all = append(all, "Not all workloads can be on the failing nodes at once, so luck may have spared some. ksim whatif tries each.")
	}
	dependsOnLink := func(r FailureRun) bool {
		return r.failure.zoneAcrossLink != "" && r.observation().WorkloadNeedsOtherPods
	}
	if slices.ContainsFunc(s.runs, dependsOnLink) {
		all = append(all, "When a link between zones breaks, a workload counts as up if one of its pods reaches its quorum and what it "+
			"needs. Requests across the link still fail. ksim does not try to put those pods on opposite sides, where they would be down.")
	}
	return all
}

func describeApplication(s *Study) string {
	if w := s.analysis.workloads; w != nil {
		return "The application is the workloads of " + joinWords(w.files, "and") + "; a cell shows the one that fares worst."
	}
	return "The application is three pods without data, spread over the workers."
}

// legend explains the words that appear in the cells of the matrix. The rarer words are included only if some cell uses them.
func legend(c *Comparison, s *Study) []Term {
	application := "the application responds"
	ok := "no request fails"
	if s.analysis.workloads != nil {
		application = "each examined workload has a ready pod, its quorum, and the workloads that it needs"
		ok = "it works throughout, although a lost pod gets its share of requests until its node is NotReady"
	}
	terms := []Term{
		{"API", "the API accepts writes from outside the cluster"},
		{"pods", "a deleted pod is replaced. The seconds are partly luck: until a dead node is NotReady, new pods may go to it"},
		{"app", application},
		{"ok", ok},
		{"12 s", "some or all requests fail for that long; then it works without a repair"},
	}
	seen := map[Outcome]bool{}
	slower := false
	failsAnyway := false
	for _, row := range c.Rows {
		for _, cell := range row.Cells {
			slower = slower || cell.SlowerWriteCommand != ""
			for _, e := range cell.Effects {
				seen[e.Outcome] = true
				failsAnyway = failsAnyway || e.FailsWithoutFault
			}
		}
	}
	if seen[Degraded] {
		terms = append(terms, Term{"SOME", "some requests fail until the repair"})
	}
	terms = append(terms, Term{"DOWN", "all requests fail until the repair"})
	if failsAnyway {
		terms = append(terms, Term{"*", "requests also fail before or without the fault, so it may not be the cause"})
	}
	if seen[NeedsRestore] {
		terms = append(terms, Term{"restore", "etcd's data is gone, and with it every change since the last backup"})
	}
	if slower {
		terms = append(terms, Term{"writes:", "how long the median write takes until the repair, if it is much slower"})
	}
	if seen[NotApplicable] {
		terms = append(terms, Term{"?", "no workload was examined"})
	}
	return terms
}

func assumptions(studies []*Study) []string {
	s := studies[0]
	all := []string{
		"A cell is the worst of its cases. The etcd leader, the active controller manager and scheduler, and as many pods as the " +
			"scheduler allows are on what fails. Of cases that are alike, one is simulated, with one seed: other seeds change the " +
			"seconds.",
		fmt.Sprintf("Failures of several machines happen at the same moment. What has not recovered %.0f minutes later counts as "+
			"lasting until the repair. A request fails after 2 s. Clients are outside the zones.", s.usualObservationTime().Minutes()),
		"The seconds add up the periods in which some requests fail. The \"longest outage\" of a replay is the longest time between " +
			"two successful requests, so it can be shorter or longer.",
	}
	for _, study := range studies {
		causes := study.delays.DescribeAwaited()
		if causes == "" {
			continue
		}
		text := fmt.Sprintf("In %s, failures are observed for %.0f minutes instead, because of %s.", study.topology.Name,
			study.observationTime().Minutes(), causes)
		if wait := recovery.EvictionQueueTime(study.topology.Spec); wait > 0 && wait <= recovery.LongestWait {
			text += fmt.Sprintf(" The order of the queue is luck, so pods may be replaced up to %.0f s sooner or later than shown.", wait.Seconds())
		}
		all = append(all, text)
	}
	for _, note := range s.baseline().Assumed {
		all = append(all, asSentence(note))
	}
	return all
}

func notModelled(studies []*Study) []string {
	all := []string{
		"How often each failure happens, and what a design costs. Bad updates and mistakes stop more clusters than lost machines do.",
		"Disks that slow down, links that lose some packets, overload, and failures that cause others.",
		"ksim uses etcd's raft library, but imitates the other components (docs/accuracy.md). Try the failure that decides your " +
			"case on a real cluster.",
	}
	if w := studies[0].analysis.workloads; w != nil {
		for _, caveat := range w.source.Copy.Automation() {
			all = append(all, asSentence(caveat))
		}
	}
	for _, s := range studies {
		for _, run := range s.runs {
			for _, notice := range run.observation().Notices {
				if !slices.Contains(all, notice) {
					all = append(all, notice)
				}
			}
		}
	}
	return all
}
