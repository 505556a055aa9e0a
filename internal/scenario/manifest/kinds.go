package manifest

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/api/fields"
)

// IsBuiltIn reports whether a kind should be treated as built into Kubernetes rather than as a custom resource. That includes
// unknown kinds in a built-in API group or in a group without a dot, so that typos are rejected. The exception is an alpha or beta
// version that ksim does not know, in a group with a dot.
func IsBuiltIn(gvk schema.GroupVersionKind) bool {
	if !strings.Contains(gvk.Group, ".") {
		return true
	}
	if hasMistypedGroup(gvk) { // Treat the kind as built in, so that it is rejected like an unknown API version.
		return true
	}
	if !slices.ContainsFunc(api.Resources(), func(r *api.Resource) bool { return r.GVK.Group == gvk.Group }) {
		return false
	}
	_, _, isKnown := api.ServedMinorRange(gvk)
	return isKnown || !strings.Contains(gvk.Version, "alpha") && !strings.Contains(gvk.Version, "beta")
}

// hasMistypedGroup reports whether a built-in kind has a group that merely resembles its own, such as policy.k8s.io for policy.
// Groups that end in .k8s.io are reserved for the Kubernetes project.
func hasMistypedGroup(gvk schema.GroupVersionKind) bool {
	resource := api.ResourceByKind(gvk.Kind)
	if resource == nil || resource.GVK.Group == gvk.Group || !strings.HasSuffix(gvk.Group, ".k8s.io") {
		return false
	}
	given, _, _ := strings.Cut(gvk.Group, ".")
	own, _, _ := strings.Cut(resource.GVK.Group, ".")
	return given == cmp.Or(own, "core")
}

// firstUnknownField returns the error of kubectl's strict validation, if any.
func firstUnknownField(read *api.DecodeResult) error {
	if len(read.StrictErrors) > 0 {
		return read.StrictErrors[0]
	}
	for i := range read.IneffectiveFields {
		if f := &read.IneffectiveFields[i]; f.Kind == fields.KindUnknownField {
			return errors.New(f.String())
		}
	}
	return nil
}

// ChooseRelease returns the release closest to ksim's default that serves all built-in kinds of the manifests. If that is
// not the default, needs is an object that requires it. If no release serves them all, it returns the default.
func ChooseRelease(inputs []*Input) (release *api.Release, needs *Object) {
	usual := api.ReleaseOf(api.DefaultMinor)
	oldest, newest := api.OldestMinor, api.NewestMinor
	seen := map[schema.GroupVersionKind]bool{}
	for _, in := range inputs {
		for _, o := range in.Manifests {
			if seen[o.gvk()] || isSkippedHook(o) {
				continue
			}
			seen[o.gvk()] = true
			first, last, isKnown := api.ServedMinorRange(o.gvk())
			if !isKnown {
				continue
			}
			if first > max(oldest, usual.Minor) || last != 0 && last < min(newest, usual.Minor) {
				needs = o
			}
			oldest = max(oldest, first)
			if last != 0 {
				newest = min(newest, last)
			}
		}
	}
	if oldest > newest {
		return usual, nil
	}
	return api.ReleaseOf(min(max(usual.Minor, oldest), newest)), needs
}

// The annotations that make an object a hook of Helm or Argo CD.
const (
	helmHookAnnotation = "helm.sh/hook"
	argoHookAnnotation = "argocd.argoproj.io/hook"
)

func isHook(o *Object) bool {
	return o.annotation(helmHookAnnotation) != "" || o.annotation(argoHookAnnotation) != ""
}

// isDeletedOnSuccess reports whether Helm or Argo CD deletes a hook once it has succeeded.
func isDeletedOnSuccess(o *Object) bool {
	return isHook(o) && (strings.Contains(o.annotation(helmHookAnnotation+"-delete-policy"), "hook-succeeded") ||
		strings.Contains(o.annotation(argoHookAnnotation+"-delete-policy"), "HookSucceeded"))
}

// isSkippedHook reports whether an object is a hook that neither helm install nor helm upgrade creates.
func isSkippedHook(o *Object) bool {
	events := o.annotation(helmHookAnnotation)
	return events != "" && !strings.Contains(events, "install") && !strings.Contains(events, "upgrade")
}

// kindsWithPods lists well-known custom kinds for which an operator creates pods even if their spec gives no number.
var kindsWithPods = []string{"Alertmanager", "ClickHouseInstallation", "Cluster", "Elasticsearch", "EtcdCluster", "Kafka",
	"KafkaConnect", "Kibana", "MariaDB", "OpenTelemetryCollector", "PerconaServerMongoDB", "PerconaServerMySQL", "PerconaXtraDBCluster",
	"PostgresCluster", "Prometheus", "PrometheusAgent", "RabbitmqCluster", "Redis", "RedisCluster", "RedisFailover", "Rollout",
	"ThanosRuler", "VMAgent", "VMAlert", "VMCluster", "VMSingle"}

// ambiguousKindsWithPods is like kindsWithPods for kinds, as KIND.GROUP, whose name other operators use for something without pods.
var ambiguousKindsWithPods = []string{"VirtualMachine.kubevirt.io", "VirtualMachineInstance.kubevirt.io"}

// kindsThatApplyManifests lists the custom kinds, as KIND.GROUP, for which a controller fetches and applies further manifests.
var kindsThatApplyManifests = []string{"HelmRelease.helm.toolkit.fluxcd.io", "Kustomization.kustomize.toolkit.fluxcd.io",
	"Application.argoproj.io", "ApplicationSet.argoproj.io", "HelmChart.helm.cattle.io", "Template.template.openshift.io"}

// kindsWithoutPods lists well-known custom kinds that run no pods, although their spec mentions replicas (of data) or containers (of other
// workloads).
var kindsWithoutPods = []string{"KafkaTopic", "Stream", "VerticalPodAutoscaler", "ScaledObject"}

// describesPods reports whether an operator would create pods for a custom resource. A heuristic: its kind is well known,
// or its spec has a number of replicas or a list of containers.
func describesPods(o *Object) bool {
	if slices.Contains(kindsWithoutPods, o.Kind) {
		return false
	}
	qualified := o.gvk().GroupKind().String()
	return slices.Contains(kindsWithPods, o.Kind) || slices.Contains(ambiguousKindsWithPods, qualified) ||
		slices.Contains(kindsThatApplyManifests, qualified) || hasReplicasOrContainers(o.Content()["spec"], maxPodDescriptionDepth)
}

// maxPodDescriptionDepth is how deep in a spec describesPods looks. A heuristic: it reaches spec.template.spec.containers
// and spec.kafka.replicas, but not the patterns in a policy.
const maxPodDescriptionDepth = 3

func hasReplicasOrContainers(value any, depth int) bool {
	switch value := value.(type) {
	case []any:
		return slices.ContainsFunc(value, func(item any) bool { return hasReplicasOrContainers(item, depth) })
	case map[string]any:
		for key, field := range value { // any order: one match is enough
			if isPodCount(key, field) || key == "containers" || depth > 1 && hasReplicasOrContainers(field, depth-1) {
				return true
			}
		}
	}
	return false
}

// isPodCount reports whether a field is a number of pods. "size" does not count, because it is also the length of a Certificate's key.
func isPodCount(key string, value any) bool {
	count, isNumber := value.(int64)
	return isNumber && count > 0 &&
		slices.Contains([]string{"replicas", "replicaCount", "instances", "numberOfInstances", "members", "clusterSize", "servers"}, key)
}
