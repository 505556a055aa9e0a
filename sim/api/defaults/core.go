package defaults

import (
	admissionv1 "k8s.io/api/admissionregistration/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func defaultService(s *corev1.Service) {
	setIfZero(&s.Spec.SessionAffinity, corev1.ServiceAffinityNone)
	switch s.Spec.SessionAffinity {
	case corev1.ServiceAffinityNone:
		s.Spec.SessionAffinityConfig = nil
	case corev1.ServiceAffinityClientIP:
		if c := s.Spec.SessionAffinityConfig; c == nil || c.ClientIP == nil || c.ClientIP.TimeoutSeconds == nil {
			timeout := corev1.DefaultClientIPServiceAffinitySeconds
			s.Spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{
				ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &timeout}}
		}
	}
	setIfZero(&s.Spec.Type, corev1.ServiceTypeClusterIP)
	for i := range s.Spec.Ports {
		port := &s.Spec.Ports[i]
		setIfZero(&port.Protocol, corev1.ProtocolTCP)
		if port.TargetPort == intstr.FromInt32(0) || port.TargetPort == intstr.FromString("") {
			port.TargetPort = intstr.FromInt32(port.Port)
		}
	}
	nodePorts := s.Spec.Type == corev1.ServiceTypeNodePort || s.Spec.Type == corev1.ServiceTypeLoadBalancer
	external := nodePorts || s.Spec.Type == corev1.ServiceTypeClusterIP && len(s.Spec.ExternalIPs) > 0
	if external {
		setIfZero(&s.Spec.ExternalTrafficPolicy, corev1.ServiceExternalTrafficPolicyCluster)
	}
	if nodePorts || s.Spec.Type == corev1.ServiceTypeClusterIP {
		setIfNil(&s.Spec.InternalTrafficPolicy, corev1.ServiceInternalTrafficPolicyCluster)
	}
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		setIfNil(&s.Spec.AllocateLoadBalancerNodePorts, true)
		for i := range s.Status.LoadBalancer.Ingress {
			if s.Status.LoadBalancer.Ingress[i].IP != "" {
				setIfNil(&s.Status.LoadBalancer.Ingress[i].IPMode, corev1.LoadBalancerIPModeVIP)
			}
		}
	}
}

func defaultEndpoints(e *corev1.Endpoints) {
	for i := range e.Subsets {
		for p := range e.Subsets[i].Ports {
			setIfZero(&e.Subsets[i].Ports[p].Protocol, corev1.ProtocolTCP)
		}
	}
}

func defaultEndpointSlice(s *discoveryv1.EndpointSlice) {
	nilIfEmpty(&s.Endpoints)
	nilIfEmpty(&s.Ports)
	for i := range s.Ports {
		setIfNil(&s.Ports[i].Name, "")
		setIfNil(&s.Ports[i].Protocol, corev1.ProtocolTCP)
	}
}

// defaultNamespace sets a Namespace's name label and phase. If the name is generated, the label is added later, once
// the name is known.
func defaultNamespace(n *corev1.Namespace) {
	if n.Name != "" && n.Labels[corev1.LabelMetadataName] != n.Name {
		if n.Labels == nil {
			n.Labels = map[string]string{}
		}
		n.Labels[corev1.LabelMetadataName] = n.Name
	}
	setIfZero(&n.Status.Phase, corev1.NamespaceActive)
}

func defaultNode(n *corev1.Node) {
	// podCIDR and podCIDRs map to one internal field, and podCIDR wins (pkg/apis/core/v1/conversion.go).
	switch s := &n.Spec; {
	case s.PodCIDR != "" && (len(s.PodCIDRs) == 0 || s.PodCIDRs[0] != s.PodCIDR):
		s.PodCIDRs = []string{s.PodCIDR}
	case s.PodCIDR == "" && len(s.PodCIDRs) > 0:
		s.PodCIDR = s.PodCIDRs[0]
	}
	if n.Status.Allocatable == nil && n.Status.Capacity != nil {
		n.Status.Allocatable = n.Status.Capacity.DeepCopy()
	}
	roundUpQuantities(n.Status.Capacity)
	roundUpQuantities(n.Status.Allocatable)
}

func defaultSecret(s *corev1.Secret) {
	setIfZero(&s.Type, corev1.SecretTypeOpaque)
	// stringData is write-only and takes precedence over data (pkg/apis/core/v1/conversion.go).
	if len(s.StringData) > 0 && s.Data == nil {
		s.Data = make(map[string][]byte, len(s.StringData))
	}
	for k, v := range s.StringData { // any order: entries are copied into another map
		s.Data[k] = []byte(v)
	}
	s.StringData = nil
}

func defaultLimitRange(l *corev1.LimitRange) {
	nilIfEmpty(&l.Spec.Limits)
	for i := range l.Spec.Limits {
		item := &l.Spec.Limits[i]
		for _, list := range [...]corev1.ResourceList{item.Max, item.Min, item.Default, item.DefaultRequest, item.MaxLimitRequestRatio} {
			roundUpQuantities(list)
		}
		if item.Type != corev1.LimitTypeContainer {
			continue
		}
		item.Default = withMissingResources(item.Default, item.Max)
		item.DefaultRequest = withMissingResources(item.DefaultRequest, item.Default)
		item.DefaultRequest = withMissingResources(item.DefaultRequest, item.Min)
	}
}

// withMissingResources adds to list each resource of more that list does not have, and returns it.
func withMissingResources(list, more corev1.ResourceList) corev1.ResourceList {
	if list == nil {
		list = make(corev1.ResourceList, len(more))
	}
	for name, quantity := range more { // any order: entries are copied into another map
		if _, set := list[name]; !set {
			list[name] = quantity.DeepCopy()
		}
	}
	return list
}

func defaultNetworkPolicy(p *networkingv1.NetworkPolicy) {
	for i := range p.Spec.Ingress {
		for port := range p.Spec.Ingress[i].Ports {
			setIfNil(&p.Spec.Ingress[i].Ports[port].Protocol, corev1.ProtocolTCP)
		}
	}
	for i := range p.Spec.Egress {
		for port := range p.Spec.Egress[i].Ports {
			setIfNil(&p.Spec.Egress[i].Ports[port].Protocol, corev1.ProtocolTCP)
		}
	}
	if len(p.Spec.PolicyTypes) == 0 {
		p.Spec.PolicyTypes = []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}
		if len(p.Spec.Egress) > 0 {
			p.Spec.PolicyTypes = append(p.Spec.PolicyTypes, networkingv1.PolicyTypeEgress)
		}
	}
}

func defaultSubjects(list []rbacv1.Subject) {
	for i := range list {
		if list[i].Kind == rbacv1.UserKind || list[i].Kind == rbacv1.GroupKind {
			setIfZero(&list[i].APIGroup, rbacv1.GroupName)
		}
	}
}

// defaultHPA sets the defaults of a HorizontalPodAutoscaler. Without metrics, it targets 80% CPU utilization
// (pkg/apis/autoscaling/v2/defaults.go).
func defaultHPA(h *autoscalingv2.HorizontalPodAutoscaler) {
	setIfNil(&h.Spec.MinReplicas, 1)
	if len(h.Spec.Metrics) == 0 {
		percent := int32(80)
		h.Spec.Metrics = []autoscalingv2.MetricSpec{{Type: autoscalingv2.ResourceMetricSourceType,
			Resource: &autoscalingv2.ResourceMetricSource{Name: corev1.ResourceCPU, Target: autoscalingv2.MetricTarget{
				Type: autoscalingv2.UtilizationMetricType, AverageUtilization: &percent}}}}
	}
	if b := h.Spec.Behavior; b != nil {
		double := autoscalingv2.HPAScalingPolicy{Type: autoscalingv2.PercentScalingPolicy, Value: 100, PeriodSeconds: 15}
		four := autoscalingv2.HPAScalingPolicy{Type: autoscalingv2.PodsScalingPolicy, Value: 4, PeriodSeconds: 15}
		defaultScalingRules(&b.ScaleUp, four, double)
		defaultScalingRules(&b.ScaleDown, double)
		setIfNil(&b.ScaleUp.StabilizationWindowSeconds, 0)
	}
}

func defaultScalingRules(rules **autoscalingv2.HPAScalingRules, policies ...autoscalingv2.HPAScalingPolicy) {
	setIfNil(rules, autoscalingv2.HPAScalingRules{})
	setIfNil(&(*rules).SelectPolicy, autoscalingv2.MaxChangePolicySelect)
	if (*rules).Policies == nil {
		(*rules).Policies = policies
	}
}

func defaultWebhook(failure **admissionv1.FailurePolicyType, match **admissionv1.MatchPolicyType, timeout **int32) {
	setIfNil(failure, admissionv1.Fail)
	setIfNil(match, admissionv1.Equivalent)
	setIfNil(timeout, 10)
}

// defaultWebhookTargets fills in where a webhook is called, and for which requests.
func defaultWebhookTargets(client *admissionv1.WebhookClientConfig, rules []admissionv1.RuleWithOperations,
	namespaces, objects **metav1.LabelSelector) {
	if client.Service != nil {
		setIfNil(&client.Service.Port, 443)
	}
	for i := range rules {
		setIfNil(&rules[i].Scope, admissionv1.AllScopes)
	}
	setIfNil(namespaces, metav1.LabelSelector{})
	setIfNil(objects, metav1.LabelSelector{})
}

func defaultCSIDriver(s *storagev1.CSIDriverSpec) {
	setIfNil(&s.AttachRequired, true)
	setIfNil(&s.PodInfoOnMount, false)
	setIfNil(&s.StorageCapacity, false)
	setIfNil(&s.FSGroupPolicy, storagev1.ReadWriteOnceWithFSTypeFSGroupPolicy)
	setIfNil(&s.RequiresRepublish, false)
	setIfNil(&s.SELinuxMount, false)
	if len(s.VolumeLifecycleModes) == 0 {
		s.VolumeLifecycleModes = []storagev1.VolumeLifecycleMode{storagev1.VolumeLifecyclePersistent}
	}
}

func defaultClaimSpec(s *corev1.PersistentVolumeClaimSpec) {
	setIfNil(&s.VolumeMode, corev1.PersistentVolumeFilesystem)
	roundUpQuantities(s.Resources.Limits)
	roundUpQuantities(s.Resources.Requests)
}

// nilIfEmpty makes an empty list nil, as it is when it is read from storage. The difference is visible only in JSON fields without
// omitempty.
func nilIfEmpty[T any](list *[]T) {
	if *list != nil && len(*list) == 0 {
		*list = nil
	}
}
