// Package plugins models kube-scheduler's default plugins, with upstream's names, messages and constants.
//
// It leaves out the limit on the volumes of a node (NodeVolumeLimits), devices (DynamicResources only
// contributes its message) and non-default plugin arguments.
//
// Invariants: a plugin's result depends only on the pod and the state of the cycle; plugins never block, and keep only
// caches between cycles; scores are computed with integers where upstream uses floating point, and are rounded as
// upstream does.
//
// It is driven by calls from the framework.
//
// Start reading at DefaultPlugins, then TaintToleration, which is the shortest complete plugin, then PodTopologySpread.
package plugins
