package addons

import (
	"crypto/sha256"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// Models the manifests of kube-proxy that kubeadm writes (cmd/kubeadm/app/phases/addons/proxy, componentconfigs, v1.11
// to v1.37). Leaves out: configuration fields that were added or removed between releases; every release uses those of
// v1.36.

const (
	kubeProxy          = "kube-proxy"
	kubeProxyConfigDir = "/var/lib/kube-proxy"
	proxyConfigKey     = "config.conf"
	kubeconfigKey      = "kubeconfig.conf"
	// configHashAnnotation is the annotation whose checksum shows that a configuration is unmodified since kubeadm wrote it.
	configHashAnnotation = "kubeadm.kubernetes.io/component-config.hash"
)

// proxyConfig is the KubeProxyConfiguration that kubeadm writes. Empty fields take kube-proxy's defaults.
const proxyConfig = `apiVersion: kubeproxy.config.k8s.io/v1alpha1
bindAddress: 0.0.0.0
bindAddressHardFail: false
clientConnection:
  acceptContentTypes: ""
  burst: 0
  contentType: ""
  kubeconfig: ` + kubeProxyConfigDir + "/" + kubeconfigKey + `
  qps: 0
clusterCIDR: %s
configSyncPeriod: 0s
conntrack:
  maxPerCore: null
  min: null
  tcpBeLiberal: false
  tcpCloseWaitTimeout: null
  tcpEstablishedTimeout: null
  udpStreamTimeout: 0s
  udpTimeout: 0s
detectLocal:
  bridgeInterface: ""
  interfaceNamePrefix: ""
detectLocalMode: ""
enableProfiling: false
healthzBindAddress: ""
hostnameOverride: ""
iptables:
  localhostNodePorts: null
  masqueradeAll: false
  masqueradeBit: null
  minSyncPeriod: 0s
  syncPeriod: 0s
ipvs:
  excludeCIDRs: null
  minSyncPeriod: 0s
  scheduler: ""
  strictARP: false
  syncPeriod: 0s
  tcpFinTimeout: 0s
  tcpTimeout: 0s
  udpTimeout: 0s
kind: KubeProxyConfiguration
logging:
  flushFrequency: 0
  options:
    json:
      infoBufferSize: "0"
    text:
      infoBufferSize: "0"
  verbosity: 0
metricsBindAddress: ""
mode: ""
nftables:
  masqueradeAll: false
  masqueradeBit: null
  minSyncPeriod: 0s
  syncPeriod: 0s
nodePortAddresses: null
oomScoreAdj: null
portRange: ""
showHiddenMetricsForVersion: ""
winkernel:
  enableDSR: false
  forwardHealthCheckVip: false
  networkName: ""
  rootHnsEndpointName: ""
  sourceVip: ""
`

// proxyKubeconfig is kube-proxy's kubeconfig, which authenticates with its ServiceAccount token.
const proxyKubeconfig = `apiVersion: v1
kind: Config
clusters:
- cluster:
    certificate-authority: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
    server: %s
  name: default
contexts:
- context:
    cluster: default
    namespace: default
    user: default
  name: default
current-context: default
users:
- name: default
  user:
    tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token`

func (c *Config) proxyConfigMap() *corev1.ConfigMap {
	subnet := c.PodSubnet
	if subnet == "" {
		subnet = `""`
	}
	cm := &corev1.ConfigMap{ObjectMeta: systemObjectMeta(kubeProxy, "app", kubeProxy), Data: map[string]string{
		proxyConfigKey: fmt.Sprintf(proxyConfig, subnet), kubeconfigKey: fmt.Sprintf(proxyKubeconfig, c.Endpoint)}}
	if c.KubeadmRelease.Addons.ProxyConfigHash {
		cm.Annotations = map[string]string{configHashAnnotation: configMapChecksum(cm)}
	}
	return cm
}

// configMapChecksum returns the hash that is used to detect user changes to a configuration (componentconfigs/checksums.go).
func configMapChecksum(cm *corev1.ConfigMap) string {
	return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(cm.Data[proxyConfigKey]+cm.Data[kubeconfigKey])))
}

func (c *Config) proxyImage() string {
	name := kubeProxy
	if c.KubeadmRelease.Addons.ProxyPerArchitecture {
		name += "-amd64"
	}
	return c.registryOrDefault() + "/" + name + ":" + c.KubernetesRelease.Version()
}

func (c *Config) proxyDaemonSet() *appsv1.DaemonSet {
	release := c.KubeadmRelease
	labels := map[string]string{"k8s-app": kubeProxy}
	file := corev1.HostPathFileOrCreate
	host := func(path string, kind *corev1.HostPathType) corev1.VolumeSource {
		return corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: path, Type: kind}}
	}
	container := corev1.Container{Name: kubeProxy, Image: c.proxyImage(), ImagePullPolicy: corev1.PullIfNotPresent,
		Command:         []string{"/usr/local/bin/kube-proxy", "--config=" + kubeProxyConfigDir + "/" + proxyConfigKey},
		SecurityContext: &corev1.SecurityContext{Privileged: new(true)},
		VolumeMounts: []corev1.VolumeMount{{Name: kubeProxy, MountPath: kubeProxyConfigDir},
			{Name: "xtables-lock", MountPath: "/run/xtables.lock"},
			{Name: "lib-modules", MountPath: "/lib/modules", ReadOnly: true}}}
	if release.Addons.ProxyHostnameOverride {
		container.Command = append(container.Command, "--hostname-override=$(NODE_NAME)")
		container.Env = []corev1.EnvVar{{Name: "NODE_NAME", ValueFrom: &corev1.EnvVarSource{
			FieldRef: &corev1.ObjectFieldSelector{FieldPath: "spec.nodeName"}}}}
	}
	set := &appsv1.DaemonSet{ObjectMeta: systemObjectMeta(kubeProxy, "k8s-app", kubeProxy), Spec: appsv1.DaemonSetSpec{
		Selector:       &metav1.LabelSelector{MatchLabels: labels},
		UpdateStrategy: appsv1.DaemonSetUpdateStrategy{Type: appsv1.RollingUpdateDaemonSetStrategyType},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{
			HostNetwork: true, ServiceAccountName: kubeProxy, Containers: []corev1.Container{container},
			Tolerations: proxyTolerations(release), NodeSelector: osNodeSelector(release.Addons.ProxyOSLabel),
			Volumes: []corev1.Volume{{Name: kubeProxy,
				ConfigMap: &corev1.ConfigMapVolumeSource{Name: kubeProxy}},
				{Name: "xtables-lock", VolumeSource: host("/run/xtables.lock", &file)},
				{Name: "lib-modules", VolumeSource: host("/lib/modules", nil)}}}}}}
	if release.Addons.ProxyPriorityClass {
		set.Spec.Template.Spec.PriorityClassName = "system-node-critical"
	}
	if release.Addons.ProxyPerArchitecture {
		set.Spec.Template.Spec.NodeSelector = map[string]string{"beta.kubernetes.io/arch": "amd64"}
	}
	if release.Addons.ProxyCriticalAnnotation {
		set.Spec.Template.Annotations = map[string]string{"scheduler.alpha.kubernetes.io/critical-pod": ""}
	}
	return set
}

// proxyTolerations returns tolerations that allow kube-proxy on every node. Up to v1.11, only the CriticalAddonsOnly
// and master taints are tolerated.
func proxyTolerations(release *api.Release) (list []corev1.Toleration) {
	if release.Addons.ProxyCriticalToleration {
		list = append(list, corev1.Toleration{Key: "CriticalAddonsOnly", Operator: corev1.TolerationOpExists})
	}
	if !release.Addons.ProxyToleratesAll {
		return append(list, corev1.Toleration{Key: api.LabelMaster, Effect: corev1.TaintEffectNoSchedule})
	}
	return append(list, corev1.Toleration{Operator: corev1.TolerationOpExists})
}

// proxyRole returns the Role and RoleBinding that let joining nodes read kube-proxy's configuration.
func proxyRole() (*rbacv1.Role, *rbacv1.RoleBinding) {
	role := &rbacv1.Role{ObjectMeta: systemObjectMeta(kubeProxy), Rules: []rbacv1.PolicyRule{{Verbs: []string{"get"},
		APIGroups: []string{""}, Resources: []string{"configmaps"}, ResourceNames: []string{kubeProxy}}}}
	return role, &rbacv1.RoleBinding{ObjectMeta: systemObjectMeta(kubeProxy),
		RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: kubeProxy},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.GroupKind, APIGroup: rbacv1.GroupName,
			Name: "system:bootstrappers:kubeadm:default-node-token"}}}
}

// EnsureProxy installs kube-proxy or upgrades it to the configured release (EnsureProxyAddon).
func (i *Installer) EnsureProxy() error {
	config := i.proxyConfigMap()
	if i.IsUpgrade {
		if now, err := api.GetObject[*corev1.ConfigMap](i.Proc, i.Client, metav1.NamespaceSystem, kubeProxy); err == nil &&
			now.Data[proxyConfigKey] != "" && now.Annotations[configHashAnnotation] != configMapChecksum(now) {
			config.Data[proxyConfigKey] = now.Data[proxyConfigKey] // preserve the user's modified configuration
			config.Annotations = nil
		}
	}
	role, binding := proxyRole()
	for _, step := range []func() error{
		func() error { return createOrUpdate(i, config) },
		func() error { return createOrUpdate(i, i.proxyDaemonSet()) },
		func() error {
			return createOrUpdate(i, &corev1.ServiceAccount{ObjectMeta: systemObjectMeta(kubeProxy)})
		},
		func() error {
			return createOrUpdate(i, newClusterRoleBinding("kubeadm:node-proxier", "system:node-proxier", kubeProxy))
		},
		func() error { return createOrUpdate(i, role) },
		func() error { return createOrUpdate(i, binding) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	i.Printf("[addons] Applied essential addon: kube-proxy\n")
	return nil
}
