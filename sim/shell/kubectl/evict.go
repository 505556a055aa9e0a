package kubectl

import (
	"errors"
	"fmt"
	"math"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim"
	"ksim/sim/api"
)

// Models how kubectl drain removes pods (pkg/drain/drain.go, v0.36, with the messages of releases since v1.11): each
// pod has a goroutine that evicts it, retries if the eviction is refused, and waits until the pod is gone.

const (
	// evictRetryDelay is the delay before a refused eviction is retried (EvictErrorRetryDelay).
	evictRetryDelay = 5 * time.Second
	// podPollInterval is how often drain checks whether a pod is gone.
	podPollInterval = time.Second
)

// copyForGoroutine returns a copy of the drainer that runs in the simulated goroutine p.
func (d *drainer) copyForGoroutine(p *sim.Proc) *drainer {
	drainCopy, k := *d, *d.kubectl
	drainCopy.kubectl, k.proc = &k, p
	return &drainCopy
}

// deadline returns the time at which --timeout expires.
func (d *drainer) deadline() sim.Time {
	if d.timeout == 0 {
		return math.MaxInt64
	}
	return d.proc.Now().Add(d.timeout)
}

// evictPods evicts all pods concurrently and waits for all of them.
func (d *drainer) evictPods(pods []*corev1.Pod) error {
	deadline := d.deadline()
	results := sim.NewQueue[error](d.proc.Kernel())
	start := func(pod *corev1.Pod) {
		d.process.Go("evict "+pod.Name, func(p *sim.Proc) { results.Put(d.copyForGoroutine(p).evictPod(pod, deadline)) })
	}
	start(pods[len(pods)-1]) // Go's scheduler runs the most recently started goroutine first
	for _, pod := range pods[:len(pods)-1] {
		start(pod)
	}
	within := sim.NoTimeout
	if !d.Drain.TimeoutPerEviction {
		within = deadline.Sub(d.proc.Now())
	}
	var problems []error
	for range pods {
		err, done := results.Get(d.proc, within)
		if !done {
			return fmt.Errorf("drain did not complete within %v", d.timeout)
		}
		if err != nil {
			problems = append(problems, err)
		}
		if !d.Drain.TimeoutPerEviction {
			within = deadline.Sub(d.proc.Now())
		}
	}
	return utilerrors.NewAggregate(problems)
}

// evictPod evicts one pod, retrying as needed, and waits until it is gone.
func (d *drainer) evictPod(pod *corev1.Pod, deadline sim.Time) error {
	for {
		d.printEvicting(pod)
		if d.Drain.TimeoutPerEviction && d.proc.Now() >= deadline {
			return fmt.Errorf("error when evicting %s: global timeout reached: %v", d.podReference(pod), d.timeout)
		}
		err := d.sendEviction(pod)
		terminating := apierrors.IsForbidden(err) && apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) &&
			d.Drain.RetriesInTerminatingNamespace
		switch {
		case err == nil, terminating && pod.DeletionTimestamp != nil:
			if d.dryRunMode == dryRunServer {
				return nil
			}
			return d.waitForEviction(pod, deadline)
		case apierrors.IsNotFound(err):
			return nil
		case apierrors.IsTooManyRequests(err):
			if d.Drain.ReportsRetries {
				d.Failf(1, "error when evicting %s (will retry after %v): %v", d.podReference(pod), evictRetryDelay, err)
			}
		case terminating && d.Drain.RetryNamesTerminatingNamespace:
			d.Failf(1, "error when evicting pod %q from terminating namespace %q (will retry after %v): %v", pod.Name,
				pod.Namespace, evictRetryDelay, err)
		case terminating:
			d.Failf(1, "error when evicting pod %q (will retry after %v): %v", pod.Name, evictRetryDelay, err)
		default:
			return fmt.Errorf("error when evicting %s: %v", d.podReference(pod), err)
		}
		d.proc.Sleep(evictRetryDelay)
		if !d.Drain.RereadsPod {
			continue
		}
		if fresh, err := d.getPod(pod); err == nil {
			pod = fresh
		}
	}
}

func (d *drainer) printEvicting(pod *corev1.Pod) {
	switch {
	case d.Drain.EvictionStartNamesNamespace:
		d.Printf("evicting pod %s/%s%s\n", pod.Namespace, pod.Name, d.dryRunMode.messageSuffix())
	case d.Drain.ReportsEvictionStart:
		d.Printf("evicting pod %q\n", pod.Name)
	}
}

// podReference formats a pod's name as this release's error messages do.
func (d *drainer) podReference(pod *corev1.Pod) string {
	if d.Drain.ErrorsNameNamespace {
		return fmt.Sprintf("pods/%q -n %q", pod.Name, pod.Namespace)
	}
	return fmt.Sprintf("pod %q", pod.Name)
}

func (d *drainer) sendEviction(pod *corev1.Pod) error {
	eviction := &policyv1.Eviction{Name: pod.Name, Namespace: pod.Namespace,
		DeleteOptions: &metav1.DeleteOptions{GracePeriodSeconds: d.gracePeriodSeconds}}
	_, err := d.sendRequest(&api.Request{Verb: api.Create, Resource: api.Pods, Subresource: "eviction", Namespace: pod.Namespace,
		Name: pod.Name, Object: eviction, DryRun: d.dryRunMode == dryRunServer})
	return err
}

func (d *drainer) getPod(pod *corev1.Pod) (*corev1.Pod, error) {
	resp, err := d.sendRequest(&api.Request{Verb: api.Get, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name})
	if err != nil {
		return nil, err
	}
	return resp.Object.(*corev1.Pod), nil
}

// waitForEviction waits until an evicted pod is gone.
func (d *drainer) waitForEviction(pod *corev1.Pod, deadline sim.Time) error {
	err := d.waitForPodsGone([]*corev1.Pod{pod}, deadline, "evicted", "eviction failed")
	switch {
	case err == nil:
		return nil
	case d.Drain.WaitErrorNamesNamespace:
		return fmt.Errorf("error when waiting for pod %q in namespace %q to terminate: %v", pod.Name, pod.Namespace, err)
	}
	return fmt.Errorf("error when waiting for pod %q terminating: %v", pod.Name, err)
}

// deletePods deletes pods directly, bypassing PodDisruptionBudgets.
func (d *drainer) deletePods(pods []*corev1.Pod) error {
	for _, pod := range pods {
		_, err := d.sendRequest(&api.Request{Verb: api.Delete, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name,
			GracePeriodSeconds: d.gracePeriodSeconds, DryRun: d.dryRunMode == dryRunServer})
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	if d.dryRunMode == dryRunServer && d.Drain.DryRunSkipsDeletionWait {
		return nil
	}
	return d.waitForPodsGone(pods, d.deadline(), "deleted", "deletion failed")
}

// waitForPodsGone polls every second until each pod is gone or has been replaced by another of the same name.
func (d *drainer) waitForPodsGone(pods []*corev1.Pod, deadline sim.Time, done, failed string) error {
	for next := d.proc.Now(); ; {
		var pending []*corev1.Pod
		for _, pod := range pods {
			now, err := d.getPod(pod)
			switch {
			case api.IsNotFound(err), err == nil && now.UID != pod.UID:
				d.Printf("pod/%s %s%s\n", pod.Name, done, d.dryRunMode.messageSuffix())
				*d.lastPrintedRemovalVerb = done
			case err != nil:
				if d.Drain.ReportsFailedRemoval {
					d.Printf("pod/%s %s%s\n", pod.Name, failed, d.dryRunMode.messageSuffix())
				}
				return err
			case d.shouldSkip(now):
				d.Printf("pod %q has DeletionTimestamp older than %v seconds, skipping\n", pod.Name,
					int(d.skipWaitTimeout/time.Second))
			default:
				pending = append(pending, pod)
			}
		}
		pods = pending
		if len(pods) == 0 {
			return nil
		}
		now := d.proc.Now()
		for next <= now {
			next = next.Add(podPollInterval)
		}
		switch exact := done == "deleted" || d.Drain.ExactWaitTimeout; {
		case !exact && (!d.Drain.TimeoutPerEviction || now < deadline): // the timeout is noticed only after a poll
		case !exact:
			return fmt.Errorf("global timeout reached: %v", d.timeout)
		case next > deadline:
			d.proc.Sleep(deadline.Sub(now))
			return d.timeoutError()
		}
		d.proc.Sleep(next.Sub(now))
	}
}

// timeoutError returns this release's error for a wait that exceeds --timeout.
func (d *drainer) timeoutError() error {
	if d.Drain.ExactWaitTimeout {
		return errors.New("context deadline exceeded")
	}
	return errors.New("timed out waiting for the condition")
}
