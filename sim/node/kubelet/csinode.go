package kubelet

import (
	"time"

	storagev1 "k8s.io/api/storage/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models how the initialization of the CSINode keeps a node NotReady (pkg/volume/csi/csi_plugin.go initializeCSINode,
// v1.17 and v1.21). Leaves out: the CSINode object itself.

const (
	// The backoff between attempts, which take 23 seconds in all.
	csiNodeAttempts       = 6
	csiNodeBackoffInitial = 15 * time.Millisecond
	csiNodeBackoffFactor  = 6
)

// csiNodeRequestTimeout keeps an unresponsive API server from blocking the retries. A heuristic: upstream sets no timeout.
const csiNodeRequestTimeout = 10 * time.Second

// csiNodeNotReadyMessage is the message that briefly keeps a new node NotReady: its CSINode can be created only after the Node
// exists.
const csiNodeNotReadyMessage = "CSINode is not yet initialized"

// waitForCSINode keeps a new node NotReady until the CSINode is created. Upstream retries that with its own backoff,
// which took 0.26s on a real kubelet; the spread around that value is an estimate.
func (n *nodeStatusUpdater) waitForCSINode(server *api.Release) {
	if !n.checkCSINodeSupport(server) {
		return
	}
	n.storageError = csiNodeNotReadyMessage
	takes := n.random.Between(100*time.Millisecond, 300*time.Millisecond)
	n.kubelet.scope.After(takes, "CSINode", func() { n.storageError = "" })
}

// checkCSINodeSupport reports whether an API server of the given release serves what the kubelet needs for its CSINode. If
// not, the node stays NotReady while the kubelet retries.
func (n *nodeStatusUpdater) checkCSINodeSupport(server *api.Release) bool {
	if !n.kubelet.options.Release.RequiresCSINode || servesCSINodes(server) {
		return true
	}
	if n.storageError == "" {
		n.kubelet.scope.GoInline("CSINode", n.retryCSINode)
	}
	return false
}

func servesCSINodes(server *api.Release) bool {
	return server == nil || server.KindMappingFor(storagev1.SchemeGroupVersion.WithKind("CSINode")) != nil
}

// retryCSINode retries until an API server serves CSINodes. If none does, the kubelet exits, and tries again after its restart.
func (n *nodeStatusUpdater) retryCSINode(p *sim.Proc) {
	kl := n.kubelet
	failed := "Failed to initialize CSINode"
	if kl.options.Release.ErrorSaysCSINodeInfo {
		failed += "Info"
	}
	n.storageError = failed + ": error updating CSINode annotation: timed out waiting for the condition; caused by: " +
		"the server could not find the requested resource"
	backoff := csiNodeBackoffInitial
	for range csiNodeAttempts - 1 {
		kl.process.Log(plainLogLine(n.storageError))
		p.Sleep(backoff)
		backoff *= csiNodeBackoffFactor
		// The request is arbitrary: every response carries the API server's release.
		answer, err := kl.client.Do(p, &api.Request{Verb: api.Get, Resource: api.Nodes, Name: kl.config.nodeName,
			Timeout: csiNodeRequestTimeout})
		if err == nil && servesCSINodes(answer.Release) {
			n.storageError = ""
			return
		}
	}
	kl.process.Exit(255, failed+" after retrying")
}

// plainLogLine is a log line that needs no formatting.
type plainLogLine string

func (l plainLogLine) String() string { return string(l) }
