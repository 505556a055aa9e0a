package plugins

import fwk "ksim/sim/controlplane/scheduler/framework"

// The names of the plugins (pkg/scheduler/framework/plugins/names/names.go).
const (
	schedulingGatesPluginName    = "SchedulingGates"
	nodeUnschedulablePluginName  = "NodeUnschedulable"
	nodeNamePluginName           = "NodeName"
	taintTolerationPluginName    = "TaintToleration"
	nodeAffinityPluginName       = "NodeAffinity"
	nodePortsPluginName          = "NodePorts"
	resourcesFitPluginName       = "NodeResourcesFit"
	volumeRestrictionsPluginName = "VolumeRestrictions"
	volumeBindingPluginName      = "VolumeBinding"
	volumeZonePluginName         = "VolumeZone"
	topologySpreadPluginName     = "PodTopologySpread"
	selectorSpreadPluginName     = "SelectorSpread"
	nodeConditionsPluginName     = "CheckNodeCondition" // CheckNodeCondition and GeneralPredicates are predicates, the predecessors of plugins.
	generalPredicatesPluginName  = "GeneralPredicates"
	podAffinityPluginName        = "InterPodAffinity"
	dynamicResourcesPluginName   = "DynamicResources"
	preemptionPluginName         = "DefaultPreemption"
	balancedAllocationPluginName = "NodeResourcesBalancedAllocation"
	imageLocalityPluginName      = "ImageLocality"
)

// DefaultPlugins returns a release's default plugins with their score weights. Filters are in execution order, which
// determines the reason reported for a node that several would reject (pkg/scheduler/apis/config/v1/default_plugins.go,
// v1.36; algorithmprovider/registry.go before v1.23; predicatesOrdering in algorithm/predicates/predicates.go before
// v1.17). It omits NodePreferAvoidPods, whose annotation names controllers by UID, and VolumeRestrictions in the oldest releases,
// which have no ReadWriteOncePod.
func DefaultPlugins(fw *fwk.Framework, f *fwk.Features) []fwk.WeightedPlugin {
	w := f.Weights
	fit, affinity := newFit(f), newNodeAffinity(f)
	name := fwk.WeightedPlugin{Plugin: NodeName{}}
	ports := fwk.WeightedPlugin{Plugin: NodePorts{}}
	labels := fwk.WeightedPlugin{Plugin: affinity, Weight: w.NodeAffinity}
	resources := fwk.WeightedPlugin{Plugin: fit, Weight: w.NodeResourcesFit}
	taints := fwk.WeightedPlugin{Plugin: newTaintToleration(f), Weight: w.TaintToleration}
	volumes := fwk.WeightedPlugin{Plugin: newVolumeBinding(fw.Listers, f)}
	exclusive := fwk.WeightedPlugin{Plugin: newVolumeRestrictions(fw, f)}
	zones := fwk.WeightedPlugin{Plugin: VolumeZone{fw.Listers, f}}
	spread := fwk.WeightedPlugin{Plugin: newPodTopologySpread(fw, f), Weight: w.PodTopologySpread}
	near := fwk.WeightedPlugin{Plugin: newInterPodAffinity(fw, f), Weight: w.InterPodAffinity}

	plugins := []fwk.WeightedPlugin{{Plugin: SchedulingGates{}}}
	if f.NodeConditions {
		plugins = append(plugins, fwk.WeightedPlugin{Plugin: NodeConditions{}})
	} else {
		plugins = append(plugins, fwk.WeightedPlugin{Plugin: NodeUnschedulable{}})
	}
	switch {
	case f.GeneralPredicates:
		name.SkipFilterRegistration = true
		ports.SkipFilterRegistration = true
		labels.SkipFilterRegistration = true
		resources.SkipFilterRegistration = true
		general := fwk.WeightedPlugin{Plugin: &GeneralPredicates{fit, affinity}}
		plugins = append(plugins, general, resources, name, ports, labels, taints, volumes, zones, near)
	case w.PodTopologySpread == 0:
		plugins = append(plugins, resources, name, ports, labels, taints, volumes, zones, near)
	case f.SpreadFilterRunsLast:
		plugins = append(plugins, resources, name, ports, labels, taints, volumes, zones, near, spread)
	case f.ResourceFilterRunsFirst:
		plugins = append(plugins, resources, name, ports, labels, taints, volumes, zones, spread, near)
	default:
		plugins = append(plugins, name, taints, labels, ports, resources, exclusive, volumes, zones, spread, near)
	}
	if f.DynamicResources {
		plugins = append(plugins, fwk.WeightedPlugin{Plugin: DynamicResources{}})
	}
	plugins = append(plugins,
		fwk.WeightedPlugin{Plugin: NewDefaultPreemption(fw, f)},
		fwk.WeightedPlugin{Plugin: &BalancedAllocation{f}, Weight: w.NodeResourcesBalancedAllocation},
		fwk.WeightedPlugin{Plugin: ImageLocality{fw, f}, Weight: w.ImageLocality})
	if w.SelectorSpread > 0 {
		plugins = append(plugins, fwk.WeightedPlugin{Plugin: newSelectorSpread(fw, f), Weight: w.SelectorSpread})
	}
	return plugins
}

// AdmissionCheck reports whether a pod passes the node-local checks: resources, node affinity, node name and ports. In
// releases without queueing hints, a node event requeues only pods that pass it and tolerate the node's taints
// (pkg/scheduler/eventhandlers.go AdmissionCheck and preCheckForNode, v1.31).
func AdmissionCheck(pod *fwk.PodInfo, node *fwk.NodeInfo) bool {
	if missing, scalars := insufficientResources(pod, node); missing != 0 || scalars != nil {
		return false
	}
	return pod.RequiredNodeAffinity.Match(node.Node()) && !fwk.PortsConflict(pod.HostPorts, node.UsedPorts) &&
		(pod.Pod.Spec.NodeName == "" || pod.Pod.Spec.NodeName == node.Name())
}
