package containerd

import (
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
)

// Sandbox holds a pod's network namespace. The pod's containers are created in it.
type Sandbox struct {
	ID          string
	PodUID      types.UID
	Namespace   string
	Name        string // the pod's name
	Attempt     int
	Ready       bool
	IP          string // the pod's IP address; "" with the host network
	HostNetwork bool
	CreatedAt   time.Time
	// HostPorts are the container ports that have a hostPort. It is empty with the host network.
	HostPorts []corev1.ContainerPort
	// GracePeriod is the pod's terminationGracePeriodSeconds, which the kubelet stores in a label.
	GracePeriod *int64
	// ClusterDNS holds the cluster's name servers as the kubelet knew them when it created the sandbox.
	ClusterDNS []string
}

// SandboxNotFoundError returns the error for port forwarding to a sandbox that no longer exists.
func SandboxNotFoundError(id string) error {
	return fmt.Errorf("failed to find sandbox %q in store: not found", id)
}

// RunPodSandbox creates and starts a sandbox. The runtime sets ID, Ready, CreatedAt and IP, and copies the other fields from want.
func (r *Runtime) RunPodSandbox(p *sim.Proc, want Sandbox) (*Sandbox, error) {
	s := &want
	err := r.invokeCRICall(p, r.randomLatency(r.options.Latencies.RunSandbox), func() error {
		if r.machine.Disk().Full() {
			return fmt.Errorf("rpc error: code = Unknown desc = failed to reserve sandbox name: no space left on device")
		}
		if r.hasOpenedMetadataStore && !r.machine.Disk().Exists(metadataStorePath) {
			r.machine.ReportUnmodeled("removing /var/lib/containerd has no effect until containerd restarts",
				"a real containerd cannot start pods without its images and snapshots")
		}
		s.ID = r.newID("")
		s.Ready = true
		s.CreatedAt = r.machine.Clock().Now()
		if !s.HostNetwork {
			if err := r.setUpPodNetwork(); err != nil {
				return fmt.Errorf("rpc error: code = Unknown desc = failed to setup network for sandbox %q: %w", s.ID, err)
			}
			s.IP = r.allocateIP()
			if s.IP == "" {
				return errors.New("rpc error: code = Unknown desc = failed to setup network for sandbox: " +
					"no IP addresses available in range set")
			}
		}
		pod := r.pods[s.PodUID]
		if pod == nil {
			pod = &podRecord{uid: s.PodUID}
			r.pods[s.PodUID] = pod
			r.podsInCreationOrder = append(r.podsInCreationOrder, pod)
		}
		pod.sandboxes = append([]*Sandbox{s}, pod.sandboxes...)
		r.notifySubscribers(s.PodUID)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// StopPodSandbox kills the sandbox's running containers and releases its IP address. Stopping a sandbox that does not
// exist succeeds.
func (r *Runtime) StopPodSandbox(p *sim.Proc, id string) error {
	return r.invokeCRICall(p, time.Millisecond, func() error {
		s, pod := r.sandbox(id)
		if s == nil || !s.Ready {
			return nil
		}
		for _, c := range pod.containers {
			if c.SandboxID == id && c.State == ContainerRunning {
				r.kill(c, 137, "Error")
			}
		}
		s.Ready, s.IP = false, ""
		r.notifySubscribers(s.PodUID)
		return nil
	})
}

// RemovePodSandbox deletes a stopped sandbox and its containers.
func (r *Runtime) RemovePodSandbox(p *sim.Proc, id string) error {
	return r.invokeCRICall(p, time.Millisecond, func() error {
		s, pod := r.sandbox(id)
		if s == nil {
			return nil
		}
		for _, c := range pod.containers {
			if c.SandboxID == id {
				c.remove()
			}
		}
		for i, other := range pod.sandboxes {
			if other == s {
				pod.sandboxes = append(pod.sandboxes[:i:i], pod.sandboxes[i+1:]...)
				break
			}
		}
		if len(pod.sandboxes) == 0 {
			r.forgetPod(pod)
		}
		r.markChanged()
		return nil
	})
}

// PodUIDForIP returns the UID of the pod with the given IP address, or "" if there is none.
func (r *Runtime) PodUIDForIP(address string) types.UID {
	for _, pod := range r.podsInCreationOrder {
		for _, s := range pod.sandboxes {
			if s.Ready && s.IP == address {
				return s.PodUID
			}
		}
	}
	return ""
}

func (r *Runtime) forgetPod(pod *podRecord) {
	delete(r.pods, pod.uid)
	for i, other := range r.podsInCreationOrder {
		if other == pod {
			r.podsInCreationOrder = append(r.podsInCreationOrder[:i:i], r.podsInCreationOrder[i+1:]...)
			return
		}
	}
}

func (r *Runtime) sandbox(id string) (*Sandbox, *podRecord) {
	for _, pod := range r.podsInCreationOrder {
		if s := pod.sandbox(id); s != nil {
			return s, pod
		}
	}
	return nil, nil
}

// sandbox returns the pod's sandbox with the given ID. It returns nil if there is none or pod is nil.
func (pod *podRecord) sandbox(id string) *Sandbox {
	if pod != nil {
		for _, s := range pod.sandboxes {
			if s.ID == id {
				return s
			}
		}
	}
	return nil
}

// PodStatus lists a pod's sandboxes and containers, newest first. The slices must not be modified.
type PodStatus struct {
	UID        types.UID
	Sandboxes  []*Sandbox
	Containers []*Container
}

// PodStatus returns a pod's sandboxes and containers, or ErrUnavailable if the daemon is down. It takes no virtual time,
// because the real call returns within a millisecond.
func (r *Runtime) PodStatus(uid types.UID) (PodStatus, error) {
	if r.daemon == nil {
		return PodStatus{}, r.UnavailableError()
	}
	if pod := r.pods[uid]; pod != nil {
		return PodStatus{uid, pod.sandboxes, pod.containers}, nil
	}
	return PodStatus{UID: uid}, nil
}

// Pods returns the status of all pods, in the order in which they were first started.
func (r *Runtime) Pods() ([]PodStatus, error) {
	if r.daemon == nil {
		return nil, r.UnavailableError()
	}
	all := make([]PodStatus, 0, len(r.podsInCreationOrder))
	for _, pod := range r.podsInCreationOrder {
		all = append(all, PodStatus{pod.uid, pod.sandboxes, pod.containers})
	}
	return all, nil
}
