// Package framework models kube-scheduler's scheduling framework: its representation of pods and nodes, the plugin
// extension points, cluster events and their queueing hints, and running all plugins for a pod.
//
// It leaves out extenders, profiles other than default-scheduler, pod groups, and the Permit and PreBind extension
// points.
//
// Invariants: plugins see a single state of the cluster during a cycle; the order of nodes, plugins and reasons is
// deterministic; normalized scores are integers from 0 to 100; nothing in this package blocks.
//
// It is driven by calls from the scheduler.
//
// Start reading at Plugin and its extension points, then Framework.RunFilterPluginsWithNominatedPods, then NodeInfo.
package framework
