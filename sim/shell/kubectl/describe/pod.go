package describe

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

func (p *describer) pod(pod *corev1.Pod) {
	p.field(0, "Name", pod.Name)
	p.field(0, "Namespace", pod.Namespace)
	writeFieldIfSet(p, "Priority", pod.Spec.Priority)
	if pod.Spec.PriorityClassName != "" {
		p.field(0, "Priority Class Name", pod.Spec.PriorityClassName)
	}
	if class := pod.Spec.RuntimeClassName; class != nil && *class != "" {
		p.field(0, "Runtime Class Name", *class)
	}
	if pod.Spec.ServiceAccountName != "" {
		p.field(0, "Service Account", pod.Spec.ServiceAccountName)
	}
	if pod.Spec.NodeName == "" {
		p.field(0, "Node", "<none>")
	} else {
		p.field(0, "Node", pod.Spec.NodeName+"/"+pod.Status.HostIP)
	}
	if pod.Status.StartTime != nil {
		p.field(0, "Start Time", formatDate(*pod.Status.StartTime))
	}
	p.labelsAndAnnotations(pod)
	p.podStatus(pod)
	if len(pod.Spec.InitContainers) > 0 {
		p.containers("Init Containers", pod.Spec.InitContainers, pod)
	}
	p.containers("Containers", pod.Spec.Containers, pod)
	var ephemeral []corev1.Container
	for i := range pod.Spec.EphemeralContainers {
		ephemeral = append(ephemeral, corev1.Container(pod.Spec.EphemeralContainers[i].EphemeralContainerCommon))
	}
	if ephemeral != nil {
		p.containers("Ephemeral Containers", ephemeral, pod)
	}
	p.podConditions(pod)
	p.volumes(pod.Spec.Volumes, "")
	p.field(0, "QoS Class", qosClass(pod))
	p.writeSchedulingConstraints(&pod.Spec, "")
	if p.ShowEvents {
		id := pod.UID
		if mirrored, ok := pod.Annotations[corev1.MirrorPodAnnotationKey]; ok {
			id = types.UID(mirrored)
		}
		p.eventsOf(pod, "", id)
	}
}

func (p *describer) podStatus(pod *corev1.Pod) {
	ended := pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
	if pod.DeletionTimestamp != nil && (!ended || !p.Release.Kubectl.DescribesTerminalPhase) {
		p.field(0, "Status", "Terminating (lasts "+p.age(*pod.DeletionTimestamp)+")")
		p.printf(0, "Termination Grace Period:\t%ds\n", *pod.DeletionGracePeriodSeconds)
	} else {
		p.field(0, "Status", pod.Status.Phase)
	}
	if pod.Status.Reason != "" {
		p.field(0, "Reason", pod.Status.Reason)
	}
	if pod.Status.Message != "" {
		p.field(0, "Message", pod.Status.Message)
	}
	if c := pod.Spec.SecurityContext; c != nil && c.SeccompProfile != nil {
		p.field(0, "SeccompProfile", c.SeccompProfile.Type)
	}
	p.field(0, "IP", pod.Status.PodIP)
	if len(pod.Status.PodIPs) == 0 {
		p.field(0, "IPs", "<none>")
	} else {
		p.printf(0, "IPs:\n")
		for _, ip := range pod.Status.PodIPs {
			p.field(1, "IP", ip.IP)
		}
	}
	p.controlledBy(pod)
	if pod.Status.NominatedNodeName != "" {
		p.field(0, "NominatedNodeName", pod.Status.NominatedNodeName)
	}
	if pod.Spec.Resources != nil {
		p.printf(0, "Resources:\n")
		p.resources(1, pod.Spec.Resources)
	}
}

func (p *describer) podConditions(pod *corev1.Pod) {
	if len(pod.Spec.ReadinessGates) > 0 {
		p.printf(0, "Readiness Gates:\n  Type\tStatus\n")
		for _, gate := range pod.Spec.ReadinessGates {
			status := "<none>"
			for _, c := range pod.Status.Conditions {
				if c.Type == gate.ConditionType {
					status = string(c.Status)
				}
			}
			p.printf(1, "%s \t%s \n", gate.ConditionType, status)
		}
	}
	if len(pod.Status.Conditions) > 0 {
		p.printf(0, "Conditions:\n  Type\tStatus\n")
		for _, c := range pod.Status.Conditions {
			p.printf(1, "%s \t%s \n", c.Type, c.Status)
		}
	}
}

// qosClass returns the QoS class from the pod's status, or BestEffort if it is unset (see pkg/util/qos).
func qosClass(pod *corev1.Pod) corev1.PodQOSClass {
	if pod.Status.QOSClass != "" {
		return pod.Status.QOSClass
	}
	return corev1.PodQOSBestEffort
}

// writeSchedulingConstraints writes a pod's node selectors, tolerations and topology spread constraints.
func (p *describer) writeSchedulingConstraints(spec *corev1.PodSpec, indent string) {
	p.labels(indent+"Node-Selectors", spec.NodeSelector)
	tolerations := slices.Clone(spec.Tolerations)
	slices.SortStableFunc(tolerations, func(a, b corev1.Toleration) int { return strings.Compare(a.Key, b.Key) })
	var lines []string
	for i := range tolerations {
		lines = append(lines, tolerationText(&tolerations[i]))
	}
	p.writeMultilineField(indent+"Tolerations", lines)
	if indent == "" {
		p.topologySpread(spec.TopologySpreadConstraints, indent)
	}
}

func tolerationText(t *corev1.Toleration) string {
	text := t.Key
	if t.Value != "" {
		text += "=" + t.Value
	}
	if t.Effect != "" {
		text += ":" + string(t.Effect)
	}
	if t.Operator == corev1.TolerationOpExists && t.Value == "" {
		text = strings.TrimPrefix(text+" op=Exists", " ")
	}
	if t.TolerationSeconds != nil {
		text += fmt.Sprintf(" for %ds", *t.TolerationSeconds)
	}
	return text
}

func (p *describer) topologySpread(constraints []corev1.TopologySpreadConstraint, indent string) {
	if len(constraints) == 0 {
		return
	}
	sorted := slices.Clone(constraints)
	slices.SortStableFunc(sorted, func(a, b corev1.TopologySpreadConstraint) int {
		return strings.Compare(a.TopologyKey, b.TopologyKey)
	})
	var lines []string
	for _, c := range sorted {
		line := fmt.Sprintf("%s:%s when max skew %d is exceeded", c.TopologyKey, c.WhenUnsatisfiable, c.MaxSkew)
		if c.LabelSelector != nil {
			line += " for selector " + metav1.FormatLabelSelector(c.LabelSelector)
		}
		lines = append(lines, line)
	}
	p.writeMultilineField(indent+"Topology Spread Constraints", lines)
}

// podTemplate writes the Pod Template section of a workload.
func (p *describer) podTemplate(t *corev1.PodTemplateSpec) {
	p.printf(0, "Pod Template:\n")
	if t == nil {
		p.printf(1, "<unset>")
		return
	}
	p.labels("  Labels", t.Labels)
	if len(t.Annotations) > 0 {
		p.annotations("  Annotations", t.Annotations)
	}
	if t.Spec.ServiceAccountName != "" {
		p.field(1, "Service Account", t.Spec.ServiceAccountName)
	}
	if len(t.Spec.InitContainers) > 0 {
		p.containers("Init Containers", t.Spec.InitContainers, nil)
	}
	p.containers("Containers", t.Spec.Containers, nil)
	p.volumes(t.Spec.Volumes, "  ")
	p.topologySpread(t.Spec.TopologySpreadConstraints, "  ")
	if t.Spec.PriorityClassName != "" {
		p.field(1, "Priority Class Name", t.Spec.PriorityClassName)
	}
	if p.Release.Kubectl.DescribesTemplatePlacement {
		p.writeSchedulingConstraints(&t.Spec, "  ")
	}
}
