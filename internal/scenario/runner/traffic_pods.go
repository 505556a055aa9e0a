package runner

import (
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// Pod probes test the control plane end to end. The "repair" probe deletes a ReplicaSet's only pod and waits for a
// ready replacement; the "schedule" probe creates a pod and waits for it to get a node. Their requests go through the
// API like a user's, but the outcome is read directly from the cluster's state.

// Probe pods run in kube-system. Reports recognize them by name, and do not mention them.

// podPollInterval is how often a pod probe checks for its pod. A heuristic: about as often as a person watching would
// notice.
const podPollInterval = 100 * time.Millisecond

// sendPodProbe sends the API request of a "repair" or "schedule" probe, and then waits for the resulting pod.
func (p *trafficProbe) sendPodProbe(s *probeRequest) {
	if p.spec.APIOperation == "schedule" {
		p.sendScheduleProbe(s)
	} else {
		p.sendRepairProbe(s)
	}
}

// objectMeta returns the name and labels for the objects of a pod probe.
func (p *trafficProbe) objectMeta() metav1.ObjectMeta {
	name := "probe-" + p.spec.Name
	return metav1.ObjectMeta{Name: name, Namespace: metav1.NamespaceSystem, Labels: map[string]string{probeLabel: name}}
}

func (p *trafficProbe) sendScheduleProbe(s *probeRequest) {
	meta := p.objectMeta()
	meta.Name = p.podNameOf(s)
	if p.awaitedPods == nil {
		p.awaitedPods = map[string]bool{}
	}
	p.awaitedPods[meta.Name] = true
	r := p.newPodRequest(api.Create)
	r.Object = &corev1.Pod{ObjectMeta: meta, Spec: probePod()}
	p.sendAPIRequest(r, func(err error) {
		p.awaitPod(s, err, "no node", func(pod *corev1.Pod) bool { return pod.Name == meta.Name && pod.Spec.NodeName != "" })
	})
}

// sendRepairProbe deletes the probe's pod. If an earlier request is still waiting for that pod, it waits for the same one instead.
func (p *trafficProbe) sendRepairProbe(s *probeRequest) {
	last := p.lastRepair
	if last == nil || last.request.endedAt != requestStillInFlight || last.request.number <= p.stats.sentInEarlierPhases {
		p.startRepair(&podRepair{request: s})
		return
	}
	timeLeft := p.timeLeft(last.request)
	isAboutToBeRetried := timeLeft == 0 && len(last.laterRequests) > 0
	switch {
	case last.isDeleted && timeLeft > 0:
		p.awaitReplacement(s, nil)
	case !last.isDeleted && (timeLeft > 0 || isAboutToBeRetried):
		last.laterRequests = append(last.laterRequests, s)
	default:
		p.startRepair(&podRepair{request: s})
	}
}

// startRepair deletes the probe's pod, or creates its ReplicaSet if there is none yet. The API request may take the time that
// repair.request has left, which must be positive.
func (p *trafficProbe) startRepair(repair *podRepair) {
	p.lastRepair = repair
	meta := p.objectMeta()
	r := p.newPodRequest(api.DeleteCollection)
	r.Timeout = p.timeLeft(repair.request)
	if p.hasReplicaSet {
		r.LabelSelector = labels.SelectorFromSet(meta.Labels)
		r.GracePeriodSeconds = new(int64(0))
		p.sendAPIRequest(r, func(err error) { p.continueRepair(repair, err) })
		return
	}
	r.Verb = api.Create
	r.Resource = api.ReplicaSets
	r.Object = &appsv1.ReplicaSet{ObjectMeta: meta, Spec: appsv1.ReplicaSetSpec{Replicas: new(int32(1)),
		Selector: &metav1.LabelSelector{MatchLabels: meta.Labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: meta.Labels}, Spec: probePod()}}}
	p.sendAPIRequest(r, func(err error) {
		if err == nil || apierrors.IsAlreadyExists(err) {
			err = nil
			p.hasReplicaSet = true
		}
		p.continueRepair(repair, err)
	})
}

// continueRepair handles the result of a repair's API request. The later requests that wait for it get the same result. If the client or
// the server has given up waiting, the oldest of them that has time left sends the API request again instead.
func (p *trafficProbe) continueRepair(repair *podRepair, err error) {
	repair.isDeleted = err == nil
	p.awaitReplacement(repair.request, err)
	hasGivenUp := isTimeout(err) || apierrors.IsTimeout(err) || errors.Is(err, hardware.ErrConnectionLost)
	mayRetry := hasGivenUp && p.lastRepair == repair // A retry would delete the pod that a newer repair waits for.
	for i, later := range repair.laterRequests {
		isInCurrentPhase := later.number > p.stats.sentInEarlierPhases
		if mayRetry && isInCurrentPhase && p.timeLeft(later) > 0 {
			p.startRepair(&podRepair{request: later, laterRequests: repair.laterRequests[i+1:]})
			return
		}
		p.awaitReplacement(later, err)
	}
}

// timeLeft returns the time until a request reaches the probe's timeout.
func (p *trafficProbe) timeLeft(s *probeRequest) time.Duration {
	return s.sentAt + p.timeout - p.run.Now()
}

func (p *trafficProbe) awaitReplacement(s *probeRequest, err error) {
	label := p.objectMeta().Name
	p.awaitPod(s, err, "no ready replacement pod", func(pod *corev1.Pod) bool { return pod.Labels[probeLabel] == label && isPodReady(pod) })
}

// podRepair is one deletion of a "repair" probe's pod.
type podRepair struct {
	request       *probeRequest   // the request that deletes the pod
	isDeleted     bool            // the API server has confirmed the deletion
	laterRequests []*probeRequest // the requests that wait for that confirmation, oldest first
}

const probeLabel = "probe"

// podNameOf returns the name of the pod that a "schedule" probe creates for request s.
func (p *trafficProbe) podNameOf(s *probeRequest) string {
	return fmt.Sprintf("probe-%s-%d", p.spec.Name, s.number)
}

func probePod() corev1.PodSpec {
	return corev1.PodSpec{Containers: []corev1.Container{{Name: "pause", Image: "registry.k8s.io/pause:3.10"}}}
}

func (p *trafficProbe) newPodRequest(verb api.Verb) *api.Request {
	return &api.Request{Verb: verb, Resource: api.Pods, Namespace: metav1.NamespaceSystem, User: probeUser,
		UserAgent: "probe/" + p.spec.Name, Timeout: p.timeout, Machine: p.process.Machine().Name, TLS: p.tlsConfig()}
}

// sendAPIRequest sends an API request over a new connection and passes the resulting error, if any, to the callback.
func (p *trafficProbe) sendAPIRequest(r *api.Request, onDone func(error)) {
	transport := hardware.NewTransport(p.process, hardware.TransportConfig{DialTimeout: r.Timeout})
	transport.Start(p.address, r, r.Timeout, func(_ any, err error) {
		transport.Close()
		onDone(err)
	})
}

// awaitPod polls until a pod satisfies wanted or the probe's timeout expires, and records the outcome.
func (p *trafficProbe) awaitPod(s *probeRequest, err error, lacks string, wanted func(*corev1.Pod) bool) {
	seen := ^uint64(0)
	var poll func()
	poll = func() {
		changes := p.run.actualClusterState.ChangeCounters().ByCategory[truth.CategoryPods]
		exists := changes != seen && p.hasPod(wanted)
		seen = changes
		switch {
		case exists:
			p.recordOutcome(s, "")
		case p.run.Now()-s.sentAt >= p.timeout:
			p.recordOutcome(s, lacks+" within "+formatTimeout(p.timeout))
		default:
			p.process.Scope().After(podPollInterval, "probe", poll)
			return
		}
		delete(p.awaitedPods, p.podNameOf(s))
		p.deleteProbePods()
	}
	if err != nil {
		delete(p.awaitedPods, p.podNameOf(s))
		p.recordOutcome(s, describeFailure(nil, err, p.timeout))
		return
	}
	poll()
}

// deleteProbePods deletes the pods that a "schedule" probe created, including any that earlier attempts failed to delete. It keeps those
// for which a request is still waiting.
func (p *trafficProbe) deleteProbePods() {
	if p.spec.APIOperation != "schedule" {
		return
	}
	for _, object := range p.run.actualClusterState.Objects(api.Pods) {
		if object.GetLabels()[probeLabel] != "probe-"+p.spec.Name || p.awaitedPods[object.GetName()] {
			continue
		}
		r, now := p.newPodRequest(api.Delete), int64(0)
		r.Name, r.GracePeriodSeconds = object.GetName(), &now
		p.sendAPIRequest(r, func(error) {}) // errors are ignored because the next probe retries the deletion
	}
}

func (p *trafficProbe) hasPod(wanted func(*corev1.Pod) bool) bool {
	for _, object := range p.run.actualClusterState.Objects(api.Pods) {
		if pod, ok := object.(*corev1.Pod); ok && pod.Namespace == metav1.NamespaceSystem && wanted(pod) {
			return true
		}
	}
	return false
}
