package scenario

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// Default probe settings. The one-second interval is ksim's own choice, not taken from upstream.
const (
	defaultProbeTimeout       = 10 * time.Second
	defaultHeartbeatTimeout   = 15 * time.Second // the timeout of heartbeat probes; longer than the kubelet's 10s heartbeat interval
	defaultProbeLateThreshold = time.Second
	DefaultProbeInterval      = time.Second
)

// ServiceRef identifies the Service, and optionally the port, that a probe sends requests to.
type ServiceRef struct{ Namespace, Name, Port string }

func (r *ServiceRef) String() string { return r.Namespace + "/" + r.Name }

// ParseServiceRef parses "name" or "namespace/name", optionally followed by ":port". The port is a number or a name.
func ParseServiceRef(text string) (ServiceRef, error) {
	t := ServiceRef{Namespace: metav1.NamespaceDefault}
	rest, port, hasPort := strings.Cut(text, ":")
	if namespace, name, ok := strings.Cut(rest, "/"); ok {
		t.Namespace, rest = namespace, name
	}
	t.Name, t.Port = rest, port
	const want = "want name or namespace/name, followed by :port to use a port other than the first"
	if problems := validation.ValidateNamespaceName(t.Namespace, false); problems != nil {
		return t, fmt.Errorf("%q: %q is not a valid namespace; %s", text, t.Namespace, want)
	}
	if problems := validation.NameIsDNS1035Label(t.Name, false); problems != nil {
		return t, fmt.Errorf("%q: %q is not a valid name for a Service; %s", text, t.Name, want)
	}
	number, err := strconv.Atoi(port)
	named := err != nil && utilvalidation.IsDNS1123Label(port) == nil
	if hasPort && !named && utilvalidation.IsValidPortNum(number) != nil {
		return t, fmt.Errorf("%q: %q is not a port; %s", text, port, want)
	}
	return t, nil
}

// ResolvePort returns the Service port that the reference names, or the first port if it names none. It returns an error if
// the port does not exist or is not TCP.
func (r *ServiceRef) ResolvePort(service *corev1.Service) (*corev1.ServicePort, error) {
	var ports []string
	for i := range service.Spec.Ports {
		p := &service.Spec.Ports[i]
		number := strconv.Itoa(int(p.Port))
		if r.Port != "" && r.Port != number && (r.Port != p.Name || p.Name == "") {
			ports = append(ports, strings.Trim(number+" "+p.Name, " "))
			continue
		}
		if p.Protocol != corev1.ProtocolTCP && p.Protocol != "" {
			return nil, fmt.Errorf("port %s of %s is %s; probes use only TCP", number, r, p.Protocol)
		}
		return p, nil
	}
	return nil, fmt.Errorf("%s has no port %q; it has: %s", r, r.Port, joinOrNone(ports))
}

// CheckReachable returns an error if the Service's definition makes it unreachable for probes, regardless of the state
// of its pods.
func (r *ServiceRef) CheckReachable(service *corev1.Service) error {
	switch {
	case service.Spec.Type == corev1.ServiceTypeExternalName:
		return fmt.Errorf("%s is an ExternalName Service: it has no cluster IP for a probe to use", r)
	case service.Spec.ClusterIP == corev1.ClusterIPNone:
		return fmt.Errorf("%s is a headless Service: it has no cluster IP for a probe to use", r)
	}
	_, err := r.ResolvePort(service)
	return err
}

func (c *validator) checkTraffic() {
	seen := map[string]bool{}
	for i := range c.Traffic {
		t := &c.Traffic[i]
		c.checkUnique(seen, &t.Name, "traffic")
		c.checkMachineName(&t.SourceMachine, "from")
		switch {
		case t.Service != "" && t.APIOperation != "":
			c.errorf(&t.APIOperation, "service and api: a probe takes only one of them")
		case c.NodeOf(&t.Service) != nil:
			c.checkService(t)
		case t.APIOperation == "heartbeat" && t.SourceMachine != "":
			c.errorf(&t.SourceMachine, "from: a heartbeat probe watches all workers and sends nothing itself")
		case c.NodeOf(&t.APIOperation) == nil:
			c.errorf(t, "service or api is missing: name the Service to probe, or the API request: write or read")
		}
		if t.APIOperation != "" && t.APIOperation != "read" && t.APIOperation != "heartbeat" && t.Name != "" && !ValidName(t.Name) {
			c.errorf(&t.Name, "name: %q; this probe creates objects of that name, so only lowercase letters, digits and dashes "+
				"are allowed", t.Name)
		}
		if t.Interval != nil && *t.Interval < time.Millisecond {
			c.errorf(t.Interval, "every: %s, want 1ms or more", FormatDuration(*t.Interval))
		}
		if t.Timeout != nil && *t.Timeout == 0 {
			c.errorf(t.Timeout, "timeout: 0, want more than 0")
		}
		if t.LateThreshold != nil && *t.LateThreshold >= t.EffectiveTimeout() {
			c.warn(t.LateThreshold, 0, "late: it has no effect, because a request fails after %s (timeout)", FormatDuration(t.EffectiveTimeout()))
		}
		if t.APIOperation == "heartbeat" && c.Spec != nil && len(c.Spec.Workers()) == 0 {
			c.warn(&t.APIOperation, 0, "api: a heartbeat probe watches the workers, and this cluster has none")
		}
	}
}

// checkProbesBeginBeforeEnd rejects a probe that starts after the end of the run. Without a duration, it skips drills and scenarios
// that have no expectations, because those may run interactively, with no fixed end.
func (c *validator) checkProbesBeginBeforeEnd() {
	if c.SavedByVersion != "" { // A session can be saved at any time, and needs its probes when it is continued.
		return
	}
	if c.Duration == nil && (c.runEndTime == 0 || len(c.Expect) == 0 || len(c.Grade) > 0) {
		return
	}
	for i := range c.Traffic {
		if t := &c.Traffic[i]; t.StartAt > c.runEndTime {
			c.errorf(&t.StartAt, "begins: %s, but the run ends at %s, so the probe would send nothing", FormatDuration(t.StartAt),
				FormatDuration(c.runEndTime))
		}
	}
}

// warnLateProbesOfDrill warns about a probe of a drill that begins after the setup, whose last step starts at lastStep. How long a drill runs
// depends on the learner. If a step waits for a condition, the end of the setup is not known, and nothing is checked.
func (c *validator) warnLateProbesOfDrill(lastStep time.Duration) {
	if len(c.Grade) == 0 || !c.allStepsHaveFixedStart() {
		return
	}
	for i := range c.Traffic {
		if t := &c.Traffic[i]; t.StartAt > lastStep {
			c.warn(&t.StartAt, 0, "begins: %s is after the drill's setup, so a quick learner may be graded on a probe that has sent nothing",
				FormatDuration(t.StartAt))
		}
	}
}

// MaxProbeRequests limits the total number of probe requests in a run. A heuristic: simulating this many takes about half a
// minute.
const MaxProbeRequests = 1_000_000

// checkProbeRequestLimit rejects probes that would send more than MaxProbeRequests requests in total. length is the known minimum
// length of the run.
func (c *validator) checkProbeRequestLimit(length time.Duration) {
	total := int64(0)
	for i := range c.Traffic {
		if every := ptr.Deref(c.Traffic[i].Interval, DefaultProbeInterval); every >= time.Millisecond {
			total += int64(length / every)
		}
	}
	if total > MaxProbeRequests {
		c.errorf(&c.Traffic, "traffic: %d requests in %s, want at most %d: increase every, or shorten the run", total,
			FormatDuration(length), MaxProbeRequests)
	}
}

// checkService validates a probe of a Service. A Service that no manifest or dump defines only causes a warning, because a
// step may create it.
func (c *validator) checkService(t *Traffic) {
	c.checkProbeMachine(t)
	target, err := ParseServiceRef(t.Service)
	if err != nil {
		c.errorf(&t.Service, "service: %v", err)
		return
	}
	names := []string{"kubernetes"}
	services := slices.Concat(c.services, c.servicesAppliedBySteps)
	if c.Dump != nil {
		for _, service := range c.Dump.List(api.Services) {
			services = append(services, service.(*corev1.Service))
		}
	}
	for i, service := range services {
		namespace := service.Namespace
		if namespace == "" {
			namespace = metav1.NamespaceDefault
		}
		if namespace == target.Namespace && service.Name == target.Name {
			if err := target.CheckReachable(service); err != nil && i < len(c.services) {
				c.errorf(&t.Service, "service: %v", err)
			}
			return
		}
		if namespace == metav1.NamespaceDefault {
			names = append(names, service.Name)
		} else {
			names = append(names, namespace+"/"+service.Name)
		}
	}
	if target.String() == "kube-system/kube-dns" && (c.Spec.Addons || slices.ContainsFunc(c.Steps, installsAddons)) {
		return
	}
	if target.String() != "default/kubernetes" {
		c.warnAt(c.NodeOf(&t.Service), "service: no manifest defines %q%s: requests fail until it is created", t.Service,
			source.SuggestClosestWord(t.Service, names))
	}
}

// installsAddons reports whether a step runs kubeadm's addon phase, which creates the kube-dns Service.
func installsAddons(s Step) bool { return strings.Contains(s.Run, "phase addon") }

// checkProbeMachine verifies that a Service probe runs on a machine with kube-proxy. If the probe runs on the admin
// machine, kube-proxy is enabled there.
func (c *validator) checkProbeMachine(t *Traffic) {
	if t.SourceMachine == spec.AdminMachineName {
		c.Spec.AdminRunsKubeProxy = true
		return
	}
	var nodes []string
	for _, m := range c.machines {
		if c.Spec.IsNode(m) {
			nodes = append(nodes, m.Name)
		}
	}
	switch {
	case len(nodes) == 0:
		c.errorf(&t.Service, "service: requests to Services need a machine with kube-proxy; add a worker")
	case t.SourceMachine != "" && c.hasMachine(t.SourceMachine) && !slices.Contains(nodes, t.SourceMachine):
		c.errorf(&t.SourceMachine, "from: %s has no kube-proxy, which Services need; these machines do: %s", t.SourceMachine, joinTruncatedList(nodes))
	}
}

// ProbeMachine returns the machine that a probe runs on. By default, API probes run on the admin machine and Service
// probes on the first worker.
func (s *Scenario) ProbeMachine(t *Traffic) string {
	if t.SourceMachine != "" {
		return t.SourceMachine
	}
	if t.Service == "" {
		return spec.AdminMachineName
	}
	first := ""
	for _, m := range s.Spec.Machines() {
		if m.HasRole(spec.RoleWorker) {
			return m.Name
		}
		if first == "" && s.Spec.IsNode(m) {
			first = m.Name
		}
	}
	return first
}

// EffectiveTimeout returns how long the probe waits for a response, applying the default if no timeout is set.
func (t *Traffic) EffectiveTimeout() time.Duration {
	if t.APIOperation == "heartbeat" {
		return ptr.Deref(t.Timeout, defaultHeartbeatTimeout)
	}
	return ptr.Deref(t.Timeout, defaultProbeTimeout)
}

// MeasuresPodScheduling reports whether the probe measures pod replacement or scheduling rather than a single request.
func (t *Traffic) MeasuresPodScheduling() bool {
	return t.APIOperation == "repair" || t.APIOperation == "schedule"
}

// EffectiveLateThreshold returns the latency above which a probe counts as late. For pod probes it defaults to the timeout, because
// pods take time to start.
func (t *Traffic) EffectiveLateThreshold() time.Duration {
	if t.MeasuresPodScheduling() {
		return ptr.Deref(t.LateThreshold, t.EffectiveTimeout())
	}
	return ptr.Deref(t.LateThreshold, defaultProbeLateThreshold)
}
