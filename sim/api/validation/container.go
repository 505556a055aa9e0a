package validation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/diff"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// validateContainers validates the regular containers of a pod (pkg/apis/core/validation/validation.go
// validateContainers, v1.36).
func (f *validator) validateContainers(spec *corev1.PodSpec, volumes volumesByName, at *field.Path) {
	if len(spec.Containers) == 0 {
		f.addRequired(at, "")
		return
	}
	names := map[string]bool{}
	for i := range spec.Containers {
		c := &spec.Containers[i]
		fieldPath := at.Index(i)
		f.validateContainer(c, volumes, fieldPath)
		f.validateUnique(fieldPath.Child("name"), names, c.Name)
		f.validateLifecycleAndProbes(c, spec.TerminationGracePeriodSeconds, fieldPath)
		if c.RestartPolicy != nil && f.isBeforeMinor(containerRestartRulesMinor) {
			f.addForbidden(fieldPath.Child("restartPolicy"), "may not be set for non-init containers")
		} else {
			f.validateContainerRestartPolicy(c, fieldPath)
		}
	}
	f.validateHostPorts(spec.Containers, at)
}

// validateInitContainers validates a pod's init containers. Only sidecars (restartPolicy Always) may have probes and
// lifecycle hooks.
func (f *validator) validateInitContainers(spec *corev1.PodSpec, volumes volumesByName, at *field.Path) {
	names := map[string]bool{}
	for i := range spec.Containers {
		names[spec.Containers[i].Name] = true
	}
	for i := range spec.InitContainers {
		c := &spec.InitContainers[i]
		fieldPath := at.Index(i)
		f.validateContainer(c, volumes, fieldPath)
		f.validateContainerRestartPolicy(c, fieldPath)
		f.validateUnique(fieldPath.Child("name"), names, c.Name)
		f.validateHostPorts(spec.InitContainers[i:i+1], at)
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			f.validateLifecycleAndProbes(c, spec.TerminationGracePeriodSeconds, fieldPath)
			continue
		}
		const sidecarsOnly = "may not be set for init containers without restartPolicy=Always"
		if c.Lifecycle != nil {
			f.addForbidden(fieldPath.Child("lifecycle"), sidecarsOnly)
		}
		if c.LivenessProbe != nil {
			f.addForbidden(fieldPath.Child("livenessProbe"), sidecarsOnly)
		}
		if c.ReadinessProbe != nil {
			f.addForbidden(fieldPath.Child("readinessProbe"), sidecarsOnly)
		}
		if c.StartupProbe != nil {
			f.addForbidden(fieldPath.Child("startupProbe"), sidecarsOnly)
		}
	}
}

// validateEphemeralContainerList validates the ephemeral containers of a pod spec.
func (f *validator) validateEphemeralContainerList(spec *corev1.PodSpec, volumes volumesByName, specAt *field.Path) {
	if len(spec.EphemeralContainers) == 0 {
		return
	}
	targets := map[string]bool{}
	for _, c := range slices.Concat(spec.Containers, spec.InitContainers) {
		targets[c.Name] = true
	}
	names := maps.Clone(targets)
	for i := range spec.EphemeralContainers {
		e := &spec.EphemeralContainers[i]
		fieldPath := specAt.Child("ephemeralContainers").Index(i)
		f.validateContainer((*corev1.Container)(&e.EphemeralContainerCommon), volumes, fieldPath)
		f.validateUnique(fieldPath.Child("name"), names, e.Name)
		if e.TargetContainerName != "" && !targets[e.TargetContainerName] {
			f.add(field.NotFound(fieldPath.Child("targetContainerName"), e.TargetContainerName))
		}
		const forbidden = "cannot be set for an Ephemeral Container"
		set := []bool{len(e.Ports) > 0, e.Resources.Size() > 0, len(e.ResizePolicy) > 0, e.LivenessProbe != nil,
			e.ReadinessProbe != nil, e.StartupProbe != nil, e.Lifecycle != nil}
		for j, name := range []string{"ports", "resources", "resizePolicy", "livenessProbe", "readinessProbe", "startupProbe", "lifecycle"} {
			if set[j] {
				f.addForbidden(fieldPath.Child(name), forbidden)
			}
		}
		for j, m := range e.VolumeMounts {
			if m.SubPath != "" {
				f.addForbidden(fieldPath.Child("volumeMounts").Index(j).Child("subPath"), forbidden)
			}
			if m.SubPathExpr != "" {
				f.addForbidden(fieldPath.Child("volumeMounts").Index(j).Child("subPathExpr"), forbidden)
			}
		}
	}
}

// validateEphemeralContainers validates an update of a pod's ephemeral containers (upstream's
// ValidatePodEphemeralContainersUpdate).
func (f *validator) validateEphemeralContainers(spec *corev1.PodSpec, old *corev1.Pod) {
	if _, isMirror := old.Annotations[corev1.MirrorPodAnnotationKey]; isMirror && f.isAtLeastMinor(noStaticPodDebugMinor) {
		f.addForbidden(field.NewPath(""), "static pods do not support ephemeral containers")
		return
	}
	at := specPath().Child("ephemeralContainers")
	f.validateEphemeralContainerList(spec, f.validateVolumes(spec.Volumes, specPath().Child("volumes")), specPath())
	for _, was := range old.Spec.EphemeralContainers {
		i := slices.IndexFunc(spec.EphemeralContainers, func(e corev1.EphemeralContainer) bool { return e.Name == was.Name })
		if i < 0 {
			f.addForbidden(at, fmt.Sprintf("existing ephemeral containers %q may not be removed\n", was.Name))
		} else if now := spec.EphemeralContainers[i]; !equality.Semantic.DeepEqual(was, now) {
			f.addForbidden(at, fmt.Sprintf("existing ephemeral containers %q may not be changed\n%v", was.Name,
				diff.Diff(was, now)))
		}
	}
}

// validateContainer validates the fields common to regular, init and ephemeral containers.
func (f *validator) validateContainer(c *corev1.Container, volumes volumesByName, at *field.Path) {
	if c.Name == "" {
		f.addRequired(at.Child("name"), "")
	} else {
		f.validateDNSLabel(at.Child("name"), c.Name)
	}
	if c.Image == "" {
		f.addRequired(at.Child("image"), "")
	}
	validateEnum(f, at.Child("terminationMessagePolicy"), c.TerminationMessagePolicy,
		corev1.TerminationMessageReadFile, corev1.TerminationMessageFallbackToLogsOnError)
	f.validatePorts(c.Ports, at.Child("ports"))
	f.validateEnv(c.Env, at.Child("env"))
	f.validateEnvFrom(c.EnvFrom, at.Child("envFrom"))
	f.validateMounts(c, volumes, at.Child("volumeMounts"))
	f.validateVolumeDevices(c, volumes, at)
	validateEnum(f, at.Child("imagePullPolicy"), c.ImagePullPolicy, corev1.PullAlways, corev1.PullIfNotPresent, corev1.PullNever)
	f.validateResources(&c.Resources, at.Child("resources"))
	if len(c.ResizePolicy) > 0 {
		f.validateResizePolicy(c.ResizePolicy, at.Child("resizePolicy"))
	}
	if c.SecurityContext != nil {
		f.validateSecurityContext(c.SecurityContext, at.Child("securityContext"))
	}
}

func (f *validator) validateResizePolicy(policies []corev1.ContainerResizePolicy, at *field.Path) {
	seen := map[string]bool{}
	for i, p := range policies {
		f.validateUnique(at.Index(i), seen, string(p.ResourceName))
		validateEnum(f, at, p.ResourceName, corev1.ResourceCPU, corev1.ResourceMemory)
		validateEnum(f, at, p.RestartPolicy, corev1.NotRequired, corev1.RestartContainer)
	}
}

func (f *validator) validateContainerRestartPolicy(c *corev1.Container, at *field.Path) {
	if f.isBeforeMinor(containerRestartRulesMinor) {
		validateOptionalEnum(f, at.Child("restartPolicy"), c.RestartPolicy, corev1.ContainerRestartPolicyAlways)
		return
	}
	if c.RestartPolicy == nil {
		if len(c.RestartPolicyRules) > 0 {
			f.addRequired(at.Child("restartPolicy"), "must specify restartPolicy when restart rules are used")
		}
		return
	}
	validateOptionalEnum(f, at.Child("restartPolicy"), c.RestartPolicy, corev1.ContainerRestartPolicyAlways,
		corev1.ContainerRestartPolicyNever, corev1.ContainerRestartPolicyOnFailure)
}

func (f *validator) validatePorts(ports []corev1.ContainerPort, at *field.Path) {
	names := map[string]bool{}
	for i, p := range ports {
		fieldPath := at.Index(i)
		if p.Name != "" {
			if messages := validation.IsValidPortName(p.Name); len(messages) > 0 {
				f.addInvalid(fieldPath.Child("name"), p.Name, messages...)
			} else {
				f.validateUnique(fieldPath.Child("name"), names, p.Name)
			}
		}
		if p.ContainerPort == 0 {
			f.addRequired(fieldPath.Child("containerPort"), "")
		} else {
			f.addInvalid(fieldPath.Child("containerPort"), p.ContainerPort, validation.IsValidPortNum(int(p.ContainerPort))...)
		}
		if p.HostPort != 0 {
			f.addInvalid(fieldPath.Child("hostPort"), p.HostPort, validation.IsValidPortNum(int(p.HostPort))...)
		}
		f.validateProtocol(fieldPath.Child("protocol"), p.Protocol)
	}
}

func (f *validator) validateProtocol(at *field.Path, p corev1.Protocol) {
	validateEnum(f, at, p, corev1.ProtocolSCTP, corev1.ProtocolTCP, corev1.ProtocolUDP)
}

// validateHostPorts checks that no two containers of a pod request the same host port.
func (f *validator) validateHostPorts(containers []corev1.Container, at *field.Path) {
	taken := map[string]bool{}
	for i := range containers {
		for j, p := range containers[i].Ports {
			if p.HostPort != 0 {
				f.validateUnique(at.Index(i).Child("ports").Index(j).Child("hostPort"), taken,
					fmt.Sprintf("%s/%s/%d", p.Protocol, p.HostIP, p.HostPort))
			}
		}
	}
}

func (f *validator) validateEnv(vars []corev1.EnvVar, at *field.Path) {
	for i, v := range vars {
		fieldPath := at.Index(i)
		if v.Name == "" {
			f.addRequired(fieldPath.Child("name"), "")
		} else {
			f.validateEnvName(fieldPath.Child("name"), v.Name)
		}
		if v.ValueFrom != nil {
			f.validateEnvSource(v, fieldPath.Child("valueFrom"))
		}
	}
}

func (f *validator) validateEnvName(at *field.Path, name string) {
	if f.isBeforeMinor(relaxedEnvNamesMinor) {
		f.addInvalid(at, name, validation.IsEnvVarName(name)...)
	} else {
		f.addInvalid(at, name, validation.IsRelaxedEnvVarName(name)...)
	}
}

func (f *validator) validateEnvSource(v corev1.EnvVar, at *field.Path) {
	sources := 0
	if s := v.ValueFrom.FieldRef; s != nil {
		sources++
		f.validateFieldRef(s, at, "metadata.name", "metadata.namespace", "metadata.uid", "spec.nodeName", "spec.serviceAccountName",
			"status.hostIP", "status.hostIPs", "status.podIP", "status.podIPs")
	}
	if s := v.ValueFrom.ResourceFieldRef; s != nil {
		sources++
		f.validateResourceFieldRef(s, at.Child("resourceFieldRef"))
	}
	if s := v.ValueFrom.ConfigMapKeyRef; s != nil {
		sources++
		f.validateKeySelector(s.Name, s.Key, at.Child("configMapKeyRef"))
	}
	if s := v.ValueFrom.SecretKeyRef; s != nil {
		sources++
		f.validateKeySelector(s.Name, s.Key, at.Child("secretKeyRef"))
	}
	switch {
	case v.ValueFrom.FileKeyRef != nil:
	case sources == 0:
		f.addInvalid(at, "", "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` "+
			"or `fileKeyRef`")
	case v.Value != "":
		f.addInvalid(at, "", "may not be specified when `value` is not empty")
	case sources > 1:
		f.addInvalid(at, "", "may not have more than one field specified at a time")
	}
}

func (f *validator) validateKeySelector(name, key string, at *field.Path) {
	f.validateDNSSubdomain(at.Child("name"), name)
	if key == "" {
		f.addRequired(at.Child("key"), "")
		return
	}
	f.addInvalid(at.Child("key"), key, validation.IsConfigMapKey(key)...)
}

func (f *validator) validateEnvFrom(vars []corev1.EnvFromSource, at *field.Path) {
	for i, v := range vars {
		fieldPath := at.Index(i)
		if v.Prefix != "" {
			f.validateEnvName(fieldPath.Child("prefix"), v.Prefix)
		}
		if v.ConfigMapRef != nil {
			f.validateEnvFromName(fieldPath.Child("configMapRef", "name"), v.ConfigMapRef.Name)
		}
		if v.SecretRef != nil {
			f.validateEnvFromName(fieldPath.Child("secretRef", "name"), v.SecretRef.Name)
		}
		switch {
		case v.ConfigMapRef == nil && v.SecretRef == nil:
			f.addInvalid(at, "", "must specify one of: `configMapRef` or `secretRef`")
		case v.ConfigMapRef != nil && v.SecretRef != nil:
			f.addInvalid(at, "", "may not have more than one field specified at a time")
		}
	}
}

func (f *validator) validateEnvFromName(at *field.Path, name string) {
	if name == "" {
		f.addRequired(at, "")
	} else {
		f.addInvalid(at, name, validateSubdomainName(name, true)...) // upstream allows a trailing dash here
	}
}

func (f *validator) validateLifecycleAndProbes(c *corev1.Container, grace *int64, at *field.Path) {
	if l := c.Lifecycle; l != nil {
		if l.PostStart != nil {
			f.validateLifecycleHook(l.PostStart, grace, at.Child("lifecycle").Child("postStart"))
		}
		if l.PreStop != nil {
			f.validateLifecycleHook(l.PreStop, grace, at.Child("lifecycle").Child("preStop"))
		}
	}
	if p := c.LivenessProbe; p != nil {
		f.validateProbe(p, at.Child("livenessProbe"))
		f.validateSuccessThreshold(p, at.Child("livenessProbe"))
	}
	if p := c.ReadinessProbe; p != nil {
		f.validateProbe(p, at.Child("readinessProbe"))
		if p.TerminationGracePeriodSeconds != nil {
			f.addInvalid(at.Child("readinessProbe").Child("terminationGracePeriodSeconds"), p.TerminationGracePeriodSeconds,
				"must not be set for readinessProbes")
		}
	}
	if p := c.StartupProbe; p != nil {
		f.validateProbe(p, at.Child("startupProbe"))
		f.validateSuccessThreshold(p, at.Child("startupProbe"))
	}
}

func (f *validator) validateSuccessThreshold(p *corev1.Probe, at *field.Path) {
	if p.SuccessThreshold != 1 {
		f.addInvalid(at.Child("successThreshold"), p.SuccessThreshold, "must be 1")
	}
}

func (f *validator) validateProbe(p *corev1.Probe, at *field.Path) {
	n := &handlerValidator{parent: f}
	n.validateExec(at, p.Exec)
	n.validateHTTPGet(at, p.HTTPGet)
	n.validateTCPSocket(at, p.TCPSocket)
	if p.GRPC != nil && n.addHandler(at, "grpc") {
		f.validatePort(intstr.FromInt32(p.GRPC.Port), at.Child("grpc").Child("port"))
	}
	n.requireHandler(at)
	f.validateNonNegative(at.Child("initialDelaySeconds"), int64(p.InitialDelaySeconds))
	f.validateNonNegative(at.Child("timeoutSeconds"), int64(p.TimeoutSeconds))
	f.validateNonNegative(at.Child("periodSeconds"), int64(p.PeriodSeconds))
	f.validateNonNegative(at.Child("successThreshold"), int64(p.SuccessThreshold))
	f.validateNonNegative(at.Child("failureThreshold"), int64(p.FailureThreshold))
	if p.TerminationGracePeriodSeconds != nil && *p.TerminationGracePeriodSeconds <= 0 {
		f.addInvalid(at.Child("terminationGracePeriodSeconds"), *p.TerminationGracePeriodSeconds, "must be greater than 0")
	}
}

func (f *validator) validateLifecycleHook(h *corev1.LifecycleHandler, grace *int64, at *field.Path) {
	n := &handlerValidator{parent: f}
	n.validateExec(at, h.Exec)
	n.validateHTTPGet(at, h.HTTPGet)
	n.validateTCPSocket(at, h.TCPSocket)
	if h.Sleep != nil && n.addHandler(at, "sleep") && grace != nil && (h.Sleep.Seconds < 0 || h.Sleep.Seconds > *grace) {
		f.addInvalid(at.Child("sleep"), h.Sleep.Seconds,
			fmt.Sprintf("must be non-negative and less than terminationGracePeriodSeconds (%d)", *grace))
	}
	n.requireHandler(at)
}

// handlerValidator checks that a probe or lifecycle hook has exactly one handler.
type handlerValidator struct {
	parent *validator
	count  int
}

func (v *handlerValidator) addHandler(at *field.Path, name string) bool {
	v.count++
	if v.count > 1 {
		v.parent.addForbidden(at.Child(name), "may not specify more than 1 handler type")
	}
	return v.count == 1
}

func (v *handlerValidator) requireHandler(at *field.Path) {
	if v.count == 0 {
		v.parent.addRequired(at, "must specify a handler type")
	}
}

func (v *handlerValidator) validateExec(at *field.Path, a *corev1.ExecAction) {
	if a != nil && v.addHandler(at, "exec") && len(a.Command) == 0 {
		v.parent.addRequired(at.Child("exec").Child("command"), "")
	}
}

func (v *handlerValidator) validateHTTPGet(at *field.Path, a *corev1.HTTPGetAction) {
	if a == nil || !v.addHandler(at, "httpGet") {
		return
	}
	at = at.Child("httpGet")
	if a.Path == "" {
		v.parent.addRequired(at.Child("path"), "")
	}
	v.parent.validatePort(a.Port, at.Child("port"))
	if a.Scheme != corev1.URISchemeHTTP && a.Scheme != corev1.URISchemeHTTPS {
		v.parent.add(field.NotSupported(at.Child("scheme"), a.Scheme,
			[]corev1.URIScheme{corev1.URISchemeHTTP, corev1.URISchemeHTTPS}))
	}
	for _, h := range a.HTTPHeaders {
		v.parent.addInvalid(at.Child("httpHeaders"), h.Name, validation.IsHTTPHeaderName(h.Name)...)
	}
}

func (v *handlerValidator) validateTCPSocket(at *field.Path, a *corev1.TCPSocketAction) {
	if a != nil && v.addHandler(at, "tcpSocket") {
		v.parent.validatePort(a.Port, at.Child("tcpSocket").Child("port"))
	}
}

// validatePort validates a port number or name.
func (f *validator) validatePort(p intstr.IntOrString, at *field.Path) {
	if p.Type == intstr.Int {
		f.addInvalid(at, p.IntValue(), validation.IsValidPortNum(p.IntValue())...)
		return
	}
	f.addInvalid(at, p.StrVal, validation.IsValidPortName(p.StrVal)...)
}

// validateResources validates resource names and quantities, and checks that no request exceeds its limit.
func (f *validator) validateResources(r *corev1.ResourceRequirements, at *field.Path) {
	limits, requests := at.Child("limits"), at.Child("requests")
	for _, name := range slices.Sorted(maps.Keys(r.Limits)) {
		f.validateQuantity(name, r.Limits, limits)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Requests)) {
		f.validateQuantity(name, r.Requests, requests)
		request := r.Requests[name]
		limit, limited := r.Limits[name]
		switch {
		case !limited && !isOvercommitAllowed(name):
			f.addRequired(limits, "Limit must be set for non overcommitable resources")
		case limited && request.Cmp(limit) != 0 && !isOvercommitAllowed(name):
			f.addInvalid(requests, request.String(), fmt.Sprintf("must be equal to %s limit of %s", name, limit.String()))
		case limited && request.Cmp(limit) > 0:
			f.addInvalid(requests, request.String(),
				fmt.Sprintf("must be less than or equal to %s limit of %s", name, limit.String()))
		}
	}
}

// isOvercommitAllowed reports whether a resource can be overcommitted, which is true for native resources other than
// huge pages.
func isOvercommitAllowed(name corev1.ResourceName) bool {
	native := !strings.Contains(string(name), "/") || strings.Contains(string(name), corev1.ResourceDefaultNamespacePrefix)
	return native && !strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix)
}

func (f *validator) validateQuantity(name corev1.ResourceName, list corev1.ResourceList, at *field.Path) {
	fieldPath := at.Key(string(name))
	f.validateContainerResourceName(fieldPath, name)
	f.validateResourceValue(fieldPath, name, list[name])
}
