package controllers

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's attach-detach controller (pkg/controller/volume/attachdetach, v1.36): a
// ReadWriteOnce volume is attached to one node at a time, and is detached when no pod on that node uses it and the node has unmounted it.
// From an unhealthy node, it is also detached after six minutes or, since v1.26, once the node has the out-of-service taint. A Ready node
// counts as having unmounted a volume when its kubelet has stopped the pod or, after a forced deletion, at its next heartbeat. A NotReady
// node, as in a graceful shutdown, must both stop the pod and then send a heartbeat. A CSIDriver's attachRequired decides whether its
// volumes are attached; without one, drivers that are known as file storage skip the attachment. Leaves out: a CSIDriver for ksim's own
// driver, per-node volume limits, volumes without a claim, status.volumesInUse (so a new controller manager does not know of earlier
// forced deletions and unmounts), the time a healthy node takes to unmount, forced detaches from Ready nodes up to v1.23, and holding back
// a retry when a pod or claim changes during the backoff.

// maxWaitForUnmount is how long the controller waits before force-detaching a volume from an unhealthy node
// (attach_detach_controller.go DefaultTimerConfig ReconcilerMaxWaitForUnmountDuration).
const maxWaitForUnmount = 6 * time.Minute

// attachDetachController attaches volumes to the nodes whose pods need them and detaches them afterward.
type attachDetachController struct {
	*manager
	claims              *controlplane.Informer[*corev1.PersistentVolumeClaim]
	volumes             *controlplane.Informer[*corev1.PersistentVolume]
	attachments         *controlplane.Informer[*storagev1.VolumeAttachment]
	drivers             *controlplane.Informer[*storagev1.CSIDriver] // nil until waitForCSIDrivers starts it
	attachmentsByVolume *controlplane.Index[*storagev1.VolumeAttachment]
	queue               *controlplane.WorkQueue[string] // names of PersistentVolumes to sync
	events              *controlplane.EventRecorder
	podsByClaim         podNamesByClaim
	detachRequestedAt   map[string]sim.Time // time at which each attachment became unneeded, by attachment name
	// the DetachWaits trace event of each attachment whose detach is delayed
	delayedDetachEventIDs map[string]sim.EventID
	// by pod UID: pods that got a Multi-Attach error, and the trace event of the delayed detach
	multiAttachCauseByPod map[string]sim.EventID
	// nodes that have sent no heartbeat since a running pod with a claim was force-deleted from them
	nodesAwaitingHeartbeat map[string]bool
	// the volumes whose pods the kubelet of a NotReady node has stopped, by node name and then volume name
	unmounts map[string]map[string]unmountState
}

// unmountState says whether a kubelet has reported that it has unmounted a volume.
type unmountState int

const (
	unmountUnreported unmountState = iota
	unmountReported
)

func newAttachDetachController(m *manager) *attachDetachController {
	limits := controlplane.RetryRateLimits{BaseDelay: api.VolumeRetryInitialDelay, MaxDelay: api.VolumeRetryMaxDelay}
	c := &attachDetachController{manager: m, claims: informerFor[*corev1.PersistentVolumeClaim](m, api.PersistentVolumeClaims),
		volumes:     informerFor[*corev1.PersistentVolume](m, api.PersistentVolumes),
		attachments: informerFor[*storagev1.VolumeAttachment](m, api.VolumeAttachments),
		queue:       controlplane.NewWorkQueue[string](m.scope, limits),
		events:      m.recorder("attachdetach-controller"), detachRequestedAt: map[string]sim.Time{},
		multiAttachCauseByPod: map[string]sim.EventID{}, delayedDetachEventIDs: map[string]sim.EventID{},
		nodesAwaitingHeartbeat: map[string]bool{}, podsByClaim: podNamesByClaim{}, unmounts: map[string]map[string]unmountState{}}
	m.pods.AddDeltaCallback(c.podsByClaim.update)
	c.attachmentsByVolume = c.attachments.AddIndex(func(a *storagev1.VolumeAttachment) string {
		if a.Spec.Source.PersistentVolumeName == nil {
			return ""
		}
		return *a.Spec.Source.PersistentVolumeName
	})
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{OnAdd: c.podChanged,
		OnUpdate: func(old, pod *corev1.Pod) {
			c.recordUnmounts(old, pod)
			c.podChanged(pod)
		},
		OnDelete: func(pod *corev1.Pod, _ bool) {
			delete(c.multiAttachCauseByPod, string(pod.UID))
			// The pod was deleted before its kubelet stopped it, so its volumes may still be mounted.
			if _, exists := c.nodes.GetByName("", pod.Spec.NodeName); exists && c.usesClaim(pod, "") {
				c.nodesAwaitingHeartbeat[pod.Spec.NodeName] = true
			}
			c.podChanged(pod)
		}})
	c.claims.AddHandler(controlplane.InformerHandler[*corev1.PersistentVolumeClaim]{
		OnAdd:    c.claimChanged, // the claim's pods may already be in the cache
		OnUpdate: func(_, claim *corev1.PersistentVolumeClaim) { c.claimChanged(claim) }})
	c.attachments.AddHandler(controlplane.InformerHandler[*storagev1.VolumeAttachment]{
		OnAdd: func(a *storagev1.VolumeAttachment) { c.attachmentChanged(a) },
		OnUpdate: func(old, a *storagev1.VolumeAttachment) {
			if !old.Status.Attached && a.Status.Attached {
				c.recordAttached(a)
			}
		},
		OnDelete: func(a *storagev1.VolumeAttachment, _ bool) {
			c.forgetDetachRequest(a)
			delete(c.delayedDetachEventIDs, a.Name)
			c.attachmentChanged(a)
		}})
	m.nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{OnUpdate: c.nodeChanged,
		OnDelete: func(node *corev1.Node, _ bool) { c.stopAwaitingHeartbeat(node.Name) }})
	m.leases.AddHandler(controlplane.InformerHandler[*coordinationv1.Lease]{OnUpdate: func(old, lease *coordinationv1.Lease) {
		if lease.Namespace == corev1.NamespaceNodeLease && !old.Spec.RenewTime.Equal(lease.Spec.RenewTime) {
			c.heartbeatReceived(lease.Name)
		}
	}})
	return c
}

func (c *attachDetachController) run() {
	c.whenSynced("persistentvolume-attach-detach", func(*sim.Proc) {
		c.queue.RunRetrying("persistentvolume-attach-detach", 10, 0, c.sync)
	}, c.pods, c.nodes, c.claims, c.volumes, c.attachments)
}

func (c *attachDetachController) nodeChanged(old, node *corev1.Node) {
	if c.nodesAwaitingHeartbeat[node.Name] || len(c.unmounts[node.Name]) > 0 {
		before, after := nodeCondition(old, corev1.NodeReady), nodeCondition(node, corev1.NodeReady)
		if after != nil && (before == nil || !before.LastHeartbeatTime.Equal(&after.LastHeartbeatTime)) {
			c.heartbeatReceived(node.Name)
		}
	}
	if len(c.detachRequestedAt) > 0 && (isNodeReady(old) != isNodeReady(node) || hasOutOfServiceTaint(old) != hasOutOfServiceTaint(node)) {
		c.enqueueVolumesOf(node.Name)
	}
}

// recordUnmounts notes the volumes of a pod that the kubelet of a NotReady node has just stopped.
func (c *attachDetachController) recordUnmounts(old, pod *corev1.Pod) {
	// The pod garbage collector also marks pods as Failed, but it leaves their containers shown as running.
	if !api.UsesClaim(pod, "") || c.usesClaim(pod, "") || c.hasRunningContainers(pod) {
		return
	}
	// Deleting a pod that is still starting also ends its use of a claim, but says nothing about the kubelet.
	hasJustEnded := isPodTerminal(pod) && !isPodTerminal(old)
	if !hasJustEnded && !c.hasRunningContainers(old) {
		return
	}
	node, exists := c.nodes.GetByName("", pod.Spec.NodeName)
	if !exists || isNodeReady(node) {
		return
	}
	if c.unmounts[node.Name] == nil {
		c.unmounts[node.Name] = map[string]unmountState{}
	}
	for _, volume := range c.volumesOf(pod) {
		c.unmounts[node.Name][volume] = unmountUnreported
	}
}

// heartbeatReceived treats a node's heartbeat as the status update in which a real kubelet reports its volumesInUse.
func (c *attachDetachController) heartbeatReceived(node string) {
	c.stopAwaitingHeartbeat(node)
	unmounts := c.unmounts[node]
	if len(unmounts) == 0 {
		return
	}
	for _, volume := range slices.Sorted(maps.Keys(unmounts)) {
		if unmounts[volume] == unmountUnreported {
			unmounts[volume] = unmountReported
			c.queue.Add(volume)
		}
	}
}

// stopAwaitingHeartbeat requeues the volumes of a node whose detaches were waiting for a heartbeat. It is called when the node has sent
// one or was deleted.
func (c *attachDetachController) stopAwaitingHeartbeat(node string) {
	if c.nodesAwaitingHeartbeat[node] {
		delete(c.nodesAwaitingHeartbeat, node)
		c.enqueueVolumesOf(node)
	}
}

func (c *attachDetachController) enqueueVolumesOf(node string) {
	for i := range c.attachments.Len() {
		if a := c.attachments.At(i); a.Spec.NodeName == node {
			c.attachmentChanged(a)
		}
	}
}

// podChanged queues the volumes of a scheduled pod.
func (c *attachDetachController) podChanged(pod *corev1.Pod) {
	if pod.Spec.NodeName == "" {
		return
	}
	for _, volume := range c.volumesOf(pod) {
		c.queue.Add(volume)
	}
}

// volumesOf returns the names of the PersistentVolumes that are bound to a pod's claims.
func (c *attachDetachController) volumesOf(pod *corev1.Pod) []string {
	var volumes []string
	for i := range pod.Spec.Volumes {
		if name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i]); name != "" {
			if claim, ok := c.claims.GetByName(pod.Namespace, name); ok && claim.Spec.VolumeName != "" {
				volumes = append(volumes, claim.Spec.VolumeName)
			}
		}
	}
	return volumes
}

func (c *attachDetachController) claimChanged(claim *corev1.PersistentVolumeClaim) {
	if claim.Spec.VolumeName != "" {
		c.queue.Add(claim.Spec.VolumeName)
	}
}

func (c *attachDetachController) attachmentChanged(a *storagev1.VolumeAttachment) {
	if a.Spec.Source.PersistentVolumeName != nil {
		c.queue.Add(*a.Spec.Source.PersistentVolumeName)
	}
}

// usesClaim reports whether pod needs the claim's volume on its node, which it does until it has terminated
// (pkg/volume/util IsPodTerminated).
func (c *attachDetachController) usesClaim(pod *corev1.Pod, claim string) bool {
	return pod.Spec.NodeName != "" && !isPodTerminal(pod) && (pod.DeletionTimestamp == nil || c.hasRunningContainers(pod)) &&
		api.UsesClaim(pod, claim)
}

// hasRunningContainers reports whether a pod's status shows a running container of a type that this release waits for.
func (c *attachDetachController) hasRunningContainers(pod *corev1.Pod) bool {
	isRunning := func(s corev1.ContainerStatus) bool { return s.State.Running != nil }
	running := slices.ContainsFunc(pod.Status.ContainerStatuses, isRunning)
	if c.release.VolumesWaitForAllContainers {
		running = running || slices.ContainsFunc(pod.Status.InitContainerStatuses, isRunning) ||
			slices.ContainsFunc(pod.Status.EphemeralContainerStatuses, isRunning)
	}
	return running
}

// waitForCSIDrivers waits until the CSIDriver informer has synced, if v could have a CSIDriver. Most clusters have no such volume, so the
// informer is started on first use.
func (c *attachDetachController) waitForCSIDrivers(p *sim.Proc, v *corev1.PersistentVolume) {
	if v == nil || api.CSIDriverName(v) == "" || !c.release.Serves(api.CSIDrivers) {
		return
	}
	if c.drivers == nil {
		c.drivers = controlplane.NewInformer[*storagev1.CSIDriver](c.sharedInformers.client,
			controlplane.InformerConfig{Resource: api.CSIDrivers})
		c.drivers.AddHandler(controlplane.InformerHandler[*storagev1.CSIDriver]{OnAdd: c.driverChanged,
			OnUpdate: func(_, driver *storagev1.CSIDriver) { c.driverChanged(driver) },
			OnDelete: func(driver *storagev1.CSIDriver, _ bool) { c.driverChanged(driver) }})
		c.drivers.Start()
	}
	controlplane.WaitForSync(p, c.drivers)
}

// driverChanged queues the volumes of a CSI driver.
func (c *attachDetachController) driverChanged(driver *storagev1.CSIDriver) {
	for i := range c.volumes.Len() {
		if v := c.volumes.At(i); api.CSIDriverName(v) == driver.Name {
			c.queue.Add(v.Name)
		}
	}
}

// needsAttach reports whether v must be attached to a node. It uses v's CSIDriver if the informer has it.
func (c *attachDetachController) needsAttach(v *corev1.PersistentVolume) bool {
	var driver *storagev1.CSIDriver
	if c.drivers != nil {
		driver, _ = c.drivers.GetByName("", api.CSIDriverName(v))
	}
	return api.VolumeNeedsAttach(v, driver)
}

// podsUsingVolume returns the pods that need volume v attached, sorted by name.
func (c *attachDetachController) podsUsingVolume(v *corev1.PersistentVolume) []*corev1.Pod {
	if v == nil || v.Spec.ClaimRef == nil || !c.needsAttach(v) {
		return nil
	}
	claim := api.Key{Namespace: v.Spec.ClaimRef.Namespace, Name: v.Spec.ClaimRef.Name}
	var users []*corev1.Pod
	for _, name := range slices.Compact(slices.Sorted(slices.Values(c.podsByClaim[claim]))) {
		if pod, ok := c.pods.GetByName(claim.Namespace, name); ok && c.usesClaim(pod, claim.Name) {
			users = append(users, pod)
		}
	}
	return users
}

func (c *attachDetachController) sync(p *sim.Proc, name string) error {
	v, _ := c.volumes.GetByName("", name)
	cause := c.kernel.Cause()
	c.waitForCSIDrivers(p, v)
	p.SetCause(cause)
	users := c.podsUsingVolume(v)
	var attachedNodes []string // nodes that the volume is attached to
	detaching := false         // whether the volume is being detached from one of those nodes
	for _, a := range c.attachmentsByVolume.Get(name) {
		if a.DeletionTimestamp != nil {
			detaching, attachedNodes = true, append(attachedNodes, a.Spec.NodeName)
			continue
		}
		if slices.ContainsFunc(users, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == a.Spec.NodeName }) {
			c.forgetDetachRequest(a)
			attachedNodes = append(attachedNodes, a.Spec.NodeName)
			continue
		}
		if !c.mayDetach(name, a) {
			attachedNodes = append(attachedNodes, a.Spec.NodeName)
			continue
		}
		if c.delayedDetachEventIDs[a.Name] != 0 { // attribute the following writes to the delayed detach
			cause = c.kernel.Cause()
		}
		p.SetCause(cause)
		if err := api.DeleteObject[*storagev1.VolumeAttachment](p, c.client, api.KeyOf(a),
			api.DeleteOptions{}); err != nil && !api.IsNotFound(err) {
			return err
		}
		detaching, attachedNodes = true, append(attachedNodes, a.Spec.NodeName)
	}
	for _, pod := range users {
		if slices.Contains(attachedNodes, pod.Spec.NodeName) {
			continue
		}
		if len(attachedNodes) > 0 && !isMultiAttachAllowed(v) && !c.kernel.Broken("exclusive attachment") {
			if !detaching { // no error is reported while an operation is pending (reconciler.go attachVolumes)
				c.reportMultiAttachError(p, pod, v, users)
			}
			continue
		}
		p.SetCause(cause)
		if err := c.attach(p, pod, v); err != nil {
			p.SetCause(cause)
			c.recordAttachFailed(v, pod.Spec.NodeName, err)
			return err
		}
		attachedNodes = append(attachedNodes, pod.Spec.NodeName)
	}
	return nil
}

// forgetDetachRequest cancels the pending detach of an attachment that is gone or is needed again.
func (c *attachDetachController) forgetDetachRequest(a *storagev1.VolumeAttachment) {
	if _, requested := c.detachRequestedAt[a.Name]; requested && a.Spec.Source.PersistentVolumeName != nil {
		c.reportTimerStopped(ForceDetachSetting, api.PersistentVolumes, api.Key{Name: *a.Spec.Source.PersistentVolumeName})
	}
	delete(c.detachRequestedAt, a.Name)
	delete(c.unmounts[a.Spec.NodeName], ptr.Deref(a.Spec.Source.PersistentVolumeName, ""))
}

// isMultiAttachAllowed reports whether v can be attached to several nodes at once (pkg/volume/util
// IsMultiAttachAllowed).
func isMultiAttachAllowed(v *corev1.PersistentVolume) bool {
	return len(v.Spec.AccessModes) == 0 || slices.ContainsFunc(v.Spec.AccessModes,
		func(m corev1.PersistentVolumeAccessMode) bool {
			return m == corev1.ReadWriteMany || m == corev1.ReadOnlyMany
		})
}

// mayDetach reports whether an unneeded attachment can be detached now. If not, the volume is queued again when the
// wait expires, or when its node sends a heartbeat, changes readiness or gets the out-of-service taint.
func (c *attachDetachController) mayDetach(volume string, a *storagev1.VolumeAttachment) bool {
	since, known := c.detachRequestedAt[a.Name]
	if !known {
		since = c.kernel.Now()
		c.detachRequestedAt[a.Name] = since
	}
	node, exists := c.nodes.GetByName("", a.Spec.NodeName)
	if exists && c.release.OutOfServiceTaint && hasOutOfServiceTaint(node) || c.kernel.Broken("wait for unmount") {
		return true
	}
	if exists && isNodeReady(node) {
		return !c.nodesAwaitingHeartbeat[node.Name]
	}
	state, isUnmounted := c.unmounts[a.Spec.NodeName][volume]
	if state == unmountReported {
		return true
	}
	// The trace announces the six-minute wait only once the report of the unmount is overdue.
	const reportTimeout = 15 * time.Second // A heuristic: a little more than the default interval between heartbeats.
	if wait := reportTimeout - c.kernel.Now().Sub(since); isUnmounted && wait > 0 {
		c.queue.AddAfter(volume, wait)
		return false
	}
	left := maxWaitForUnmount - c.kernel.Now().Sub(since)
	event := sim.Event{Level: sim.LevelSignificant, Object: "persistentvolume/" + volume, Related: nodeTraceName(a.Spec.NodeName),
		Wait: maxWaitForUnmount, Setting: ForceDetachSetting}
	if left >= 0 {
		event.Reason = "DetachWaits"
		if c.delayedDetachEventIDs[a.Name] == 0 {
			c.delayedDetachEventIDs[a.Name] = c.scope.Emit(event)
		}
		c.reportTimer(ForceDetachSetting, api.PersistentVolumes, api.Key{Name: volume}, since, maxWaitForUnmount)
		c.queue.AddAfter(volume, left+1)
		return false
	}
	event.Reason = "ForceDetach"
	event.Since = c.delayedDetachEventIDs[a.Name]
	event.Cause = c.delayedDetachEventIDs[a.Name]
	c.emitTraceEvent(event)
	return true
}

// attach creates a VolumeAttachment for v on the pod's node (pkg/volume/csi/csi_attacher.go Attach).
func (c *attachDetachController) attach(p *sim.Proc, pod *corev1.Pod, v *corev1.PersistentVolume) error {
	driver := "kubernetes.io/no-driver"
	if v.Spec.CSI != nil {
		driver = v.Spec.CSI.Driver
	}
	_, err := api.CreateObject(p, c.client, &storagev1.VolumeAttachment{
		Name: api.AttachmentName(v, pod.Spec.NodeName), Spec: storagev1.VolumeAttachmentSpec{Attacher: driver,
			NodeName: pod.Spec.NodeName, Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &v.Name}}})
	if api.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// recordAttached records a SuccessfulAttachVolume Event for each pod that uses the volume on the attachment's node.
func (c *attachDetachController) recordAttached(a *storagev1.VolumeAttachment) {
	if a.Spec.Source.PersistentVolumeName == nil {
		return
	}
	v, _ := c.volumes.GetByName("", *a.Spec.Source.PersistentVolumeName)
	for _, pod := range c.podsUsingVolume(v) {
		if pod.Spec.NodeName != a.Spec.NodeName {
			continue
		}
		trace := sim.Event{Level: sim.LevelDetail}
		if _, waited := c.multiAttachCauseByPod[string(pod.UID)]; waited {
			trace.Level = sim.LevelSignificant
		}
		c.events.Record(controlplane.Event{Resource: api.Pods, Object: pod, Reason: "SuccessfulAttachVolume",
			Message: fmt.Sprintf("AttachVolume.Attach succeeded for volume %q ", v.Name), TraceEvent: trace})
	}
}

// recordAttachFailed records a FailedAttachVolume Event for each pod that uses v on the node.
func (c *attachDetachController) recordAttachFailed(v *corev1.PersistentVolume, node string, err error) {
	message := fmt.Sprintf("AttachVolume.Attach failed for volume %q : kubernetes.io/csi: attacher.Attach failed: %v", v.Name, err)
	trace := sim.Event{Level: sim.LevelDetail, Related: "volumeattachment/" + api.AttachmentName(v, node)}
	for _, pod := range c.podsUsingVolume(v) {
		if pod.Spec.NodeName == node {
			c.events.Record(controlplane.Event{Resource: api.Pods, Object: pod, Type: corev1.EventTypeWarning,
				Reason: "FailedAttachVolume", Message: message, TraceEvent: trace})
		}
	}
}

// reportMultiAttachError records, once per pod, that the pod's volume is attached to another node.
func (c *attachDetachController) reportMultiAttachError(p *sim.Proc, pod *corev1.Pod, v *corev1.PersistentVolume, users []*corev1.Pod) {
	wait := sim.EventID(0) // trace event of the delayed detach from the old node
	for _, a := range c.attachmentsByVolume.Get(v.Name) {
		wait = max(wait, c.delayedDetachEventIDs[a.Name])
	}
	reported, known := c.multiAttachCauseByPod[string(pod.UID)]
	c.multiAttachCauseByPod[string(pod.UID)] = wait
	if known {
		if reported != wait {
			p.SetCause(wait)
			c.scope.Emit(sim.Event{Level: sim.LevelDetail, Reason: "VolumeWaits", Object: api.TraceObjectName(pod),
				Related: "persistentvolume/" + v.Name, Setting: ForceDetachSetting, Wait: maxWaitForUnmount,
				Message: "waits for its volume, which is still attached to another node"})
		}
		return
	}
	p.SetCause(wait)
	var others []string
	for _, other := range users {
		if other.Spec.NodeName != pod.Spec.NodeName {
			others = append(others, other.Name)
		}
	}
	why := "Volume is already exclusively attached to one node and can't be attached to another"
	if len(others) > 0 {
		why = "Volume is already used by pod(s) " + strings.Join(others, ", ")
	}
	c.events.Record(controlplane.Event{Resource: api.Pods, Object: pod, Type: corev1.EventTypeWarning,
		Reason: "FailedAttachVolume", Message: fmt.Sprintf("Multi-Attach error for volume %q %s", v.Name, why),
		TraceEvent: sim.Event{Level: sim.LevelSignificant}})
}
