package kubelet

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models the kubelet's Node status updates (pkg/kubelet/kubelet_node_status.go, v1.36): registration, reconciliation
// with an existing Node, and a status that is computed every 10 seconds, compared with the cached Node, and posted if
// it changed or 5 minutes have passed. Leaves out: volumes in use and cloud providers.

const (
	nodeStatusJitterPerMille = 40 // in thousandths: wait.JitterUntil(syncNodeStatus, ..., 0.04)
	nodeStatusUpdateRetry    = 5  // pkg/kubelet/kubelet.go
	// nodeStatusComputeTime is the time needed to compute a status. An estimate that matters only when there is no pause
	// between updates (--node-status-update-frequency=0s).
	nodeStatusComputeTime        = 10 * time.Millisecond
	registerBackoffInitialMillis = 100 // in milliseconds (registerWithAPIServer)
	registerBackoffMax           = 7 * time.Second
	fastStatusPollInterval       = 100 * time.Millisecond // the poll interval of upstream's fastStatusUpdateOnce
	nodeReadyGracePeriod         = 120 * time.Second      // pkg/kubelet/kubelet.go
)

var errTooManyRetries = errors.New("update node status exceeds retry count")

// nodeStatusUpdater registers the Node and posts its status.
type nodeStatusUpdater struct {
	kubelet             *Kubelet
	random              *sim.RandomStream
	registered          bool
	cachedNode          *corev1.Node // the Node as last seen by the watch
	mirrorPodsTriggered bool         // the watch has seen the Node and triggered the creation of mirror pods
	lastUpToDateNode    *corev1.Node // the cached Node that was last found to need no update
	lastNotReadyMessage string       // the not-ready message at the time of that check
	lastReport          sim.Time
	reportJitter        time.Duration // random offset added to the next periodic report of an unchanged status
	hasReportedStatus   bool
	updateInFlight      bool
	isPeriodicUpdate    bool // the in-flight update belongs to the periodic loop, which is rescheduled afterward
	periodicUpdateDue   bool // a periodic update became due while another update was in flight
	rebooted            bool
	cordoned            bool                   // spec.unschedulable as of the last recorded Event
	storageError        string                 // the storage error that keeps the node from being ready; "" if there is none
	pressure            nodePressure           // the pressure conditions as last reported
	ready               corev1.ConditionStatus // the status of the Ready condition as last written
	backoff             time.Duration
	addresses           [2]corev1.NodeAddress
	isAddressValid      bool // the node's InternalIP is assigned to the machine

	// Values that are fixed while the kubelet runs. They are compared with the Node's and copied into updates.
	systemInfo            corev1.NodeSystemInfo
	capacity, allocatable corev1.ResourceList
}

func (n *nodeStatusUpdater) init(kl *Kubelet) {
	n.kubelet, n.random = kl, kl.kernel.Rand("kubelet/node/"+kl.machine.Name)
	n.systemInfo = corev1.NodeSystemInfo{
		MachineID: machineID(kl.machine), BootID: kl.machine.BootID(),
		KernelVersion: hardware.KernelVersion, OSImage: osImage(kl.machine),
		ContainerRuntimeVersion: "containerd://" + containerd.Version,
		KubeletVersion:          kl.options.Release.Version(), OperatingSystem: "linux", Architecture: "amd64",
	}
	id := n.systemInfo.MachineID
	n.systemInfo.SystemUUID = id[:8] + "-" + id[8:12] + "-" + id[12:16] + "-" + id[16:20] + "-" + id[20:]
	if kl.options.Release.ReportsKubeProxyVersion {
		n.systemInfo.KubeProxyVersion = n.systemInfo.KubeletVersion
	}
	n.addresses = [2]corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: kl.hostIP()},
		{Type: corev1.NodeHostName, Address: kl.config.nodeName}}
	n.isAddressValid = kl.machine.HasAddress(kl.hostIP())
	n.capacity = kl.options.capacity(kl.config.maxPods)
	n.allocatable = kl.config.resources.allocatable(n.capacity)
	for name, quantity := range kl.options.Allocatable { // any order: the entries are copied into another map
		n.allocatable[name] = quantity
	}
}

// machineID reads /etc/machine-id (cadvisor machine/info.go). A missing or short ID is padded to the 32 characters that
// SystemUUID needs.
func machineID(m *hardware.Machine) string {
	text, _ := m.Disk().ReadFile("/etc/machine-id") // a missing file counts as empty
	return fmt.Sprintf("%-32.32s", strings.TrimSpace(string(text)))
}

// osImage returns PRETTY_NAME from the machine's os-release file (cadvisor machine/operatingsystem_unix.go).
func osImage(m *hardware.Machine) string {
	text, err := m.Disk().ReadFile("/etc/os-release")
	if err != nil {
		text, err = m.Disk().ReadFile("/usr/lib/os-release")
	}
	if err != nil {
		return "Unknown"
	}
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "PRETTY_NAME="); ok {
			return strings.Trim(name, `"`)
		}
	}
	return "Linux"
}

func (n *nodeStatusUpdater) start() {
	if n.kubelet.config.registerNode {
		n.backoff = registerBackoffInitialMillis * time.Millisecond
		n.kubelet.scope.After(n.backoff, "register node", n.register) // upstream also sleeps before the first attempt
		return
	}
	n.registered = true
	n.Run()
}

// nodeFromCache returns the Node from the kubelet's watch, or nil if there is none.
func (n *nodeStatusUpdater) nodeFromCache() *corev1.Node { return n.cachedNode }

// watch registers the informer handlers that track the Node.
func (n *nodeStatusUpdater) watch(nodes *controlplane.Informer[*corev1.Node]) {
	nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{
		OnAdd: func(node *corev1.Node) {
			n.cachedNode = node
			if !n.mirrorPodsTriggered && n.kubelet.options.Release.MirrorPodsOnRegistration {
				n.mirrorPodsTriggered = true
				due := tickAtOrAfter(n.kubelet.syncLoopStartTime, n.kubelet.kernel.Now(), fastStatusPollInterval)
				n.kubelet.scope.At(due, "static pods", func() { n.kubelet.scope.Go("static pods", n.kubelet.createMirrorPods) })
			}
		},
		OnUpdate: func(_, node *corev1.Node) { n.cachedNode = node },
		OnDelete: func(*corev1.Node, bool) { n.cachedNode = nil },
	})
}

// register creates the Node or reconciles the existing one, retrying until it succeeds (registerWithAPIServer).
func (n *nodeStatusUpdater) register() {
	node := n.initialNode()
	n.kubelet.client.Start(&api.Request{Verb: api.Create, Resource: api.Nodes, Name: node.Name, Object: node},
		func(answer *api.Response, err error) {
			switch {
			case err == nil:
				n.kubelet.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "RegisteredNode", Object: "node/" + n.kubelet.config.nodeName,
					Message: "the kubelet registered its node"})
				n.waitForCSINode(answer.Release)
				n.onRegistered()
			case api.IsAlreadyExists(err):
				n.reconcileExisting()
			default:
				n.registerLater(err)
			}
		})
}

func (n *nodeStatusUpdater) registerLater(err error) {
	n.kubelet.logError("Unable to register node with API server", err, "node", n.kubelet.config.nodeName)
	n.backoff = min(2*n.backoff, registerBackoffMax)
	n.kubelet.scope.After(n.backoff, "register node", n.register)
}

// reconcileExisting updates the default labels of an existing Node with the same name (tryRegisterWithAPIServer).
func (n *nodeStatusUpdater) reconcileExisting() {
	n.kubelet.client.Start(&api.Request{Verb: api.Get, Resource: api.Nodes, Name: n.kubelet.config.nodeName},
		func(answer *api.Response, err error) {
			if err != nil {
				n.registerLater(err)
				return
			}
			n.checkCSINodeSupport(answer.Release)
			node := answer.Object.(*corev1.Node).DeepCopy()
			if !n.updateDefaultLabels(node) {
				n.onRegistered()
				return
			}
			n.kubelet.client.Start(&api.Request{Verb: api.Update, Resource: api.Nodes, Name: node.Name, Object: node},
				func(_ *api.Response, err error) {
					if err != nil {
						n.registerLater(err)
						return
					}
					n.onRegistered()
				})
		})
}

// defaultNodeLabels are the only labels that a kubelet sets on an existing Node. The rest of --node-labels applies only when the
// kubelet creates the Node.
var defaultNodeLabels = []string{
	corev1.LabelHostname, corev1.LabelOSStable, corev1.LabelArchStable, "beta.kubernetes.io/os", "beta.kubernetes.io/arch",
	corev1.LabelTopologyRegion, corev1.LabelTopologyZone, corev1.LabelFailureDomainBetaRegion, corev1.LabelFailureDomainBetaZone,
	corev1.LabelInstanceTypeStable, corev1.LabelInstanceType, corev1.LabelWindowsBuild,
}

// updateDefaultLabels gives an existing Node the kubelet's values of the default labels, and reports whether that has changed it.
// An empty value removes the label.
func (n *nodeStatusUpdater) updateDefaultLabels(node *corev1.Node) (changed bool) {
	wanted := n.initialNode().Labels
	for _, key := range defaultNodeLabels {
		value, isWanted := wanted[key]
		have, exists := node.Labels[key]
		if !isWanted || have == value || exists && n.kubelet.options.IsCopyOfNode {
			continue
		}
		changed = true
		if value == "" {
			delete(node.Labels, key)
		} else {
			metav1.SetMetaDataLabel(&node.ObjectMeta, key, value)
		}
	}
	return changed
}

// onRegistered posts the status immediately after registration, and again as soon as the node becomes ready.
func (n *nodeStatusUpdater) onRegistered() {
	n.registered = true
	n.Run()
	n.fastStatusUpdate()
}

// fastStatusUpdate posts the status as soon as the node is ready, instead of up to 10 seconds later
// (fastStatusUpdateOnce).
func (n *nodeStatusUpdater) fastStatusUpdate() {
	if n.ready == corev1.ConditionTrue || n.kubelet.kernel.Now().Sub(n.kubelet.syncLoopStartTime) > nodeReadyGracePeriod {
		return
	}
	if node := n.nodeFromCache(); node != nil && nodeConditionStatus(node, corev1.NodeReady) == corev1.ConditionTrue {
		return
	}
	if n.notReadyMessage() == "" && !n.updateInFlight {
		n.update()
	}
	n.kubelet.scope.After(fastStatusPollInterval, "fast node status", n.fastStatusUpdate)
}

// Run performs the periodic status update (syncNodeStatus). It runs 10 seconds after the previous one finished.
func (n *nodeStatusUpdater) Run() {
	if n.updateInFlight {
		n.periodicUpdateDue = true
		return
	}
	n.isPeriodicUpdate = true
	n.update()
}

// finishUpdate completes a status update and schedules the next periodic one.
func (n *nodeStatusUpdater) finishUpdate() {
	n.updateInFlight = false
	if n.isPeriodicUpdate {
		n.isPeriodicUpdate = false
		pause := max(n.kubelet.config.statusUpdateFrequency, nodeStatusComputeTime)
		n.kubelet.scope.ScheduleRunnerAfter(n.random.Jitter(pause, nodeStatusJitterPerMille), "node status", n)
	}
	if n.periodicUpdateDue {
		n.periodicUpdateDue = false
		n.Run()
	}
}

// update brings the Node's status up to date. A hanging runtime blocks it (nodestatus.VersionInfo).
func (n *nodeStatusUpdater) update() {
	n.updateInFlight = true
	n.refreshAddress()
	if condition := n.kubelet.runtimeHealth.networkCondition(); condition != "" {
		n.kubelet.logError("Container runtime network not ready", nil, "networkReady", condition)
	}
	if up, _ := n.kubelet.runtime.Up(); up {
		n.setRuntimeVersion(containerd.Version)
		n.updateFromCachedNode()
		return
	}
	n.kubelet.scope.Go("node status", func(p *sim.Proc) {
		if n.kubelet.runtime.Version(p) != nil {
			n.setRuntimeVersion("Unknown")
		}
		n.updateFromCachedNode()
	})
}

func (n *nodeStatusUpdater) setRuntimeVersion(version string) {
	if text := "containerd://" + version; n.systemInfo.ContainerRuntimeVersion != text {
		n.systemInfo.ContainerRuntimeVersion, n.lastUpToDateNode = text, nil
	}
}

// updateFromCachedNode tries the update against the cached Node. Later attempts read the Node from the API server.
func (n *nodeStatusUpdater) updateFromCachedNode() {
	if node := n.nodeFromCache(); node != nil {
		n.tryUpdate(node, 0)
		return
	}
	n.retry(1)
}

func (n *nodeStatusUpdater) onAttemptFailed(try int, err error) {
	n.kubelet.logError("Error updating node status, will retry", err)
	n.kubelet.heartbeatFailed(try)
	n.retry(try + 1)
}

func (n *nodeStatusUpdater) retry(try int) {
	if try >= nodeStatusUpdateRetry {
		n.kubelet.logError("Unable to update node status", errTooManyRetries)
		n.finishUpdate()
		return
	}
	n.kubelet.heartbeatClient.Start(&api.Request{Verb: api.Get, Resource: api.Nodes, Name: n.kubelet.config.nodeName,
		Timeout: n.kubelet.heartbeatTimeout()},
		func(answer *api.Response, err error) {
			if err != nil {
				n.onAttemptFailed(try, fmt.Errorf("error getting node %q: %w", n.kubelet.config.nodeName, err))
				return
			}
			n.tryUpdate(answer.Object.(*corev1.Node), try)
		})
}

func (n *nodeStatusUpdater) tryUpdate(current *corev1.Node, try int) {
	if pressure := n.kubelet.evictionManager.pressure(); pressure != n.pressure {
		n.pressure, n.lastUpToDateNode = pressure, nil
		n.kubelet.kernel.SetCause(n.kubelet.evictionManager.thresholdChangeEvent)
	}
	due := !n.hasReportedStatus || n.kubelet.kernel.Now().Sub(n.lastReport) >= n.kubelet.config.statusReportFrequency+n.reportJitter
	problem := n.notReadyMessage()
	if current == n.lastUpToDateNode && problem == n.lastNotReadyMessage && !due {
		n.finishUpdate()
		return
	}
	status, changed := n.computeStatus(current, problem)
	labels, relabeled := n.withPlatformLabels(current.Labels)
	changed = changed || relabeled
	if !changed && !due {
		n.lastUpToDateNode, n.lastNotReadyMessage = current, problem
		n.finishUpdate()
		return
	}
	node := *current
	node.Labels = labels
	node.Status = *status
	n.kubelet.heartbeatClient.Start(&api.Request{Verb: api.Update, Resource: api.Nodes, Subresource: "status", Name: node.Name,
		Object: &node, Timeout: n.kubelet.heartbeatTimeout()}, func(answer *api.Response, err error) {
		n.onWriteResponse(&nodeStatusWrite{current, status, try, changed}, answer, err)
	})
}

// withPlatformLabels returns a Node's labels with the OS and architecture labels restored, and reports whether they changed (updateNode in
// kubelet_node_status.go). It does not modify labels. Values from --node-labels override the machine's real platform.
func (n *nodeStatusUpdater) withPlatformLabels(labels map[string]string) (result map[string]string, changed bool) {
	options, own := &n.kubelet.options, n.kubelet.config.labels
	os := cmp.Or(own[corev1.LabelOSStable], n.systemInfo.OperatingSystem)
	arch := cmp.Or(own[corev1.LabelArchStable], n.systemInfo.Architecture)
	if !options.Release.RestoresPlatformLabels || options.IsCopyOfNode ||
		labels[corev1.LabelOSStable] == os && labels[corev1.LabelArchStable] == arch {
		return labels, false
	}
	result = map[string]string{}
	maps.Copy(result, labels)
	result[corev1.LabelOSStable] = os
	result[corev1.LabelArchStable] = arch
	return result, true
}

// nodeStatusWrite is an attempted status update, with the version of the Node that it was computed from.
type nodeStatusWrite struct {
	originalNode *corev1.Node
	status       *corev1.NodeStatus
	attempt      int
	changed      bool
}

// onWriteResponse handles the response to a status write. The real kubelet sends a patch, so a conflict is handled by
// reading the Node again and applying the same difference to it.
func (n *nodeStatusUpdater) onWriteResponse(w *nodeStatusWrite, answer *api.Response, err error) {
	switch {
	case err == nil:
		n.onPosted(answer.Object.(*corev1.Node), w.changed)
	case api.IsConflict(err):
		n.kubelet.heartbeatClient.Start(&api.Request{Verb: api.Get, Resource: api.Nodes, Name: n.kubelet.config.nodeName,
			Timeout: n.kubelet.heartbeatTimeout()}, func(answer *api.Response, err error) {
			if err != nil {
				n.onAttemptFailed(w.attempt, err)
				return
			}
			node := *answer.Object.(*corev1.Node)
			node.Status = *applyStatusPatch(&node.Status, &w.originalNode.Status, w.status)
			n.kubelet.heartbeatClient.Start(&api.Request{Verb: api.Update, Resource: api.Nodes, Subresource: "status", Name: node.Name,
				Object: &node, Timeout: n.kubelet.heartbeatTimeout()},
				func(answer *api.Response, err error) { n.onWriteResponse(w, answer, err) })
		})
	default:
		n.onAttemptFailed(w.attempt, fmt.Errorf("failed to patch status for node %q: %w", n.kubelet.config.nodeName, err))
	}
}

// applyStatusPatch applies the difference between was and want to now. A condition that the kubelet did not change only
// gets a new heartbeat time, and keeps any changes made by other writers.
func applyStatusPatch(now, was, want *corev1.NodeStatus) *corev1.NodeStatus {
	status := new(corev1.NodeStatus)
	*status = *want
	status.Conditions = slices.Clone(want.Conditions)
	for i := range status.Conditions {
		c := &status.Conditions[i]
		old, have := nodeCondition(was, c.Type), nodeCondition(now, c.Type)
		if old == nil || have == nil || old.Status != c.Status || old.Reason != c.Reason || old.Message != c.Message {
			continue
		}
		heartbeat := c.LastHeartbeatTime
		*c = *have
		c.LastHeartbeatTime = heartbeat
	}
	return status
}

func (n *nodeStatusUpdater) onPosted(node *corev1.Node, changed bool) {
	first := !n.hasReportedStatus
	n.hasReportedStatus = true
	n.lastReport = n.kubelet.kernel.Now()
	n.kubelet.refreshSkippedVolumes()
	n.reportJitter = 0
	if changed || first {
		// Jitter of -50% to +50% of the report frequency (calculateDelay, pkg/kubelet/kubelet.go).
		n.reportJitter = n.random.Between(-n.kubelet.config.statusReportFrequency/2, n.kubelet.config.statusReportFrequency/2)
	}
	ready := nodeConditionStatus(node, corev1.NodeReady)
	if ready == corev1.ConditionTrue && n.ready != ready {
		n.kubelet.scope.Emit(sim.Event{Level: sim.LevelDetail, Reason: "KubeletReady", Object: "node/" + node.Name,
			Message: "kubelet is posting ready status"})
	}
	n.ready = ready
	n.finishUpdate()
}

// initialNode returns the Node object that the kubelet registers, like the upstream function of the same name.
func (n *nodeStatusUpdater) initialNode() *corev1.Node {
	name := n.kubelet.config.nodeName
	labels := map[string]string{
		corev1.LabelHostname: name, corev1.LabelOSStable: "linux", corev1.LabelArchStable: "amd64",
		"beta.kubernetes.io/os": "linux", "beta.kubernetes.io/arch": "amd64",
	}
	if zone := n.kubelet.machine.Zone; zone != "" {
		labels[corev1.LabelTopologyZone] = zone
	}
	for key, value := range n.kubelet.config.labels { // any order: the entries are copied into another map
		labels[key] = value
	}
	node := &corev1.Node{Name: name, Labels: labels,
		Annotations: map[string]string{"volumes.kubernetes.io/controller-managed-attach-detach": "true",
			// In a real cluster, the TTL controller adds this annotation, and raises its value in clusters of more than 100 nodes
			// (pkg/controller/ttl). Nothing in ksim reads it.
			corev1.ObjectTTLAnnotationKey: "0"},
		// Here the pod CIDR comes from the machine. In a real cluster that allocates node CIDRs, a controller writes it.
		Spec: corev1.NodeSpec{PodCIDR: n.kubelet.runtime.PodCIDR(), Taints: append([]corev1.Taint(nil), n.kubelet.config.taints...)}}
	if n.kubelet.options.Release.NodePodCIDRs {
		node.Spec.PodCIDRs = []string{node.Spec.PodCIDR}
	}
	// The first status is computed before the kubelet has created its CSINode.
	status, _ := n.computeStatus(node, csiNodeNotReadyMessage)
	node.Status = *status
	return node
}
