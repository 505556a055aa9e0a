package controllers

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models how controllers change a node's taints (pkg/controller/controller_utils.go AddOrUpdateTaintOnNode and
// RemoveTaintOffNode, pkg/controller/util/node SwapNodeControllerTaint, v1.36).

const (
	// Taint updates are tried 5 times, 100ms apart with a jitter of 1.0 (pkg/controller/controller_utils.go
	// UpdateTaintBackoff).
	maxTaintUpdateAttempts = 5
	taintBackoff           = 100 * time.Millisecond
)

func hasTaint(node *corev1.Node, key string, effect corev1.TaintEffect) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == key && t.Effect == effect })
}

// swapTaints adds and removes taints with the given keys and effect, in two writes as upstream does. It reports whether
// both succeeded. A taint that already exists gets a new timestamp.
func (m *manager) swapTaints(p *sim.Proc, node *corev1.Node, effect corev1.TaintEffect, add, remove []string) bool {
	stamp := m.now()
	if len(add) > 0 && !m.changeTaints(p, node.Name, func(taints []corev1.Taint) ([]corev1.Taint, bool) {
		next, changed := slices.Clone(taints), false
		for _, key := range add {
			taint := corev1.Taint{Key: key, Effect: effect, TimeAdded: &stamp}
			i := slices.IndexFunc(next, func(t corev1.Taint) bool { return t.Key == key && t.Effect == effect })
			switch {
			case i < 0:
				next, changed = append(next, taint), true
			case !stamp.Equal(next[i].TimeAdded):
				next[i], changed = taint, true
			}
		}
		return next, changed
	}) {
		return false
	}
	return m.removeTaints(p, node, effect, remove)
}

// removeTaints removes taints from a node and reports whether it succeeded. It sends no request if the cached node has
// none of them.
func (m *manager) removeTaints(p *sim.Proc, node *corev1.Node, effect corev1.TaintEffect, keys []string) bool {
	listed := func(t corev1.Taint) bool { return t.Effect == effect && slices.Contains(keys, t.Key) }
	if !slices.ContainsFunc(node.Spec.Taints, listed) {
		return true
	}
	return m.changeTaints(p, node.Name, func(taints []corev1.Taint) ([]corev1.Taint, bool) {
		next := slices.DeleteFunc(slices.Clone(taints), listed)
		return next, len(next) != len(taints)
	})
}

// changeTaints reads a node, applies change to its taints and writes it back, retrying on conflict. The first read is
// served from the API server's cache.
func (m *manager) changeTaints(p *sim.Proc, name string, change func([]corev1.Taint) ([]corev1.Taint, bool)) bool {
	cause := m.kernel.Cause()
	for try := range maxTaintUpdateAttempts {
		version := "0"
		if try > 0 {
			p.Sleep(m.scope.Rand(m.scope.Path()+"/taints").Jitter(taintBackoff, 1000))
			version = ""
		}
		m.kernel.SetCause(cause)
		node, err := api.GetAtResourceVersion[*corev1.Node](p, m.client, api.Key{Name: name}, version)
		if err != nil {
			return false
		}
		m.kernel.SetCause(cause)
		taints, changed := change(node.Spec.Taints)
		if !changed {
			return true
		}
		copied := *node // a shallow copy suffices, because only the taints change
		copied.Spec.Taints = taints
		if _, err = api.UpdateObject(p, m.client, &copied); err == nil {
			return true
		}
		if !api.IsConflict(err) {
			return false
		}
	}
	return false
}

// matchingTolerations returns the tolerations that tolerate the taints, and whether all taints are tolerated.
func matchingTolerations(taints []corev1.Taint, tolerations []corev1.Toleration) (used []*corev1.Toleration, all bool) {
	for i := range taints {
		t := api.FindToleration(tolerations, &taints[i])
		if t == nil {
			return nil, false
		}
		used = append(used, t)
	}
	return used, true
}

// nodeCondition returns the node's condition of the given type, or nil.
func nodeCondition(node *corev1.Node, kind corev1.NodeConditionType) *corev1.NodeCondition {
	for i := range node.Status.Conditions {
		if node.Status.Conditions[i].Type == kind {
			return &node.Status.Conditions[i]
		}
	}
	return nil
}

func isNodeReady(node *corev1.Node) bool {
	c := nodeCondition(node, corev1.NodeReady)
	return c != nil && c.Status == corev1.ConditionTrue
}

// nodeReference returns a Node with only a name and UID, for use in Events. node may be nil if it has been deleted.
func nodeReference(name string, node *corev1.Node) *corev1.Node {
	ref := &corev1.Node{Name: name}
	if node != nil {
		ref.UID = node.UID
	}
	return ref
}

func nodeTraceName(name string) string { return fmt.Sprintf("node/%s", name) }
