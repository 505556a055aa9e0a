package framework

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/controlplane/labelindex"
)

// PodInfo is a pod with its precomputed scheduling requirements. The pod is shared and must not be modified.
type PodInfo struct {
	Pod *corev1.Pod
	*PodRequirements
}

// PodRequirements holds a pod's resource requests, host ports and affinities. It is immutable, so pods of one template can
// share it.
type PodRequirements struct {
	Requests Resource
	// NonZeroRequests is Requests with defaults substituted for missing CPU and memory requests. It is used for scoring.
	NonZeroRequests       Resource
	HostPorts             []HostPort
	RequiredNodeAffinity  *RequiredNodeAffinity
	PreferredNodeAffinity PreferredSchedulingTerms
	RequiredAffinity      []AffinityTerm
	RequiredAntiAffinity  []AffinityTerm
	PreferredAffinity     []WeightedAffinityTerm
	PreferredAntiAffinity []WeightedAffinityTerm
}

// AffinityTerm is a parsed inter-pod affinity term.
type AffinityTerm struct {
	Namespaces        []string // without duplicates
	NamespaceSelector labels.Selector
	Selector          labels.Selector
	RequiredLabels    map[string]string // labels that every pod matching Selector has
	TopologyKey       string
}

// WeightedAffinityTerm is a preferred inter-pod affinity term with its weight.
type WeightedAffinityTerm struct {
	AffinityTerm
	Weight int64
}

// AffinityRule is an inter-pod affinity or anti-affinity term of a pod, whether required or preferred.
type AffinityRule struct {
	*AffinityTerm
	IsAntiAffinity bool // the term is an anti-affinity
	Required       bool
	Weight         int64 // the weight of a preferred term
}

// AffinityRules returns all of the pod's inter-pod affinity and anti-affinity terms. Repeated calls return equal values.
func (r *PodRequirements) AffinityRules() []AffinityRule {
	var rules []AffinityRule
	for i := range r.RequiredAffinity {
		rules = append(rules, AffinityRule{AffinityTerm: &r.RequiredAffinity[i], Required: true})
	}
	for i := range r.RequiredAntiAffinity {
		rules = append(rules, AffinityRule{AffinityTerm: &r.RequiredAntiAffinity[i], Required: true, IsAntiAffinity: true})
	}
	for i := range r.PreferredAffinity {
		term := &r.PreferredAffinity[i]
		rules = append(rules, AffinityRule{AffinityTerm: &term.AffinityTerm, Weight: term.Weight})
	}
	for i := range r.PreferredAntiAffinity {
		term := &r.PreferredAntiAffinity[i]
		rules = append(rules, AffinityRule{AffinityTerm: &term.AffinityTerm, Weight: term.Weight, IsAntiAffinity: true})
	}
	return rules
}

// HostPort is a port that a pod occupies on its node.
type HostPort struct {
	IP       string
	Protocol corev1.Protocol
	Port     int32
}

const wildcardHostIP = "0.0.0.0"

// NewPodInfo parses a pod. If similar is not nil and equals the pod's requirements, the result shares it.
func NewPodInfo(pod *corev1.Pod, features *Features, similar *PodRequirements) *PodInfo {
	requirements := podRequirementsOf(pod, features)
	if similar == nil || !similar.OnlyHasEqualRequests(&requirements) {
		own := requirements
		similar = &own
	}
	return &PodInfo{pod, similar}
}

func podRequirementsOf(pod *corev1.Pod, features *Features) PodRequirements {
	spec := &pod.Spec
	d := PodRequirements{Requests: PodRequests(spec, features, false),
		NonZeroRequests: PodRequests(spec, features, true), RequiredNodeAffinity: NewRequiredNodeAffinity(spec),
		PreferredNodeAffinity: NewPreferredSchedulingTerms(spec), HostPorts: hostPorts(spec)}
	if a := spec.Affinity; a != nil {
		if a.PodAffinity != nil {
			d.RequiredAffinity = parseAffinityTerms(pod, a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
			d.PreferredAffinity = parseWeightedAffinityTerms(pod, a.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution)
		}
		if a.PodAntiAffinity != nil {
			d.RequiredAntiAffinity = parseAffinityTerms(pod, a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
			d.PreferredAntiAffinity = parseWeightedAffinityTerms(pod, a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution)
		}
	}
	return d
}

// OnlyHasEqualRequests reports whether r and other have equal resource requests and no other requirements, which is the common case.
func (r *PodRequirements) OnlyHasEqualRequests(other *PodRequirements) bool {
	return r.hasOnlyResourceRequests() && other.hasOnlyResourceRequests() && r.Requests.equal(&other.Requests) && r.NonZeroRequests.equal(&other.NonZeroRequests)
}

// hasOnlyResourceRequests reports whether r has no requirements other than resource requests.
func (r *PodRequirements) hasOnlyResourceRequests() bool {
	return len(r.HostPorts)+len(r.PreferredNodeAffinity) == 0 && r.RequiredNodeAffinity == nil && !r.hasAffinity()
}

func (r *Resource) equal(other *Resource) bool {
	return r.MilliCPU == other.MilliCPU && r.Memory == other.Memory && r.EphemeralStorage == other.EphemeralStorage &&
		r.AllowedPodNumber == other.AllowedPodNumber && len(r.Scalar)+len(other.Scalar) == 0
}

// hasAffinity reports whether the pod has any inter-pod affinity or anti-affinity terms.
func (r *PodRequirements) hasAffinity() bool {
	return len(r.RequiredAffinity)+len(r.RequiredAntiAffinity)+len(r.PreferredAffinity)+
		len(r.PreferredAntiAffinity) > 0
}

// PodPriority returns a pod's priority, or 0 if it is unset.
func PodPriority(pod *corev1.Pod) int32 {
	if pod.Spec.Priority != nil {
		return *pod.Spec.Priority
	}
	return 0
}

// RequiredAntiAffinityOf parses a pod's required anti-affinity terms.
func RequiredAntiAffinityOf(pod *corev1.Pod) []AffinityTerm {
	if a := pod.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		return parseAffinityTerms(pod, a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution)
	}
	return nil
}

// HostPortsOf returns the host ports that a pod occupies.
func HostPortsOf(pod *corev1.Pod) []HostPort { return hostPorts(&pod.Spec) }

func hostPorts(spec *corev1.PodSpec) []HostPort {
	var ports []HostPort
	for i := range spec.Containers {
		ports = appendHostPorts(ports, &spec.Containers[i])
	}
	for i := range spec.InitContainers {
		c := &spec.InitContainers[i]
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			ports = appendHostPorts(ports, c)
		}
	}
	return ports
}

func appendHostPorts(ports []HostPort, c *corev1.Container) []HostPort {
	for _, p := range c.Ports {
		if p.HostPort <= 0 {
			continue
		}
		port := HostPort{p.HostIP, p.Protocol, p.HostPort}
		if port.IP == "" {
			port.IP = wildcardHostIP
		}
		if port.Protocol == "" {
			port.Protocol = corev1.ProtocolTCP
		}
		ports = append(ports, port)
	}
	return ports
}

// Conflicts reports whether p and other cannot coexist on a node, because they have the same port and protocol and
// overlapping addresses.
func (p HostPort) Conflicts(other HostPort) bool {
	return p.Port == other.Port && p.Protocol == other.Protocol &&
		(p.IP == other.IP || p.IP == wildcardHostIP || other.IP == wildcardHostIP)
}

// PortsConflict reports whether any wanted port conflicts with a taken one.
func PortsConflict(wanted, taken []HostPort) bool {
	for _, w := range wanted {
		if slices.ContainsFunc(taken, w.Conflicts) {
			return true
		}
	}
	return false
}

func parseAffinityTerms(pod *corev1.Pod, terms []corev1.PodAffinityTerm) []AffinityTerm {
	var parsed []AffinityTerm
	for i := range terms {
		parsed = append(parsed, parseAffinityTerm(pod, &terms[i]))
	}
	return parsed
}

func parseWeightedAffinityTerms(pod *corev1.Pod, terms []corev1.WeightedPodAffinityTerm) []WeightedAffinityTerm {
	var parsed []WeightedAffinityTerm
	for i := range terms {
		parsed = append(parsed, WeightedAffinityTerm{parseAffinityTerm(pod, &terms[i].PodAffinityTerm),
			int64(terms[i].Weight)})
	}
	return parsed
}

func parseAffinityTerm(pod *corev1.Pod, term *corev1.PodAffinityTerm) AffinityTerm {
	t := AffinityTerm{Namespaces: slices.Compact(slices.Sorted(slices.Values(term.Namespaces))), NamespaceSelector: labels.Nothing(),
		Selector: SelectorOf(term.LabelSelector), TopologyKey: term.TopologyKey}
	t.RequiredLabels = labelindex.RequiredLabels(t.Selector)
	switch {
	case term.NamespaceSelector != nil:
		t.NamespaceSelector = SelectorOf(term.NamespaceSelector)
	case len(term.Namespaces) == 0:
		t.Namespaces = []string{pod.Namespace}
	}
	return t
}

// SelectorOf parses a label selector. A nil or invalid selector matches nothing.
func SelectorOf(s *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return labels.Nothing()
	}
	return selector
}

// HasNamespaceSelector reports whether the term can select pods outside its list of namespaces.
func (t *AffinityTerm) HasNamespaceSelector() bool {
	_, selectable := t.NamespaceSelector.Requirements()
	return selectable
}

// Matches reports whether the term selects pod. namespaceLabels are the labels of the pod's namespace.
func (t *AffinityTerm) Matches(pod *corev1.Pod, namespaceLabels map[string]string) bool {
	if !slices.Contains(t.Namespaces, pod.Namespace) && !t.NamespaceSelector.Matches(labels.Set(namespaceLabels)) {
		return false
	}
	return t.Selector.Matches(labels.Set(pod.Labels))
}

// MatchesAllAffinityTerms reports whether terms is not empty and all of them select pod.
func MatchesAllAffinityTerms(terms []AffinityTerm, pod *corev1.Pod, namespaceLabels map[string]string) bool {
	for i := range terms {
		if !terms[i].Matches(pod, namespaceLabels) {
			return false
		}
	}
	return len(terms) > 0
}
