package controllers

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/api"
)

// Models which controllers a kube-controller-manager runs: --controllers (controller-manager pkg/controller
// IsControllerEnabled, cmd/kube-controller-manager/names, v1.36). Every release accepts all names. Leaves out: the
// controllers that approve kubelet certificates, assign pod CIDRs and cache TTLs to nodes, talk to a cloud provider,
// delete unused tokens, or manage devices, ServiceCIDRs, admission policies, trust bundles and storage versions.

type controller interface{ run() }

// controllerDescriptor describes a controller that --controllers can name.
type controllerDescriptor struct {
	name       string // current name, then a space and the pre-v1.28 name if different; "" if it cannot be selected
	firstMinor int    // first minor release that runs the controller; 0 means all releases
	// construct creates the controller. It is nil if ksim does not model the controller.
	construct func(own *manager) controller
}

// controllersDisabledByDefault lists the controllers that '*' does not enable.
var controllersDisabledByDefault = []string{"bootstrap-signer-controller", "token-cleaner-controller", "selinux-warning-controller"}

// controllers creates the enabled controllers and starts their informers.
func (m *manager) controllers() []controller {
	var all []controller
	services := newServicePodTracker(m)
	for _, k := range m.knownControllers(services, m.withRateLimitedClient("node-lifecycle-controller", m.options.RateLimit)) {
		switch {
		case m.release.Minor < k.firstMinor || !m.options.isControllerEnabled(k.name):
		case k.construct != nil:
			name, _, _ := strings.Cut(k.name, " ")
			all = append(all, k.construct(m.withRateLimitedClient(name, m.options.RateLimit)))
		case slices.ContainsFunc(m.options.Controllers, k.hasName):
			m.process.Log(unsimulatedControllerLogEntry(strings.Fields(k.name)[0]))
		}
	}
	for _, inf := range m.sharedInformers.inCreationOrder {
		inf.Start()
	}
	return all
}

func (d controllerDescriptor) hasName(name string) bool {
	return slices.Contains(strings.Fields(d.name), name)
}

// unsimulatedControllerLogEntry is the log line for a controller that --controllers enables but ksim does not model.
type unsimulatedControllerLogEntry string

func (name unsimulatedControllerLogEntry) String() string {
	return "ksim does not model the " + string(name)
}

// checkControllers returns an error if --controllers names an unknown controller
// (KubeControllerManagerOptions.Validate).
func (o *Options) checkControllers(release *api.Release) error {
	all := (&manager{release: release, options: o}).knownControllers(nil, nil)
	for _, word := range o.Controllers {
		name := strings.TrimPrefix(word, "-")
		if word != "*" && !slices.ContainsFunc(all, func(k controllerDescriptor) bool { return k.hasName(name) }) {
			return fmt.Errorf("%q is not in the list of known controllers", name)
		}
	}
	return nil
}

// isControllerEnabled reports whether --controllers enables the controller with the given space-separated names.
func (o *Options) isControllerEnabled(names string) bool {
	both, star := strings.Fields(names), false
	if len(both) == 0 {
		return true
	}
	for _, word := range o.Controllers {
		name, off := strings.CutPrefix(word, "-")
		if slices.Contains(both, name) {
			return !off
		}
		star = star || word == "*"
	}
	return star && !slices.Contains(controllersDisabledByDefault, both[0])
}

// firstMinorEnabledIf returns a controllerDescriptor.firstMinor value that enables a controller only if supported is true.
func (m *manager) firstMinorEnabledIf(supported bool) int {
	if supported {
		return 0
	}
	return m.release.Minor + 1
}

// knownControllers returns all controllers in start order. services is shared by the controllers that look up pods by label. nodes is the
// manager of the node lifecycle controller; up to v1.28, the taint eviction controller shares its client.
func (m *manager) knownControllers(services *servicePodTracker, nodes *manager) []controllerDescriptor {
	limit := m.options.RateLimit
	return slices.Concat([]controllerDescriptor{
		{"node-lifecycle-controller nodelifecycle", 0, func(*manager) controller { return newNodeLifecycleController(nodes) }},
		{"taint-eviction-controller", 0, func(own *manager) controller {
			// up to v1.28, taint eviction is part of the node lifecycle controller and shares its client
			if !m.release.SeparateTaintEviction {
				own = nodes
			}
			return newTaintEvictionController(own)
		}},
		{"replicaset-controller replicaset", 0, func(own *manager) controller { return newReplicaSetController(own) }},
		{"deployment-controller deployment", 0, func(own *manager) controller { return newDeploymentController(own) }},
		{"daemonset-controller daemonset", 0, func(own *manager) controller { return newDaemonSetController(own) }},
		{"statefulset-controller statefulset", 0, func(own *manager) controller { return newStatefulSetController(own) }},
		{"job-controller job", 0, func(own *manager) controller { return newJobController(own) }},
		{"cronjob-controller cronjob", 0, func(own *manager) controller { return newCronJobController(own) }},
		{"replicationcontroller-controller replicationcontroller", 0,
			func(own *manager) controller { return newReplicationController(own) }},
		{"persistentvolume-binder-controller persistentvolume-binder", 0,
			func(own *manager) controller { return newVolumeController(own) }},
		{"persistentvolume-attach-detach-controller attachdetach", 0,
			func(own *manager) controller { return newAttachDetachController(own) }},
		{"", 0, func(*manager) controller { return newCSIAttacher(m.withCSIAttacherClient()) }}, // upstream, this runs as part of each CSI driver
		{"pod-garbage-collector-controller podgc", 0, func(own *manager) controller { return newPodGC(own) }},
		{"serviceaccount-controller serviceaccount", 0, newServiceAccountController},
		// namespace deletion needs a much higher rate limit (app/core.go)
		{"namespace-controller namespace", 0, func(*manager) controller {
			return newNamespaceController(m.withRateLimitedClient("namespace-controller", limit.MultipliedBy(20, 100)))
		}},
		{"endpoints-controller endpoint", 0,
			func(own *manager) controller { return newEndpointsController(own, services) }},
		{"disruption-controller disruption", 0, func(own *manager) controller { return newDisruptionController(own) }},
		{"endpointslice-controller endpointslice", m.firstMinorEnabledIf(m.release.EndpointSlices),
			func(own *manager) controller { return newEndpointSliceController(own, services) }},
		{"endpointslice-mirroring-controller endpointslicemirroring", m.firstMinorEnabledIf(m.release.EndpointSliceMirroring),
			func(own *manager) controller { return newEndpointSliceMirroring(own, services) }},
		{"ttl-after-finished-controller ttl-after-finished", m.firstMinorEnabledIf(m.release.JobTTL),
			func(own *manager) controller { return newTTLAfterFinished(own) }},
		{"root-ca-certificate-publisher-controller root-ca-cert-publisher", m.firstMinorEnabledIf(m.release.RootCAConfigMaps),
			func(own *manager) controller { return newRootCAPublisher(own) }},
		{"ephemeral-volume-controller ephemeral-volume", m.firstMinorEnabledIf(m.release.EphemeralVolumes),
			func(own *manager) controller { return newEphemeralVolumeController(own) }},
		{"persistentvolumeclaim-protection-controller pvc-protection", 0,
			func(own *manager) controller { return newPVCProtectionController(own) }},
		{"persistentvolume-protection-controller pv-protection", 0,
			func(own *manager) controller { return newPVProtectionController(own) }},
		{"resourcequota-controller resourcequota", 0,
			func(own *manager) controller { return newResourceQuotaController(own) }},
		{"certificatesigningrequest-signing-controller csrsigning", 0,
			func(own *manager) controller { return newCertificateSigner(own) }},
		{"certificatesigningrequest-cleaner-controller csrcleaner", 0,
			func(own *manager) controller { return newCertificateCleaner(own) }},
		{"token-cleaner-controller tokencleaner", 0, func(own *manager) controller { return newTokenCleaner(own) }},
		{"garbage-collector-controller garbagecollector", 0, func(*manager) controller {
			// double the rate, because each deletion takes two requests (app/core.go)
			return newGarbageCollector(m.withRateLimitedClient("garbage-collector-controller", limit.MultipliedBy(2, 1)))
		}},
		// The following controllers share informers created by the garbage collector.
		{"horizontal-pod-autoscaler-controller horizontalpodautoscaling", 0,
			func(own *manager) controller { return newHPAController(own, services.podsByLabel) }},
		{"clusterrole-aggregation-controller clusterrole-aggregation", 0, newRoleAggregationController},
		{"persistentvolume-expander-controller persistentvolume-expander", 0, newVolumeExpander},
		{"serviceaccount-token-controller serviceaccount-token", 0, newTokensController},
		{"bootstrap-signer-controller bootstrapsigner", 0, newBootstrapSigner},
	}, unmodeledControllers)
}

// unmodeledControllers lists the controllers that ksim does not model. The API server warns about objects that depend
// on one of them; see Resource.UnmodeledWarning in sim/api and ForMissingController in sim/api/warnings.
var unmodeledControllers = []controllerDescriptor{
	{name: "certificatesigningrequest-approving-controller csrapproving"}, // simulated kubelets do not request certificates
	// simulated kubelets register with their pod CIDR already set
	{name: "node-ipam-controller nodeipam"},
	{name: "ttl-controller ttl"},
	{name: "service-lb-controller service"},
	{name: "node-route-controller route"},
	{name: "cloud-node-lifecycle-controller cloud-node-lifecycle"},
	{name: "resourceclaim-controller resource-claim-controller"},
	{name: "device-taint-eviction-controller"},
	{name: "service-cidr-controller"},
	{name: "validatingadmissionpolicy-status-controller"},
	{name: "volumeattributesclass-protection-controller"},
	{name: "legacy-serviceaccount-token-cleaner-controller legacy-service-account-token-cleaner"},
	{name: "podcertificaterequest-cleaner-controller"},
	{name: "kube-apiserver-serving-clustertrustbundle-publisher-controller"},
	{name: "storageversion-garbage-collector-controller storage-version-gc"},
	{name: "storage-version-migrator-controller"},
	{name: "selinux-warning-controller"},
	{name: "podcheckpoint-controller"},
}
