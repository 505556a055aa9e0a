package kubectl

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// Models kubectl apply --prune (pkg/cmd/apply/prune.go, pkg/util/prune/prune.go, v0.36): objects that were applied
// earlier, match the selector and are no longer in any file are deleted.

// defaultPruneResources returns the resources that are pruned unless --prune-allowlist is given, namespaced ones first.
func defaultPruneResources() []*api.Resource {
	return []*api.Resource{api.ConfigMaps, api.Endpoints, api.PersistentVolumeClaims, api.Pods, api.ReplicationControllers,
		api.Secrets, api.Services, api.Jobs, api.CronJobs, api.Ingresses, api.DaemonSets, api.Deployments, api.ReplicaSets,
		api.StatefulSets, api.Namespaces, api.PersistentVolumes}
}

func (a *applier) prune() error {
	resources := defaultPruneResources()
	allowed := a.stringArrayFlag("prune-allowlist")
	if len(allowed) > 0 {
		resources = nil
	}
	for _, text := range allowed {
		parts := strings.Split(text, "/")
		if len(parts) != 3 {
			return fmt.Errorf("invalid GroupVersionKind format: %v, please follow <group/version/kind>", text)
		}
		group := strings.TrimPrefix(parts[0], "core")
		mapping, err := a.restMapping(schema.GroupVersionKind{Group: group, Version: parts[1], Kind: parts[2]})
		if err != nil || mapping == nil {
			return fmt.Errorf("no matches for kind %q in version %q", parts[2], strings.TrimPrefix(group+"/"+parts[1], "/"))
		}
		resources = append(resources, mapping.Resource)
	}
	namespaces := []string{}
	if a.flags.Changed("namespace") {
		namespaces = append(namespaces, a.namespace)
	}
	kept := map[string]bool{}
	for _, obj := range a.appliedObjects {
		kept[string(obj.GetUID())] = true
		if at := obj.GetNamespace(); at != "" && !slices.Contains(namespaces, at) {
			namespaces = append(namespaces, at)
		}
	}
	for _, res := range resources {
		if err := a.pruneResource(res, namespaces, kept); err != nil {
			return err
		}
	}
	return nil
}

func (a *applier) pruneResource(res *api.Resource, namespaces []string, kept map[string]bool) error {
	byLabel, _, err := a.parseSelectorFlags()
	if err != nil {
		return err
	}
	if !res.Namespaced {
		namespaces = []string{""}
	}
	for _, namespace := range namespaces {
		resp, err := a.sendRequest(&api.Request{Verb: api.List, Resource: res, Namespace: namespace, LabelSelector: byLabel})
		if err != nil {
			return fmt.Errorf("error pruning objects: %w", err)
		}
		for _, obj := range resp.Items {
			if _, applied := obj.GetAnnotations()[lastAppliedAnnotation]; !applied || kept[string(obj.GetUID())] {
				continue
			}
			if a.dryRunMode != dryRunClient {
				at := &resourceInfo{resource: res, namespace: obj.GetNamespace(), name: obj.GetName()}
				if err := a.deleter.delete(at); err != nil {
					return fmt.Errorf("error pruning objects: %w", err)
				}
			}
			if err := a.printResult(obj, "pruned", a.dryRunMode); err != nil {
				return err
			}
		}
	}
	return nil
}
