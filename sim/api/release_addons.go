package api

// AddonBehavior describes the CoreDNS and kube-proxy add-ons that a release's kubeadm installs. Source: cmd/kubeadm/app/phases/addons/dns
// and proxy, v1.11 to v1.37.
type AddonBehavior struct {
	// The Corefile.

	CorefileLoop              bool // the loop plugin is enabled
	CorefileLoadBalance       bool // the loadbalance plugin is enabled
	CorefileForward           bool // the forward plugin takes the place of the proxy plugin
	CorefileTTL               bool // the kubernetes plugin has a TTL of 30s
	CorefileUpstream          bool // the kubernetes plugin has the upstream option
	CorefileReady             bool // the ready plugin is enabled, and the readiness probe uses it
	CorefileLameduck          bool // the health plugin keeps CoreDNS serving for 5s after SIGTERM
	CorefileMaxConcurrent     bool // the forward plugin limits concurrent queries
	CorefileSkipsClusterCache bool // names in the cluster's domain are not cached
	MigratesCorefile          bool // an upgrade migrates the Corefile; if false, it leaves it unchanged

	// CoreDNS.

	DNSImageSubdirectory     bool   // the image is coredns/coredns, not coredns
	DNSGetsNodes             bool   // the ClusterRole allows getting Nodes
	DNSWatchesEndpointSlices bool   // the ClusterRole allows watching EndpointSlices
	DNSServiceName           string // the Service's kubernetes.io/name label
	DNSPrometheusPort        bool   // the Service has the prometheus.io/port annotation
	DNSMetricsPort           bool   // the Service has a port for metrics
	DNSOSLabel               string // the label by which the pods select Linux nodes; "" if they do not
	DNSPriorityClass         bool   // the pods are system-cluster-critical
	DNSAntiAffinity          bool   // the pods prefer different nodes
	DNSToleratesMaster       bool   // the pods tolerate the master taint
	DNSToleratesControlPlane bool   // the pods tolerate the control-plane taint
	DNSDroppedCapability     string // the entry in capabilities.drop: "all" or "ALL"
	DNSReadinessProbe        bool   // the container has a readiness probe
	DNSNamedProbePorts       bool   // the probes refer to their ports by name
	KeepsDNSReplicas         bool   // the replica count of an existing Deployment is preserved

	// kube-proxy.

	ProxyPerArchitecture    bool   // the image and the node selector name an architecture
	ProxyPriorityClass      bool   // the pods are system-node-critical
	ProxyCriticalAnnotation bool   // the pods have the critical-pod annotation
	ProxyHostnameOverride   bool   // kube-proxy gets its node's name by --hostname-override
	ProxyOSLabel            string // the label by which the pods select Linux nodes; "" if they do not
	ProxyToleratesAll       bool   // the pods tolerate every taint; if false, they tolerate the master taint
	ProxyCriticalToleration bool   // the pods have a toleration for CriticalAddonsOnly
	ProxyConfigHash         bool   // the ConfigMap has a checksum that shows whether a user has changed it
}

func addonBehaviorOf(minor int) AddonBehavior {
	return AddonBehavior{
		CorefileLoop:              minor >= 12,
		CorefileLoadBalance:       minor >= 12,
		CorefileForward:           minor >= 14,
		CorefileTTL:               minor >= 15,
		CorefileUpstream:          minor <= 15,
		CorefileReady:             minor >= 16,
		CorefileLameduck:          minor >= 17,
		CorefileMaxConcurrent:     minor >= 19,
		CorefileSkipsClusterCache: minor >= 32,
		MigratesCorefile:          minor >= 16,

		// Source: GetDNSImage in images.go, v1.20 and v1.21.
		DNSImageSubdirectory:     minor >= 21,
		DNSGetsNodes:             13 <= minor && minor <= 27,
		DNSWatchesEndpointSlices: minor >= 22,
		DNSServiceName:           valueForMinor(minor, "KubeDNS", valueSinceMinor(21, "CoreDNS")),
		DNSPrometheusPort:        minor >= 12,
		DNSMetricsPort:           minor >= 14,
		DNSOSLabel: valueForMinor(minor, "",
			valueSinceMinor(14, "beta.kubernetes.io/os"),
			valueSinceMinor(18, "kubernetes.io/os")),
		DNSPriorityClass:         minor >= 14,
		DNSAntiAffinity:          minor >= 25,
		DNSToleratesMaster:       minor <= 25,
		DNSToleratesControlPlane: minor >= 20,
		DNSDroppedCapability:     valueForMinor(minor, "all", valueSinceMinor(29, "ALL")),
		DNSReadinessProbe:        minor >= 14,
		DNSNamedProbePorts:       minor >= 34,
		KeepsDNSReplicas:         minor >= 18,

		ProxyPerArchitecture:    minor <= 11,
		ProxyPriorityClass:      minor >= 12,
		ProxyCriticalAnnotation: 12 <= minor && minor <= 13,
		ProxyHostnameOverride:   minor >= 13,
		ProxyOSLabel: valueForMinor(minor, "",
			valueSinceMinor(15, "beta.kubernetes.io/os"),
			valueSinceMinor(18, "kubernetes.io/os")),
		ProxyToleratesAll:       minor >= 12,
		ProxyCriticalToleration: minor <= 21,
		ProxyConfigHash:         minor >= 19,
	}
}
