package kubelet

import (
	"errors"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models the kubelet's node Lease controller (component-helpers apimachinery/lease/controller.go, v0.36): periodic
// renewal, five immediate attempts, creating the Lease with backoff, and its owner reference. Leaves out: nothing
// observable.

const (
	leaseRenewFraction       = 4                      // renewInterval = 0.25 x duration (pkg/kubelet/kubelet.go)
	leaseRenewJitterPerMille = 40                     // in thousandths: upstream's jitterFactor is 0.04
	maxUpdateRetries         = 5                      // from upstream's lease/controller.go
	leaseBackoffInitial      = 100 * time.Millisecond // the initial backoff, which is doubled before the first wait
	leaseBackoffMax          = 7 * time.Second        // upstream's maxBackoff
	nodeLeaseNamespace       = corev1.NamespaceNodeLease
	leaseControllerName      = "lease"
)

// LeaseRenewalSetting is the name under which the Lease renewal timer is reported to observers of the simulation. The renewal
// interval is a quarter of nodeLeaseDurationSeconds.
const LeaseRenewalSetting = "nodeLeaseDurationSeconds"

// leaseController periodically renews the node's Lease.
type leaseController struct {
	kubelet     *Kubelet
	random      *sim.RandomStream
	latest      *coordinationv1.Lease
	lastRenewed sim.Time      // when the API server last confirmed a renewal
	sentAt      sim.Time      // when the latest renewal was sent
	roundTrip   time.Duration // how long the last successful renewal took
	tries       int
	backoff     time.Duration
	timeout     time.Duration

	failureTraced     bool // whether HeartbeatFailed has been emitted since the last renewal
	recreateOnFailure bool // whether to fall back to ensureLease if the in-flight update keeps failing
	updateCallback    func(*api.Response, error)
}

// leaseRenewal holds a Lease update in a single allocation, because renewals are half of an idle cluster's work.
type leaseRenewal struct {
	lease     coordinationv1.Lease
	renewTime metav1.MicroTime
	request   api.Request
}

func (c *leaseController) init(kl *Kubelet) {
	c.kubelet, c.random = kl, kl.kernel.Rand("kubelet/lease/"+kl.machine.Name)
	c.timeout = kl.heartbeatTimeout()
	c.updateCallback = c.onUpdateResponse
}

func (c *leaseController) start() { c.Run() }

// Run performs one sync: it renews the Lease, or first gets or creates it.
func (c *leaseController) Run() {
	c.kubelet.process.ReportTimerStopped(LeaseRenewalSetting, "")
	if c.latest != nil {
		c.tries = 0
		c.update(true)
		return
	}
	c.backoff = leaseBackoffInitial
	c.ensureLease()
}

func (c *leaseController) scheduleNext() {
	interval := c.kubelet.config.leaseDuration / leaseRenewFraction
	wait := c.random.Jitter(interval, leaseRenewJitterPerMille)
	now := c.kubelet.kernel.Now()
	c.kubelet.scope.ScheduleRunnerAfter(wait, leaseControllerName, c)
	c.kubelet.process.ReportTimer(LeaseRenewalSetting, "", now, now.Add(wait))
}

// update writes a new renewTime to the last known Lease. If fallBackToEnsure is set, five failed attempts are followed by ensureLease.
func (c *leaseController) update(fallBackToEnsure bool) {
	r := &leaseRenewal{}
	r.lease, r.renewTime = *c.latest, metav1.NewMicroTime(c.kubelet.machine.Clock().Now().Truncate(time.Microsecond))
	r.lease.Spec.RenewTime = &r.renewTime
	r.request = api.Request{Verb: api.Update, Resource: api.Leases, Namespace: nodeLeaseNamespace, Name: c.latest.Name,
		Object: &r.lease, Timeout: c.timeout}
	c.recreateOnFailure = fallBackToEnsure
	c.sentAt = c.kubelet.kernel.Now()
	c.kubelet.heartbeatClient.Start(&r.request, c.updateCallback)
}

func (c *leaseController) onUpdateResponse(answer *api.Response, err error) {
	fallBackToEnsure := c.recreateOnFailure
	if err == nil {
		c.roundTrip = c.kubelet.kernel.Now().Sub(c.sentAt)
		c.onWritten(answer)
		return
	}
	c.recordFailure(err)
	c.kubelet.logError("Failed to update lease", err)
	c.tries++
	switch {
	case c.tries < maxUpdateRetries && api.IsConflict(err):
		c.refetchAfterConflict(fallBackToEnsure)
	case c.tries < maxUpdateRetries:
		c.kubelet.heartbeatFailed(c.tries - 1)
		c.update(fallBackToEnsure)
	case fallBackToEnsure:
		c.backoff = leaseBackoffInitial
		c.ensureLease()
	default:
		c.scheduleNext()
	}
}

// heartbeatTimeout returns the timeout of requests for the Lease and the Node's status (cmd/kubelet/app/server.go); 0 means none.
func (kl *Kubelet) heartbeatTimeout() time.Duration {
	if !kl.options.Release.NodeLeases {
		return kl.config.statusUpdateFrequency
	}
	return min(kl.config.statusUpdateFrequency, kl.config.leaseDuration)
}

// heartbeatFailed closes the kubelet's connections from the second consecutive failure on, in releases that do so,
// because the server behind them may have died silently (onRepeatedHeartbeatFailure).
func (kl *Kubelet) heartbeatFailed(try int) {
	if try > 0 && kl.options.Release.ReconnectsOnHeartbeatFailure {
		controlplane.CloseConnections(kl.heartbeatClient)
	}
}

// Heartbeat returns when the API server last confirmed a Lease renewal or Node status update, or 0 if it has not since
// the kubelet started.
func (kl *Kubelet) Heartbeat() sim.Time { return max(kl.lease.lastRenewed, kl.nodeStatus.lastReport) }

// HeartbeatInterval returns the configured time between two heartbeats, without jitter.
func (kl *Kubelet) HeartbeatInterval() time.Duration {
	if !kl.options.Release.NodeLeases {
		return kl.config.statusUpdateFrequency
	}
	return kl.config.leaseDuration / leaseRenewFraction
}

// NodeName returns the name of the Node that the kubelet reports for.
func (kl *Kubelet) NodeName() string { return kl.config.nodeName }

// refetchAfterConflict fetches the Lease after an update conflict, and retries the update.
func (c *leaseController) refetchAfterConflict(fallBackToEnsure bool) {
	c.get(func(lease *coordinationv1.Lease, err error) {
		if err == nil {
			c.latest = lease
		}
		c.update(fallBackToEnsure)
	})
}

func (c *leaseController) get(done func(*coordinationv1.Lease, error)) {
	c.kubelet.heartbeatClient.Start(&api.Request{Verb: api.Get, Resource: api.Leases, Namespace: nodeLeaseNamespace,
		Name: c.kubelet.config.nodeName, Timeout: c.timeout}, func(answer *api.Response, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		done(answer.Object.(*coordinationv1.Lease), nil)
	})
}

// ensureLease gets or creates the Lease, retrying with exponential backoff.
func (c *leaseController) ensureLease() {
	c.get(func(lease *coordinationv1.Lease, err error) {
		switch {
		case err == nil:
			c.latest, c.tries = lease, 0
			c.update(false)
		case api.IsNotFound(err):
			c.create()
		default:
			c.retryEnsureLease(err)
		}
	})
}

func (c *leaseController) retryEnsureLease(err error) {
	c.recordFailure(err)
	c.backoff = min(2*c.backoff, leaseBackoffMax)
	c.kubelet.logError("Failed to ensure lease exists, will retry", err, "interval", c.backoff.String())
	c.kubelet.scope.After(c.backoff, "ensure lease", c.ensureLease)
}

// create creates the Lease with the Node as its owner. If the Node cannot be read, creation is left to the next sync
// (pkg/kubelet/util/nodelease.go).
func (c *leaseController) create() {
	c.kubelet.heartbeatClient.Start(&api.Request{Verb: api.Get, Resource: api.Nodes, Name: c.kubelet.config.nodeName, Timeout: c.timeout},
		func(answer *api.Response, err error) {
			if err != nil {
				c.scheduleNext()
				return
			}
			c.createForNode(answer.Object.(*corev1.Node))
		})
}

func (c *leaseController) createForNode(node *corev1.Node) {
	seconds := int32(c.kubelet.config.leaseDuration / time.Second)
	renewed := metav1.NewMicroTime(c.kubelet.machine.Clock().Now().Truncate(time.Microsecond))
	lease := &coordinationv1.Lease{
		Name: node.Name, Namespace: nodeLeaseNamespace,
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID}},
		Spec:            coordinationv1.LeaseSpec{HolderIdentity: &node.Name, LeaseDurationSeconds: &seconds, RenewTime: &renewed},
	}
	c.kubelet.heartbeatClient.Start(&api.Request{Verb: api.Create, Resource: api.Leases, Namespace: nodeLeaseNamespace,
		Name: lease.Name, Object: lease, Timeout: c.timeout}, func(answer *api.Response, err error) {
		if err != nil {
			c.retryEnsureLease(err)
			return
		}
		c.onWritten(answer)
	})
}

func (c *leaseController) onWritten(answer *api.Response) {
	c.latest, c.lastRenewed = answer.Object.(*coordinationv1.Lease), c.kubelet.kernel.Now()
	c.kubelet.refreshSkippedVolumes()
	if c.failureTraced { // Later renewals are routine, and not an effect of the outage.
		c.failureTraced = false
		c.kubelet.kernel.SetCause(c.kubelet.startTraceEvent)
	}
	c.scheduleNext()
}

// recordFailure records for the trace that the Lease could not be written. A kubelet that has just started fails routinely until the
// control plane is up, so it gets a trace event only if a certificate is rejected.
func (c *leaseController) recordFailure(err error) {
	kl := c.kubelet
	kl.process.RecordServingFailure()
	isRejected := errors.Is(err, hardware.ErrCertificateExpired) || apierrors.IsUnauthorized(err)
	if !c.failureTraced && (c.lastRenewed != 0 || isRejected) {
		c.failureTraced = true
		kl.scope.Emit(sim.Event{Level: sim.LevelDetail, Reason: "HeartbeatFailed",
			Object: "lease/" + nodeLeaseNamespace + "/" + kl.config.nodeName})
	}
}
