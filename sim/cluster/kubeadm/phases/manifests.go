package phases

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// Models the static pod manifests that kubeadm writes (cmd/kubeadm/app/phases/controlplane/manifests.go,
// phases/etcd/local.go, util/staticpod/utils.go, v1.36). Leaves out: --port=0 of v1.19 to v1.22, and rootless
// control planes.

// StaticPod holds the parts of a manifest that differ between control plane components.
type StaticPod struct {
	Component      string
	image          string
	Command        []string
	port           int32
	scheme         corev1.URIScheme
	host           string // the host that probes connect to
	probes         api.ProbeSet
	cpu            string
	memory         string
	volumes        []config.HostPathMount
	env            []corev1.EnvVar
	annotations    map[string]string
	kubeadmRelease *api.Release
}

// probePortName is the name by which probes refer to their port since v1.34.
const probePortName = "probe-port"

// Path returns the path of the pod's manifest in the kubelet's static pod directory.
func (s *StaticPod) Path() string { return ManifestDir + "/" + s.Component + ".yaml" }

// ReadPod returns the Pod in a component's manifest on a machine, with the errors of kubeadm's ReadStaticPodFromDisk. The error wraps
// hardware.ErrNotExist if the file is missing.
func ReadPod(m *hardware.Machine, component string) (*corev1.Pod, error) {
	path := ManifestDir + "/" + component + ".yaml"
	text, err := m.Disk().ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("failed to read manifest for %q: open %[1]s: %w", path, err)
	}
	pod := &corev1.Pod{}
	if err := yaml.Unmarshal(text, pod); err != nil {
		return nil, fmt.Errorf("failed to unmarshal manifest for %q: %w", path, err)
	}
	return pod, nil
}

// ReadContainer returns the first container in a component's manifest on a machine. It is empty if the file is missing or invalid.
func ReadContainer(m *hardware.Machine, component string) corev1.Container {
	pod, err := ReadPod(m, component)
	if err != nil || len(pod.Spec.Containers) == 0 {
		return corev1.Container{}
	}
	return pod.Spec.Containers[0]
}

// ImageTag returns the tag of the pod's image.
func (s *StaticPod) ImageTag() string { return s.image[strings.LastIndex(s.image, ":")+1:] }

// Manifest returns the static pod's manifest file. The YAML is rendered lazily, because usually only the kubelet reads
// the file, and it uses the Pod object directly.
func (s *StaticPod) Manifest() *hardware.LazyFileText {
	pod := &corev1.Pod{
		APIVersion: "v1", Kind: "Pod",
		Name: s.Component, Namespace: metav1.NamespaceSystem,
		Labels: map[string]string{"component": s.Component, "tier": "control-plane"},
		Spec: corev1.PodSpec{
			HostNetwork:       true,
			PriorityClassName: "system-node-critical",
			Containers: []corev1.Container{{
				Name:            s.Component,
				Image:           s.image,
				ImagePullPolicy: corev1.PullIfNotPresent,
				Command:         s.Command,
				Env:             s.env,
				LivenessProbe:   s.probe(s.probes.Liveness, 10, 8, s.probes.InitialDelaySeconds),
				ReadinessProbe:  s.probe(s.probes.Readiness, 1, 3, 0),
				StartupProbe:    s.probe(s.probes.Startup, 10, 24, s.probes.InitialDelaySeconds),
			}},
		},
	}
	if s.kubeadmRelease.Kubeadm.StaticPodAnnotations {
		pod.Annotations = s.annotations
	}
	if s.kubeadmRelease.Kubeadm.StaticPodSeccomp {
		pod.Spec.SecurityContext = &corev1.PodSecurityContext{
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}}
	}
	if s.kubeadmRelease.Kubeadm.StaticPodPriority {
		pod.Spec.Priority = ptr.To[int32](2000001000) // the value of system-node-critical
	}
	if s.kubeadmRelease.Kubeadm.NamedProbePort {
		pod.Spec.Containers[0].Ports = []corev1.ContainerPort{{Name: probePortName, ContainerPort: s.port, Protocol: corev1.ProtocolTCP}}
	}
	for _, v := range s.volumes {
		pod.Spec.Containers[0].VolumeMounts = append(pod.Spec.Containers[0].VolumeMounts,
			corev1.VolumeMount{Name: v.Name, MountPath: v.MountPath, ReadOnly: v.ReadOnly})
		source := &corev1.HostPathVolumeSource{Path: v.HostPath, Type: &v.PathType}
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: v.Name, HostPath: source})
	}
	slices.SortFunc(pod.Spec.Volumes, func(a, b corev1.Volume) int { return strings.Compare(a.Name, b.Name) })
	requests := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(s.cpu)}
	if s.memory != "" {
		requests[corev1.ResourceMemory] = resource.MustParse(s.memory)
	}
	pod.Spec.Containers[0].Resources.Requests = requests
	return &hardware.LazyFileText{SourceValue: pod, Generate: func() []byte {
		text, err := api.MarshalYAML(pod)
		sim.Assert(err == nil, "a Pod has a form in YAML: %v", err)
		return text
	}}
}

// probe returns a probe as kubeadm configures it, with a 15s timeout (cmd/kubeadm/app/util/staticpod/utils.go
// createHTTPProbe). It returns nil if path is "".
func (s *StaticPod) probe(path string, period, failures, delay int32) *corev1.Probe {
	if path == "" {
		return nil
	}
	probe := &corev1.Probe{PeriodSeconds: period, TimeoutSeconds: 15, FailureThreshold: failures,
		InitialDelaySeconds: delay}
	if path == api.EtcdctlGetProbeCommand {
		probe.Exec = &corev1.ExecAction{Command: []string{"/bin/sh", "-ec", "ETCDCTL_API=3 etcdctl " +
			"--endpoints=https://[127.0.0.1]:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt " +
			"--cert=/etc/kubernetes/pki/etcd/healthcheck-client.crt --key=/etc/kubernetes/pki/etcd/healthcheck-client.key " +
			"get foo"}}
		return probe
	}
	probe.HTTPGet = &corev1.HTTPGetAction{Host: s.host, Path: path, Port: intstr.FromInt32(s.port), Scheme: s.scheme}
	if s.kubeadmRelease.Kubeadm.NamedProbePort {
		probe.HTTPGet.Port = intstr.FromString(probePortName)
	}
	return probe
}

// CommandLine returns a program's argv. Each default has the form NAME=VALUE and is omitted if its value is empty. An
// extra flag replaces the default of the same name or is appended. Extra flags may repeat a name.
func CommandLine(program string, extra []spec.Flag, defaults ...string) []string {
	argv := []string{program}
	for _, flag := range defaults {
		argv = append(argv, "--"+flag)
	}
	unset := slices.DeleteFunc(slices.Clone(argv), func(arg string) bool { return !strings.HasSuffix(arg, "=") })
	for n, f := range extra {
		name := "--" + f.Name + "="
		isRepeated := slices.ContainsFunc(extra[:n], func(earlier spec.Flag) bool { return earlier.Name == f.Name })
		unset = slices.DeleteFunc(unset, func(arg string) bool { return arg == name })
		if i := slices.IndexFunc(argv, func(arg string) bool { return strings.HasPrefix(arg, name) }); i >= 0 && !isRepeated {
			argv[i] = name + f.Value
		} else {
			argv = append(argv, name+f.Value)
		}
	}
	return slices.DeleteFunc(argv, func(arg string) bool { return slices.Contains(unset, arg) })
}

// sortFlags sorts flags of the form NAME=VALUE by name.
func sortFlags(flags []string) {
	slices.SortStableFunc(flags, func(a, b string) int {
		return strings.Compare(a[:strings.IndexByte(a, '=')], b[:strings.IndexByte(b, '=')])
	})
}
