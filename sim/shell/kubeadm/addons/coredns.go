package addons

import (
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim/api"
	"ksim/sim/node/containerd"
)

// Models the manifests of CoreDNS that kubeadm writes (cmd/kubeadm/app/phases/addons/dns/manifests.go, v1.11 to v1.37).
// Leaves out: kube-dns, which kubeadm could install instead up to v1.20, and patches.

const (
	coreDNS              = "coredns"
	dnsLabel             = "kube-dns" // the k8s-app label and the Service name, inherited from CoreDNS's predecessor
	corefileConfigMapKey = "Corefile"
)

// Corefile returns the CoreDNS configuration that the given kubeadm release writes.
func Corefile(release *api.Release, domain string) string {
	var lines []string
	add := func(when bool, more ...string) {
		if when {
			lines = append(lines, more...)
		}
	}
	add(true, ".:53 {", "    errors")
	add(!release.Addons.CorefileLameduck, "    health")
	add(release.Addons.CorefileLameduck, "    health {", "       lameduck 5s", "    }")
	add(release.Addons.CorefileReady, "    ready")
	add(true, "    kubernetes "+domain+" in-addr.arpa ip6.arpa {", "       pods insecure")
	add(release.Addons.CorefileUpstream, "       upstream")
	add(true, "       fallthrough in-addr.arpa ip6.arpa")
	add(release.Addons.CorefileTTL, "       ttl 30")
	add(true, "    }", "    prometheus :9153")
	add(!release.Addons.CorefileForward, "    proxy . /etc/resolv.conf")
	add(release.Addons.CorefileForward && !release.Addons.CorefileMaxConcurrent, "    forward . /etc/resolv.conf")
	add(release.Addons.CorefileMaxConcurrent, "    forward . /etc/resolv.conf {", "       max_concurrent 1000", "    }")
	add(!release.Addons.CorefileSkipsClusterCache, "    cache 30")
	add(release.Addons.CorefileSkipsClusterCache, "    cache 30 {",
		"       disable success "+domain, "       disable denial "+domain, "    }")
	add(release.Addons.CorefileLoop, "    loop")
	add(true, "    reload")
	add(release.Addons.CorefileLoadBalance, "    loadbalance")
	add(true, "}", "")
	return strings.Join(lines, "\n")
}

// dnsRole returns the ClusterRole of CoreDNS.
func dnsRole(release *api.Release) *rbacv1.ClusterRole {
	read := []string{"list", "watch"}
	role := &rbacv1.ClusterRole{Name: "system:coredns", Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"endpoints", "services", "pods", "namespaces"}, Verbs: read}}}
	if release.Addons.DNSGetsNodes {
		role.Rules = append(role.Rules, rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"nodes"},
			Verbs: []string{"get"}})
	}
	if release.Addons.DNSWatchesEndpointSlices {
		role.Rules = append(role.Rules, rbacv1.PolicyRule{APIGroups: []string{"discovery.k8s.io"},
			Resources: []string{"endpointslices"}, Verbs: read})
	}
	return role
}

// serviceAccountSubjects returns the RBAC subject list for a ServiceAccount in kube-system.
func serviceAccountSubjects(name string) []rbacv1.Subject {
	return []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Name: name, Namespace: metav1.NamespaceSystem}}
}

func newClusterRoleBinding(name, role, to string) *rbacv1.ClusterRoleBinding {
	return &rbacv1.ClusterRoleBinding{Name: name, Subjects: serviceAccountSubjects(to),
		RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role}}
}

// dnsService returns the DNS Service, whose address every pod has in its resolv.conf.
func dnsService(release *api.Release, address string) *corev1.Service {
	s := &corev1.Service{ObjectMeta: systemObjectMeta(dnsLabel, "k8s-app", dnsLabel, "kubernetes.io/cluster-service", "true",
		"kubernetes.io/name", release.Addons.DNSServiceName)}
	s.Annotations = map[string]string{"prometheus.io/scrape": "true"}
	s.Spec = corev1.ServiceSpec{ClusterIP: address, Selector: map[string]string{"k8s-app": dnsLabel},
		Ports: []corev1.ServicePort{
			{Name: "dns", Port: 53, Protocol: corev1.ProtocolUDP, TargetPort: intstr.FromInt32(53)},
			{Name: "dns-tcp", Port: 53, Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromInt32(53)}}}
	if release.Addons.DNSPrometheusPort {
		s.Annotations["prometheus.io/port"] = "9153"
	}
	if release.Addons.DNSMetricsPort {
		s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: "metrics", Port: 9153, Protocol: corev1.ProtocolTCP,
			TargetPort: intstr.FromInt32(9153)})
	}
	return s
}

func (c *Config) dnsDeployment(replicas *int32) *appsv1.Deployment {
	release := c.KubeadmRelease
	labels := map[string]string{"k8s-app": dnsLabel}
	one := intstr.FromInt32(1)
	d := &appsv1.Deployment{ObjectMeta: systemObjectMeta(coreDNS, "k8s-app", dnsLabel), Spec: appsv1.DeploymentSpec{
		Replicas: replicas, Selector: &metav1.LabelSelector{MatchLabels: labels},
		Strategy: appsv1.DeploymentStrategy{Type: appsv1.RollingUpdateDeploymentStrategyType,
			RollingUpdate: &appsv1.RollingUpdateDeployment{MaxUnavailable: &one}},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{
			ServiceAccountName: coreDNS, Tolerations: dnsTolerations(release), NodeSelector: osNodeSelector(release.Addons.DNSOSLabel),
			DNSPolicy: corev1.DNSDefault, Containers: []corev1.Container{c.dnsContainer()},
			Volumes: []corev1.Volume{{Name: "config-volume",
				ConfigMap: &corev1.ConfigMapVolumeSource{Name: coreDNS,
					Items: []corev1.KeyToPath{{Key: corefileConfigMapKey, Path: corefileConfigMapKey}}}}}}}}}
	if release.Addons.DNSPriorityClass {
		d.Spec.Template.Spec.PriorityClassName = "system-cluster-critical"
	}
	if release.Addons.CorefileLameduck { // the Corefile's lameduck setting keeps CoreDNS serving for 5s after SIGTERM
		d.Spec.Template.Annotations = map[string]string{containerd.AnnotationPrefix + coreDNS: "stops=5s"}
	}
	if release.Addons.DNSAntiAffinity {
		d.Spec.Template.Spec.Affinity = preferredAntiAffinity("k8s-app", dnsLabel)
	}
	return d
}

// preferredAntiAffinity returns an affinity that prefers to spread pods with the given label across nodes.
func preferredAntiAffinity(key, value string) *corev1.Affinity {
	return &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
		PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{Weight: 100,
			PodAffinityTerm: corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{
				MatchExpressions: []metav1.LabelSelectorRequirement{{Key: key, Operator: metav1.LabelSelectorOpIn,
					Values: []string{value}}}}}}}}}
}

func dnsTolerations(release *api.Release) []corev1.Toleration {
	list := []corev1.Toleration{{Key: "CriticalAddonsOnly", Operator: corev1.TolerationOpExists}}
	if release.Addons.DNSToleratesMaster {
		list = append(list, corev1.Toleration{Key: api.LabelMaster, Effect: corev1.TaintEffectNoSchedule})
	}
	if release.Addons.DNSToleratesControlPlane {
		list = append(list, corev1.Toleration{Key: api.LabelControlPlane, Effect: corev1.TaintEffectNoSchedule})
	}
	return list
}

// Ports of CoreDNS's health and ready plugins.
const (
	coreDNSHealthPort    = 8080
	coreDNSReadinessPort = 8181
)

func (c *Config) dnsContainer() corev1.Container {
	release := c.KubeadmRelease
	drop := corev1.Capability(release.Addons.DNSDroppedCapability)
	get := func(path string, port intstr.IntOrString) corev1.ProbeHandler {
		return corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: path, Port: port, Scheme: corev1.URISchemeHTTP}}
	}
	health, ready := intstr.FromInt32(coreDNSHealthPort), intstr.FromInt32(coreDNSReadinessPort)
	container := corev1.Container{Name: coreDNS, Image: DNSImage(c.registryOrDefault(), c.KubeadmRelease),
		ImagePullPolicy: corev1.PullIfNotPresent, Args: []string{"-conf", "/etc/coredns/Corefile"},
		Resources: corev1.ResourceRequirements{
			Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("170Mi")},
			Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"),
				corev1.ResourceMemory: resource.MustParse("70Mi")}},
		VolumeMounts: []corev1.VolumeMount{{Name: "config-volume", MountPath: "/etc/coredns", ReadOnly: true}},
		Ports: []corev1.ContainerPort{{Name: "dns", ContainerPort: 53, Protocol: corev1.ProtocolUDP},
			{Name: "dns-tcp", ContainerPort: 53, Protocol: corev1.ProtocolTCP},
			{Name: "metrics", ContainerPort: 9153, Protocol: corev1.ProtocolTCP}},
		SecurityContext: &corev1.SecurityContext{AllowPrivilegeEscalation: new(false),
			ReadOnlyRootFilesystem: new(true), Capabilities: &corev1.Capabilities{
				Add: []corev1.Capability{"NET_BIND_SERVICE"}, Drop: []corev1.Capability{drop}}}}
	if release.Addons.DNSNamedProbePorts {
		health, ready = intstr.FromString("liveness-probe"), intstr.FromString("readiness-probe")
		container.Ports = append(container.Ports,
			corev1.ContainerPort{Name: health.StrVal, ContainerPort: coreDNSHealthPort, Protocol: corev1.ProtocolTCP},
			corev1.ContainerPort{Name: ready.StrVal, ContainerPort: coreDNSReadinessPort, Protocol: corev1.ProtocolTCP})
	}
	container.LivenessProbe = &corev1.Probe{ProbeHandler: get("/health", health), InitialDelaySeconds: 60,
		TimeoutSeconds: 5, SuccessThreshold: 1, FailureThreshold: 5}
	switch {
	case release.Addons.CorefileReady:
		container.ReadinessProbe = &corev1.Probe{ProbeHandler: get("/ready", ready)}
	case release.Addons.DNSReadinessProbe:
		container.ReadinessProbe = &corev1.Probe{ProbeHandler: get("/health", health)}
	}
	return container
}
