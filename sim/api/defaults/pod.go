package defaults

import (
	"strings"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"ksim/sim/api/podresources"
)

// defaultPod sets the defaults of a Pod: those shared with pod templates, and those that apply only to actual Pods.
func defaultPod(p *corev1.Pod) {
	for _, containers := range [...][]corev1.Container{p.Spec.Containers, p.Spec.InitContainers} {
		for i := range containers {
			requestsFromLimits(&containers[i].Resources)
		}
	}
	defaultPodLevelRequests(&p.Spec)
	setIfNil(&p.Spec.EnableServiceLinks, corev1.DefaultEnableServiceLinks)
	if p.Spec.HostNetwork {
		for _, containers := range [...][]corev1.Container{p.Spec.Containers, p.Spec.InitContainers} {
			for i := range containers {
				defaultHostPorts(containers[i].Ports)
			}
		}
	}
	defaultPodSpec(&p.Spec)
	// A negative grace period becomes 1 in a Pod, but not in a pod template (Convert_v1_Pod_To_core_Pod, v1.36).
	if *p.Spec.TerminationGracePeriodSeconds < 0 {
		p.Spec.TerminationGracePeriodSeconds = ptr.To[int64](1)
	}
}

func requestsFromLimits(r *corev1.ResourceRequirements) {
	if r.Limits == nil {
		return
	}
	if r.Requests == nil {
		r.Requests = make(corev1.ResourceList, len(r.Limits))
	}
	for name, limit := range r.Limits { // any order: entries are copied into another map
		if _, set := r.Requests[name]; !set {
			r.Requests[name] = limit.DeepCopy()
		}
	}
}

// defaultPodLevelRequests completes the pod-level requests of a pod that has pod-level limits. A missing request is what the containers
// request together, or else the limit (defaultPodRequests in pkg/apis/core/v1/defaults.go, v1.36).
func defaultPodLevelRequests(s *corev1.PodSpec) {
	if s.Resources == nil || len(s.Resources.Limits) == 0 {
		return
	}
	if s.Resources.Requests == nil {
		s.Resources.Requests = corev1.ResourceList{}
	}
	ofContainers := podresources.OfContainers(s, podresources.Requests)
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		_, isSet := s.Resources.Requests[name]
		if sum, isRequested := ofContainers[name]; isRequested && !isSet {
			s.Resources.Requests[name] = sum.DeepCopy()
		}
	}
	requestsFromLimits(s.Resources)
}

// defaultHostPorts defaults each hostPort to its containerPort, as host networking requires.
func defaultHostPorts(ports []corev1.ContainerPort) {
	for i := range ports {
		setIfZero(&ports[i].HostPort, ports[i].ContainerPort)
	}
}

// defaultPodSpec sets the defaults of the spec of a Pod or pod template.
func defaultPodSpec(s *corev1.PodSpec) {
	setIfZero(&s.DNSPolicy, corev1.DNSClusterFirst)
	setIfZero(&s.RestartPolicy, corev1.RestartPolicyAlways)
	setIfNil(&s.SecurityContext, corev1.PodSecurityContext{})
	setIfNil(&s.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds)
	setIfZero(&s.SchedulerName, corev1.DefaultSchedulerName)
	if s.ServiceAccountName != "" {
		s.DeprecatedServiceAccount = s.ServiceAccountName // both map to one internal field (pkg/apis/core/v1/conversion.go)
	} else if s.DeprecatedServiceAccount != "" {
		s.ServiceAccountName = s.DeprecatedServiceAccount
	}
	for i := range s.Volumes {
		defaultVolume(&s.Volumes[i])
	}
	for i := range s.InitContainers {
		defaultContainer(&s.InitContainers[i])
	}
	for i := range s.Containers {
		defaultContainer(&s.Containers[i])
	}
	for i := range s.EphemeralContainers {
		defaultContainer((*corev1.Container)(&s.EphemeralContainers[i].EphemeralContainerCommon))
	}
	roundUpQuantities(s.Overhead)
	if s.Resources != nil {
		roundUpQuantities(s.Resources.Limits)
		roundUpQuantities(s.Resources.Requests)
	}
}

func defaultContainer(c *corev1.Container) {
	if c.ImagePullPolicy == "" {
		c.ImagePullPolicy = defaultPullPolicy(c.Image)
	}
	setIfZero(&c.TerminationMessagePath, corev1.TerminationMessagePathDefault)
	setIfZero(&c.TerminationMessagePolicy, corev1.TerminationMessageReadFile)
	for i := range c.Ports {
		setIfZero(&c.Ports[i].Protocol, corev1.ProtocolTCP)
	}
	for i := range c.Env {
		if from := c.Env[i].ValueFrom; from != nil && from.FieldRef != nil {
			setIfZero(&from.FieldRef.APIVersion, "v1")
		}
	}
	roundUpQuantities(c.Resources.Limits)
	roundUpQuantities(c.Resources.Requests)
	for _, p := range [...]*corev1.Probe{c.LivenessProbe, c.ReadinessProbe, c.StartupProbe} {
		if p != nil {
			defaultProbe(p)
		}
	}
	if c.Lifecycle != nil {
		for _, h := range [...]*corev1.LifecycleHandler{c.Lifecycle.PostStart, c.Lifecycle.PreStop} {
			if h != nil && h.HTTPGet != nil {
				defaultHTTPGet(h.HTTPGet)
			}
		}
	}
}

// defaultPullPolicy returns Always if the image's tag is "latest", explicitly or by omission, and IfNotPresent
// otherwise.
func defaultPullPolicy(image string) corev1.PullPolicy {
	name, _, digested := strings.Cut(image, "@")
	_, tag, tagged := strings.Cut(name[strings.LastIndexByte(name, '/')+1:], ":")
	if tag != "latest" && (tagged || digested) {
		return corev1.PullIfNotPresent
	}
	if _, err := reference.ParseNormalizedNamed(name); err != nil { // an invalid image reference gets no implicit "latest" tag
		return corev1.PullIfNotPresent
	}
	return corev1.PullAlways
}

func defaultProbe(p *corev1.Probe) {
	setIfZero(&p.TimeoutSeconds, 1)
	setIfZero(&p.PeriodSeconds, 10)
	setIfZero(&p.SuccessThreshold, 1)
	setIfZero(&p.FailureThreshold, 3)
	if p.HTTPGet != nil {
		defaultHTTPGet(p.HTTPGet)
	}
	if p.GRPC != nil {
		setIfNil(&p.GRPC.Service, "")
	}
}

func defaultHTTPGet(a *corev1.HTTPGetAction) {
	setIfZero(&a.Path, "/")
	setIfZero(&a.Scheme, corev1.URISchemeHTTP)
}

// roundUpQuantities rounds each quantity up to milli precision.
func roundUpQuantities(list corev1.ResourceList) {
	for name, quantity := range list { // any order: each quantity is rounded independently
		if quantity.RoundUp(resource.Milli) {
			continue
		}
		list[name] = quantity
	}
}

func defaultVolume(v *corev1.Volume) {
	if v.VolumeSource == (corev1.VolumeSource{}) {
		v.EmptyDir = &corev1.EmptyDirVolumeSource{}
	}
	switch s := &v.VolumeSource; {
	case s.Image != nil:
		if s.Image.PullPolicy == "" {
			s.Image.PullPolicy = defaultPullPolicy(s.Image.Reference)
		}
	case s.HostPath != nil:
		setIfNil(&s.HostPath.Type, corev1.HostPathUnset)
	case s.Secret != nil:
		setIfNil(&s.Secret.DefaultMode, corev1.SecretVolumeSourceDefaultMode)
	case s.ConfigMap != nil:
		setIfNil(&s.ConfigMap.DefaultMode, corev1.ConfigMapVolumeSourceDefaultMode)
	case s.DownwardAPI != nil:
		setIfNil(&s.DownwardAPI.DefaultMode, corev1.DownwardAPIVolumeSourceDefaultMode)
		defaultDownwardAPIItems(s.DownwardAPI.Items)
	case s.Projected != nil:
		defaultProjectedVolume(s.Projected)
	case s.Ephemeral != nil && s.Ephemeral.VolumeClaimTemplate != nil:
		defaultClaimSpec(&s.Ephemeral.VolumeClaimTemplate.Spec)
	case s.ISCSI != nil:
		setIfZero(&s.ISCSI.ISCSIInterface, "default")
	case s.RBD != nil:
		setIfZero(&s.RBD.RBDPool, "rbd")
		setIfZero(&s.RBD.RadosUser, "admin")
		setIfZero(&s.RBD.Keyring, "/etc/ceph/keyring")
	case s.AzureDisk != nil:
		setIfNil(&s.AzureDisk.CachingMode, corev1.AzureDataDiskCachingReadWrite)
		setIfNil(&s.AzureDisk.Kind, corev1.AzureSharedBlobDisk)
		setIfNil(&s.AzureDisk.FSType, "ext4")
		setIfNil(&s.AzureDisk.ReadOnly, false)
	case s.ScaleIO != nil:
		setIfZero(&s.ScaleIO.StorageMode, "ThinProvisioned")
		setIfZero(&s.ScaleIO.FSType, "xfs")
	}
}

func defaultProjectedVolume(p *corev1.ProjectedVolumeSource) {
	setIfNil(&p.DefaultMode, corev1.ProjectedVolumeSourceDefaultMode)
	for i := range p.Sources {
		if s := p.Sources[i].DownwardAPI; s != nil {
			defaultDownwardAPIItems(s.Items)
		}
		if s := p.Sources[i].ServiceAccountToken; s != nil {
			setIfNil(&s.ExpirationSeconds, 60*60)
		}
	}
}

func defaultDownwardAPIItems(items []corev1.DownwardAPIVolumeFile) {
	for i := range items {
		if items[i].FieldRef != nil {
			setIfZero(&items[i].FieldRef.APIVersion, "v1")
		}
	}
}
