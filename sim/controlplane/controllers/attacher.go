package controllers

import (
	"slices"
	"strings"

	storagev1 "k8s.io/api/storage/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the external-attacher of CSI drivers (kubernetes-csi/external-attacher pkg/controller/csi_handler.go and
// util.go, v4.9): it processes every VolumeAttachment that is unattached or being deleted, and retries until it
// succeeds. The storage system responds instantly. In a real cluster the attacher runs in a pod of the driver; here it
// runs in the active controller manager, which takes over any work that its predecessor left unfinished. All drivers share one attacher,
// limited to 5 requests per second as by default. Leaves out: missing or failing drivers, the finalizer on PersistentVolumes.

// withCSIAttacherClient returns a copy of m whose client has the attacher's own rate limit, on which the controller manager's flags
// have no effect. The attacher's own --kube-api-qps and --kube-api-burst default to 5 and 10.
func (m *manager) withCSIAttacherClient() *manager {
	limit := controlplane.RateLimit{QPS: 5000, Burst: 10} // QPS is in thousandths.
	own := *m
	own.client = controlplane.WithLoggedRateLimit(m.client, limit, limit.NewDelayLog(m.scope, "csi-attacher", ""))
	return &own
}

// csiAttacher marks VolumeAttachments as attached and removes their finalizer when they are deleted.
type csiAttacher struct {
	*manager
	attachments *controlplane.Informer[*storagev1.VolumeAttachment]
	queue       *controlplane.WorkQueue[string] // names of VolumeAttachments to sync
}

func newCSIAttacher(m *manager) *csiAttacher {
	c := &csiAttacher{manager: m, attachments: informerFor[*storagev1.VolumeAttachment](m, api.VolumeAttachments),
		queue: controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits())}
	c.attachments.AddHandler(controlplane.InformerHandler[*storagev1.VolumeAttachment]{
		OnAdd:    func(a *storagev1.VolumeAttachment) { c.queue.Add(a.Name) },
		OnUpdate: func(_, a *storagev1.VolumeAttachment) { c.queue.Add(a.Name) }})
	return c
}

func (c *csiAttacher) run() {
	c.whenSynced("external-attacher", func(*sim.Proc) {
		c.queue.RunRetrying("external-attacher", 10, 0, c.sync)
	}, c.attachments)
}

// attacherFinalizer returns the finalizer that keeps a VolumeAttachment until its volume is detached (util.go
// GetFinalizerName).
func attacherFinalizer(driver string) string {
	return "external-attacher/" + strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' {
			return r
		}
		return '-'
	}, driver)
}

func (c *csiAttacher) sync(p *sim.Proc, name string) error {
	a, ok := c.attachments.GetByName("", name)
	if !ok {
		return nil
	}
	finalizer := attacherFinalizer(a.Spec.Attacher)
	held := slices.Contains(a.Finalizers, finalizer)
	copied, err := a.DeepCopy(), error(nil)
	switch {
	case a.DeletionTimestamp != nil:
		if held {
			copied.Finalizers = slices.DeleteFunc(copied.Finalizers, func(f string) bool { return f == finalizer })
			_, err = api.UpdateObject(p, c.client, copied)
		}
		return err
	case a.Status.Attached:
		return nil
	case !held:
		copied.Finalizers = append(copied.Finalizers, finalizer)
		if copied, err = api.UpdateObject(p, c.client, copied); err != nil {
			return err
		}
		copied = copied.DeepCopy()
	}
	copied.Status.Attached = true
	_, err = api.UpdateStatus(p, c.client, copied)
	return err
}
