package describe

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// containers writes the containers of a pod with their statuses, or those of a template if pod is nil.
func (p *describer) containers(title string, list []corev1.Container, pod *corev1.Pod) {
	indent := "  "
	nameIndent := " "
	none := ""
	var statuses []corev1.ContainerStatus
	if pod != nil {
		indent, nameIndent = "", ""
		statuses = slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses,
			pod.Status.EphemeralContainerStatuses)
	}
	if len(list) == 0 {
		none = " <none>"
	}
	p.printf(0, "%s%s:%s\n", indent, title, none)
	for i := range list {
		c := &list[i]
		p.printf(1, "%s%s:\n", nameIndent, c.Name)
		at := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == c.Name })
		if at < 0 {
			p.container(c, nil, pod)
		} else {
			p.container(c, &statuses[at], pod)
		}
	}
}

func (p *describer) container(c *corev1.Container, status *corev1.ContainerStatus, pod *corev1.Pod) {
	if status != nil {
		p.field(2, "Container ID", status.ContainerID)
	}
	p.field(2, "Image", c.Image)
	if status != nil {
		p.field(2, "Image ID", status.ImageID)
	}
	p.ports("Port", c.Ports, func(port *corev1.ContainerPort) int32 { return port.ContainerPort })
	p.ports("Host Port", c.Ports, func(port *corev1.ContainerPort) int32 { return port.HostPort })
	if c.SecurityContext != nil && c.SecurityContext.SeccompProfile != nil {
		p.field(2, "SeccompProfile", c.SecurityContext.SeccompProfile.Type)
	}
	p.commandLine("Command", c.Command)
	p.commandLine("Args", c.Args)
	if status != nil {
		p.containerState("State", &status.State)
		if status.LastTerminationState.Terminated != nil {
			p.containerState("Last State", &status.LastTerminationState)
		}
		p.field(2, "Ready", formatBool(status.Ready))
		p.field(2, "Restart Count", status.RestartCount)
	}
	p.resources(2, &c.Resources)
	for _, probe := range [...]struct {
		name string
		*corev1.Probe
	}{{"Liveness", c.LivenessProbe}, {"Readiness", c.ReadinessProbe}, {"Startup", c.StartupProbe}} {
		if probe.Probe != nil {
			p.field(2, probe.name, probeText(probe.Probe))
		}
	}
	p.environment(c, pod)
	p.mounts(c)
}

func formatBool(b bool) string {
	if b {
		return "True"
	}
	return "False"
}

func (p *describer) ports(title string, ports []corev1.ContainerPort, number func(*corev1.ContainerPort) int32) {
	var list []string
	for i := range ports {
		text := fmt.Sprintf("%d/%s", number(&ports[i]), ports[i].Protocol)
		if ports[i].Name != "" {
			text += " (" + ports[i].Name + ")"
		}
		list = append(list, text)
	}
	if len(list) > 1 {
		title += "s"
	}
	p.field(2, title, textOrNone(strings.Join(list, ", ")))
}

func (p *describer) commandLine(title string, words []string) {
	if len(words) == 0 {
		return
	}
	p.printf(2, "%s:\n", title)
	for _, word := range words {
		for line := range strings.SplitSeq(word, "\n") {
			p.printf(3, "%s\n", line)
		}
	}
}

func (p *describer) containerState(title string, s *corev1.ContainerState) {
	switch {
	case s.Running != nil:
		p.field(2, title, "Running")
		p.field(3, "Started", formatDate(s.Running.StartedAt))
	case s.Terminated != nil:
		p.field(2, title, "Terminated")
		if s.Terminated.Reason != "" {
			p.field(3, "Reason", s.Terminated.Reason)
		}
		if s.Terminated.Message != "" {
			p.field(3, "Message", s.Terminated.Message)
		}
		p.field(3, "Exit Code", s.Terminated.ExitCode)
		if s.Terminated.Signal > 0 {
			p.field(3, "Signal", s.Terminated.Signal)
		}
		p.field(3, "Started", formatDate(s.Terminated.StartedAt))
		p.field(3, "Finished", formatDate(s.Terminated.FinishedAt))
	default:
		p.field(2, title, "Waiting")
		if s.Waiting != nil && s.Waiting.Reason != "" {
			p.field(3, "Reason", s.Waiting.Reason)
		}
	}
}

func (p *describer) resources(level int, r *corev1.ResourceRequirements) {
	p.writeResourceQuantities(level, "Limits", r.Limits)
	p.writeResourceQuantities(level, "Requests", r.Requests)
}

func (p *describer) writeResourceQuantities(level int, title string, list corev1.ResourceList) {
	if len(list) == 0 {
		return
	}
	p.printf(level, "%s:\n", title)
	for _, name := range slices.Sorted(maps.Keys(list)) {
		quantity := list[name]
		p.field(level+1, string(name), quantity.String())
	}
}

func probeText(probe *corev1.Probe) string {
	text := fmt.Sprintf("delay=%ds timeout=%ds period=%ds #success=%d #failure=%d", probe.InitialDelaySeconds,
		probe.TimeoutSeconds, probe.PeriodSeconds, probe.SuccessThreshold, probe.FailureThreshold)
	switch {
	case probe.Exec != nil:
		return fmt.Sprintf("exec %v %s", probe.Exec.Command, text)
	case probe.HTTPGet != nil:
		get := probe.HTTPGet
		host, path := get.Host, get.Path
		if port := get.Port.String(); port != "" {
			host = get.Host + ":" + port
		}
		if path != "" && !strings.HasPrefix(path, "/") {
			path = "/" + path
		}
		return fmt.Sprintf("http-get %s://%s%s %s", strings.ToLower(string(get.Scheme)), host, path, text)
	case probe.TCPSocket != nil:
		return fmt.Sprintf("tcp-socket %s:%s %s", probe.TCPSocket.Host, probe.TCPSocket.Port.String(), text)
	case probe.GRPC != nil:
		service := ""
		if probe.GRPC.Service != nil {
			service = *probe.GRPC.Service
		}
		return fmt.Sprintf("grpc <pod>:%d %s %s", probe.GRPC.Port, service, text)
	}
	return "unknown " + text
}

func isTrue(b *bool) bool { return b != nil && *b }

func (p *describer) environment(c *corev1.Container, pod *corev1.Pod) {
	if len(c.EnvFrom) > 0 {
		p.printf(2, "Environment Variables from:\n")
	}
	for _, from := range c.EnvFrom {
		kind := ""
		name := ""
		optional := false
		switch {
		case from.ConfigMapRef != nil:
			kind = "ConfigMap"
			name = from.ConfigMapRef.Name
			optional = isTrue(from.ConfigMapRef.Optional)
		case from.SecretRef != nil:
			kind = "Secret"
			name = from.SecretRef.Name
			optional = isTrue(from.SecretRef.Optional)
		}
		if from.Prefix != "" {
			kind += " with prefix '" + from.Prefix + "'"
		}
		p.printf(3, "%s\t%s\tOptional: %t\n", name, kind, optional)
	}
	if len(c.Env) == 0 {
		p.printf(2, "Environment:\t<none>\n")
		return
	}
	p.printf(2, "Environment:\n")
	for i := range c.Env {
		p.envVar(&c.Env[i], c, pod)
	}
}

func (p *describer) envVar(e *corev1.EnvVar, c *corev1.Container, pod *corev1.Pod) {
	from := e.ValueFrom
	switch {
	case from == nil:
		lines := strings.Split(e.Value, "\n")
		p.field(3, e.Name, lines[0])
		for _, line := range lines[1:] {
			p.printf(3, "\t%s\n", line)
		}
	case from.FieldRef != nil:
		p.printf(3, "%s:\t%s (%s:%s)\n", e.Name, downwardAPIFieldValue(pod, from.FieldRef.FieldPath), from.FieldRef.APIVersion,
			from.FieldRef.FieldPath)
	case from.ResourceFieldRef != nil:
		p.printf(3, "%s:\t%s (%s)\n", e.Name, resourceFieldValue(c, from.ResourceFieldRef), from.ResourceFieldRef.Resource)
	case from.SecretKeyRef != nil:
		p.printf(3, "%s:\t<set to the key '%s' in secret '%s'>\tOptional: %t\n", e.Name, from.SecretKeyRef.Key,
			from.SecretKeyRef.Name, isTrue(from.SecretKeyRef.Optional))
	case from.ConfigMapKeyRef != nil:
		p.printf(3, "%s:\t<set to the key '%s' of config map '%s'>\tOptional: %t\n", e.Name, from.ConfigMapKeyRef.Key,
			from.ConfigMapKeyRef.Name, isTrue(from.ConfigMapKeyRef.Optional))
	}
}

// downwardAPIFieldValue returns the value of a downward API field (pkg/util/fieldpath). Like kubectl, it returns "" for status
// fields, which are unknown before the container runs.
func downwardAPIFieldValue(pod *corev1.Pod, path string) string {
	if pod == nil {
		return ""
	}
	in := func(name string, set map[string]string) (string, bool) {
		key, ok := strings.CutPrefix(path, name+"['")
		return set[strings.TrimSuffix(key, "']")], ok
	}
	if value, ok := in("metadata.labels", pod.Labels); ok {
		return value
	}
	if value, ok := in("metadata.annotations", pod.Annotations); ok {
		return value
	}
	switch path {
	case "metadata.name":
		return pod.Name
	case "metadata.namespace":
		return pod.Namespace
	case "metadata.uid":
		return string(pod.UID)
	}
	return ""
}

func resourceFieldValue(c *corev1.Container, ref *corev1.ResourceFieldSelector) string {
	kind, name, _ := strings.Cut(ref.Resource, ".")
	list := c.Resources.Requests
	if kind == "limits" {
		list = c.Resources.Limits
	}
	quantity, ok := list[corev1.ResourceName(name)]
	if !ok && kind == "limits" {
		return "node allocatable"
	}
	value, divisor := quantity.MilliValue(), ref.Divisor.MilliValue()
	if divisor == 0 {
		divisor = 1000
	}
	return fmt.Sprint((value + divisor - 1) / divisor)
}

func (p *describer) mounts(c *corev1.Container) {
	if len(c.VolumeMounts) == 0 {
		p.printf(2, "Mounts:\t<none>\n")
		return
	}
	mounts := slices.Clone(c.VolumeMounts)
	slices.SortStableFunc(mounts, func(a, b corev1.VolumeMount) int { return strings.Compare(a.MountPath, b.MountPath) })
	p.printf(2, "Mounts:\n")
	for _, m := range mounts {
		flags := "rw"
		if m.ReadOnly {
			flags = "ro"
		}
		if m.SubPath != "" {
			flags += fmt.Sprintf(",path=%q", m.SubPath)
		}
		p.printf(3, "%s from %s (%s)\n", m.MountPath, m.Name, flags)
	}
}
