package controllers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's attach-detach controller (pkg/controller/volume/attachdetach, v1.36): a
// ReadWriteOnce volume is at one node at a time; it leaves a node when no pod there uses it any more: a healthy node at
// once, an unhealthy one after six minutes or with the taint out-of-service. Leaves out: a limit of volumes for each
// node, volumes without a claim, a healthy node that still unmounts.

// maxWaitForUnmount is how long a volume waits for an unhealthy node (attach_detach_controller.go DefaultTimerConfig
// ReconcilerMaxWaitForUnmountDuration).
const maxWaitForUnmount = 6 * time.Minute

// attachDetach is the controller.
type attachDetach struct {
	*manager
	claims      *controlplane.Informer[*corev1.PersistentVolumeClaim]
	volumes     *controlplane.Informer[*corev1.PersistentVolume]
	attachments *controlplane.Informer[*storagev1.VolumeAttachment]
	byVolume    *controlplane.Index[*storagev1.VolumeAttachment]
	queue       *controlplane.WorkQueue[string] // volumes
	events      *controlplane.Recorder
	consumers   *controlplane.Index[*corev1.Pod] // pods with claims, by namespace
	detaching   map[string]sim.Time              // by attachment: since when nobody needs it
	waits       map[string]sim.EventID           // by attachment: that its node must be waited for
	refused     map[string]sim.EventID           // pods that were told of a volume that is elsewhere, and that wait
}

func newAttachDetach(m *manager) *attachDetach {
	c := &attachDetach{manager: m, claims: informerFor[*corev1.PersistentVolumeClaim](m, api.PersistentVolumeClaims),
		volumes:     informerFor[*corev1.PersistentVolume](m, api.PersistentVolumes),
		attachments: informerFor[*storagev1.VolumeAttachment](m, api.VolumeAttachments),
		queue:       controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits()),
		events:      m.recorder("attachdetach-controller"), detaching: map[string]sim.Time{},
		refused: map[string]sim.EventID{}, waits: map[string]sim.EventID{}}
	c.consumers = m.pods.Index(func(pod *corev1.Pod) string {
		if api.UsesClaim(pod, "") {
			return pod.Namespace
		}
		return ""
	})
	c.byVolume = c.attachments.Index(func(a *storagev1.VolumeAttachment) string {
		if a.Spec.Source.PersistentVolumeName == nil {
			return ""
		}
		return *a.Spec.Source.PersistentVolumeName
	})
	m.pods.Handle(controlplane.Handler[*corev1.Pod]{OnAdd: c.podChanged,
		OnUpdate: func(_, pod *corev1.Pod) { c.podChanged(pod) },
		OnDelete: func(pod *corev1.Pod, _ bool) {
			delete(c.refused, string(pod.UID))
			c.podChanged(pod)
		}})
	c.claims.Handle(controlplane.Handler[*corev1.PersistentVolumeClaim]{
		OnAdd:    c.claimChanged, // its pods may be known already
		OnUpdate: func(_, claim *corev1.PersistentVolumeClaim) { c.claimChanged(claim) }})
	c.attachments.Handle(controlplane.Handler[*storagev1.VolumeAttachment]{
		OnAdd: func(a *storagev1.VolumeAttachment) { c.attachmentChanged(a) },
		OnUpdate: func(old, a *storagev1.VolumeAttachment) {
			if !old.Status.Attached && a.Status.Attached {
				c.attached(a)
			}
		},
		OnDelete: func(a *storagev1.VolumeAttachment, _ bool) {
			delete(c.detaching, a.Name)
			delete(c.waits, a.Name)
			c.attachmentChanged(a)
		}})
	m.nodes.Handle(controlplane.Handler[*corev1.Node]{OnUpdate: func(old, node *corev1.Node) {
		if len(c.detaching) > 0 && (isNodeReady(old) != isNodeReady(node) || len(old.Spec.Taints) != len(node.Spec.Taints)) {
			for i := range c.attachments.Len() {
				if a := c.attachments.At(i); a.Spec.NodeName == node.Name {
					c.attachmentChanged(a)
				}
			}
		}
	}})
	return c
}

func (c *attachDetach) run() {
	c.whenSynced("persistentvolume-attach-detach", func(*sim.Proc) {
		c.queue.RunRetrying("persistentvolume-attach-detach", 10, 0, c.sync)
	}, c.pods, c.nodes, c.claims, c.volumes, c.attachments)
}

// podChanged queues the volumes of a pod that has a node.
func (c *attachDetach) podChanged(pod *corev1.Pod) {
	if pod.Spec.NodeName == "" {
		return
	}
	for i := range pod.Spec.Volumes {
		if name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i]); name != "" {
			if claim, ok := c.claims.Named(pod.Namespace, name); ok {
				c.claimChanged(claim)
			}
		}
	}
}

func (c *attachDetach) claimChanged(claim *corev1.PersistentVolumeClaim) {
	if claim.Spec.VolumeName != "" {
		c.queue.Add(claim.Spec.VolumeName)
	}
}

func (c *attachDetach) attachmentChanged(a *storagev1.VolumeAttachment) {
	if a.Spec.Source.PersistentVolumeName != nil {
		c.queue.Add(*a.Spec.Source.PersistentVolumeName)
	}
}

// usesClaim reports whether a pod needs a claim's volume at its node: until it has ended there
// (pkg/volume/util IsPodTerminated).
func usesClaim(pod *corev1.Pod, claim string) bool {
	running := slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Running != nil
	})
	return pod.Spec.NodeName != "" && !isTerminal(pod) && (pod.DeletionTimestamp == nil || running) &&
		api.UsesClaim(pod, claim)
}

// usersOf returns the pods that need a volume, by name.
func (c *attachDetach) usersOf(v *corev1.PersistentVolume) []*corev1.Pod {
	if v == nil || v.Spec.ClaimRef == nil || !api.Attachable(v) {
		return nil
	}
	users := slices.DeleteFunc(c.consumers.Get(v.Spec.ClaimRef.Namespace), func(pod *corev1.Pod) bool {
		return !usesClaim(pod, v.Spec.ClaimRef.Name)
	})
	slices.SortFunc(users, func(a, b *corev1.Pod) int { return cmp.Compare(a.Name, b.Name) })
	return users
}

func (c *attachDetach) sync(p *sim.Proc, name string) error {
	v, _ := c.volumes.Named("", name)
	users, cause := c.usersOf(v), c.kernel.Cause()
	var elsewhere []string // nodes
	leaves := false        // one of them
	for _, a := range c.byVolume.Get(name) {
		if a.DeletionTimestamp != nil {
			leaves, elsewhere = true, append(elsewhere, a.Spec.NodeName)
			continue
		}
		if slices.ContainsFunc(users, func(pod *corev1.Pod) bool { return pod.Spec.NodeName == a.Spec.NodeName }) {
			delete(c.detaching, a.Name)
			elsewhere = append(elsewhere, a.Spec.NodeName)
			continue
		}
		if !c.mayDetach(name, a) {
			elsewhere = append(elsewhere, a.Spec.NodeName)
			continue
		}
		if c.waits[a.Name] != 0 { // what follows has waited for this
			cause = c.kernel.Cause()
		}
		p.Because(cause)
		if err := api.DeleteObject[*storagev1.VolumeAttachment](p, c.client, api.KeyOf(a),
			api.DeleteOptions{}); err != nil && !api.IsNotFound(err) {
			return err
		}
		leaves, elsewhere = true, append(elsewhere, a.Spec.NodeName)
	}
	for _, pod := range users {
		if slices.Contains(elsewhere, pod.Spec.NodeName) {
			continue
		}
		if len(elsewhere) > 0 && !sharedVolume(v) && !c.kernel.Broken("exclusive attachment") {
			if !leaves { // reconciler.go attachVolumes: not while an operation is pending
				c.refuse(p, pod, v, users)
			}
			continue
		}
		p.Because(cause)
		if err := c.attach(p, pod, v); err != nil {
			return err
		}
		elsewhere = append(elsewhere, pod.Spec.NodeName)
	}
	return nil
}

// sharedVolume reports whether a volume can be at several nodes (pkg/volume/util IsMultiAttachAllowed).
func sharedVolume(v *corev1.PersistentVolume) bool {
	return len(v.Spec.AccessModes) == 0 || slices.ContainsFunc(v.Spec.AccessModes,
		func(m corev1.PersistentVolumeAccessMode) bool {
			return m == corev1.ReadWriteMany || m == corev1.ReadOnlyMany
		})
}

// mayDetach reports whether a volume that nobody needs at a node can be taken from there, and sees to it that it is
// looked at again when it can.
func (c *attachDetach) mayDetach(volume string, a *storagev1.VolumeAttachment) bool {
	since, known := c.detaching[a.Name]
	if !known {
		since = c.kernel.Now()
		c.detaching[a.Name] = since
	}
	node, exists := c.nodes.Named("", a.Spec.NodeName)
	if exists && (isNodeReady(node) || slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return t.Key == corev1.TaintNodeOutOfService
	})) || c.kernel.Broken("wait for unmount") {
		return true
	}
	left := maxWaitForUnmount - c.kernel.Now().Sub(since)
	event := sim.Event{Level: sim.Story, Object: "persistentvolume/" + volume, Related: nodeObject(a.Spec.NodeName),
		Wait: maxWaitForUnmount, Setting: "maxWaitForUnmountDuration"}
	if left >= 0 {
		event.Reason = "DetachWaits"
		if c.waits[a.Name] == 0 {
			c.waits[a.Name] = c.scope.Emit(event)
		}
		c.queue.AddAfter(volume, left+1)
		return false
	}
	event.Reason = "ForceDetach"
	event.Since = c.waits[a.Name]
	event.Cause = c.waits[a.Name]
	c.emit(event)
	return true
}

// attach asks for a volume at a pod's node (pkg/volume/csi/csi_attacher.go Attach).
func (c *attachDetach) attach(p *sim.Proc, pod *corev1.Pod, v *corev1.PersistentVolume) error {
	driver := "kubernetes.io/no-driver"
	if v.Spec.CSI != nil {
		driver = v.Spec.CSI.Driver
	}
	_, err := api.CreateObject(p, c.client, &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{
		Name: api.AttachmentName(v, pod.Spec.NodeName)}, Spec: storagev1.VolumeAttachmentSpec{Attacher: driver,
		NodeName: pod.Spec.NodeName, Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &v.Name}}})
	if api.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// attached tells the pods that have waited for a volume at their node.
func (c *attachDetach) attached(a *storagev1.VolumeAttachment) {
	if a.Spec.Source.PersistentVolumeName == nil {
		return
	}
	v, _ := c.volumes.Named("", *a.Spec.Source.PersistentVolumeName)
	for _, pod := range c.usersOf(v) {
		if pod.Spec.NodeName != a.Spec.NodeName {
			continue
		}
		trace := sim.Event{Level: sim.Detail}
		if _, waited := c.refused[string(pod.UID)]; waited {
			trace.Level = sim.Story
		}
		c.events.Record(controlplane.Event{Resource: api.Pods, Object: pod, Reason: "SuccessfulAttachVolume",
			Message: fmt.Sprintf("AttachVolume.Attach succeeded for volume %q ", v.Name), Trace: trace})
	}
}

// refuse tells a pod, once, that its volume is at another node.
func (c *attachDetach) refuse(p *sim.Proc, pod *corev1.Pod, v *corev1.PersistentVolume, users []*corev1.Pod) {
	wait := sim.EventID(0) // of the volume for its old node
	for _, a := range c.byVolume.Get(v.Name) {
		wait = max(wait, c.waits[a.Name])
	}
	told, known := c.refused[string(pod.UID)]
	c.refused[string(pod.UID)] = wait
	if known {
		if told != wait {
			p.Because(wait)
			c.scope.Emit(sim.Event{Level: sim.Detail, Reason: "VolumeWaits", Object: api.EventName(pod),
				Related: "persistentvolume/" + v.Name, Setting: "maxWaitForUnmountDuration", Wait: maxWaitForUnmount,
				Message: "waits for its volume, which is still attached to another node"})
		}
		return
	}
	p.Because(wait)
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
		Trace: sim.Event{Level: sim.Story}})
}
