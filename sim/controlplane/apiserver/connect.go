package apiserver

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models the requests that an API server proxies to a kubelet (pkg/registry/core/pod/rest/log.go, subresources.go, and
// pkg/kubelet/client/kubelet_client.go, v1.36): logs, exec, attach and port-forward. Leaves out: Konnectivity.

// kubeletDialTimeout is the dial timeout for connections to kubelets (apiserver pkg/server/egressselector; the
// net.Dialer in client-go transport/cache.go).
const kubeletDialTimeout = 30 * time.Second

// proxyToKubelet forwards a log, exec, attach or portforward request to the kubelet on the pod's node.
func (q *request) proxyToKubelet(p *sim.Proc) (*api.Response, error) {
	obj, err := q.getObject(p)
	if err != nil {
		return nil, err
	}
	pod := obj.(*corev1.Pod)
	container, query, _ := strings.Cut(q.Path, "?")
	if container, err = q.targetContainerName(pod, container); err != nil {
		return nil, err
	}
	switch {
	case pod.Spec.NodeName != "":
	case q.Subresource == "log":
		return &api.Response{Status: 204}, nil
	default:
		return nil, apierrors.NewBadRequest(fmt.Sprintf("pod %s does not have a host assigned", pod.Name))
	}
	address, err := q.kubeletAddress(pod.Spec.NodeName, p)
	if err != nil {
		return nil, err
	}
	action := map[string]string{"log": "containerLogs", "exec": "exec", "attach": "attach",
		"portforward": "portForward"}[q.Subresource]
	path := "/" + action + "/" + pod.Namespace + "/" + pod.Name + "/" + container
	if query != "" {
		path += "?" + query
	}
	s := q.server
	if s.kubeletTransport == nil {
		s.kubeletTransport = hardware.NewTransport(s.process, hardware.TransportConfig{DialTimeout: kubeletDialTimeout,
			ReadIdleTimeout: 30 * time.Second, PingTimeout: 15 * time.Second})
	}
	answer, err := q.callKubelet(p, address, path)
	if err != nil && q.IsStreaming && q.UpgradesConnection() {
		return nil, proxyError(fmt.Sprintf("error dialing backend: %v", err))
	}
	if err != nil {
		plain, _, _ := strings.Cut(path, "?")
		return nil, proxyError(fmt.Sprintf("Get \"https://%s%s\": %v", address, plain, err))
	}
	resp := answer.(*api.Response)
	if resp.Status == 401 {
		if q.Subresource == "log" {
			return nil, apierrors.NewGenericServerResponse(401, "", schema.GroupResource{Resource: "pods/log"}, pod.Name, resp.Body, 0, false)
		}
		return nil, apierrors.NewInternalError(errors.New("unable to upgrade connection: " + resp.Body))
	}
	if resp.Status >= 400 {
		var reason metav1.StatusReason
		if resp.Status == 400 {
			reason = metav1.StatusReasonBadRequest
		}
		return nil, &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: int32(resp.Status),
			Reason:  reason,
			Message: resp.Body}}
	}
	return resp, nil
}

// targetContainerName returns the container that a request targets, defaulting to a pod's only container (upstream's
// validateContainer).
func (q *request) targetContainerName(pod *corev1.Pod, name string) (string, error) {
	var names []string
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		names = append(names, c.Name)
	}
	for i := range pod.Spec.EphemeralContainers {
		names = append(names, pod.Spec.EphemeralContainers[i].Name)
	}
	switch {
	case slices.Contains(names, name):
		return name, nil
	case name != "":
		return "", apierrors.NewBadRequest(fmt.Sprintf("container %s is not valid for pod %s", name, pod.Name))
	case len(pod.Spec.Containers) == 1 || q.Subresource == "portforward":
		return pod.Spec.Containers[0].Name, nil
	}
	return "", apierrors.NewBadRequest(fmt.Sprintf("a container name must be specified for pod %s, choose one of: %s",
		pod.Name, names))
}

// callKubelet sends a request to a kubelet and returns its response, relaying stream messages in both directions until
// then. --request-timeout applies to neither streams nor exec (upstream's BasicLongRunningRequestCheck).
func (q *request) callKubelet(p *sim.Proc, address, path string) (any, error) {
	ask := &api.Request{Verb: api.Get, Path: path, User: "kube-apiserver-kubelet-client", IsStreaming: q.IsStreaming}
	var err error
	if ask.TLS, err = q.server.kubeletTLS(address); err != nil {
		return nil, err
	}
	if !q.IsLongRunning() {
		return q.server.kubeletTransport.Do(p, address, ask, q.deadline.Sub(p.Now()))
	}
	if q.clientCall.Done() {
		return nil, sim.ErrCanceled
	}
	r := &kubeletStreamRelay{q.clientCall, sim.NewFuture[any]()}
	exchange := &hardware.ClientRequest{}
	q.server.kubeletTransport.StartWithoutDeadline(exchange, address, ask, r)
	q.clientCall.OnMessage(func(message any) {
		if message != nil { // an empty message is a ping
			exchange.Send(message)
		}
	})
	q.clientCall.OnCancel(func() {
		exchange.Cancel()
		r.OnEnd(nil, sim.ErrCanceled)
	})
	return r.result.Await(p, sim.NoTimeout)
}

// kubeletStreamRelay forwards a kubelet's stream messages to a client.
type kubeletStreamRelay struct {
	client *hardware.Call
	result *sim.Future[any]
}

// OnMessage implements hardware.ResponseHandler.
func (r *kubeletStreamRelay) OnMessage(msg any) { r.client.Send(msg) }

// OnEnd implements hardware.ResponseHandler.
func (r *kubeletStreamRelay) OnEnd(answer any, err error) { r.result.Resolve(answer, err) }

// kubeletAddress returns the host and port of a node's kubelet, using the node's first InternalIP (upstream's
// GetConnectionInfo).
func (q *request) kubeletAddress(name string, p *sim.Proc) (string, error) {
	nodes := q.server.newRequest(&api.Request{Verb: api.Get, Resource: api.Nodes, Name: name, ResourceVersion: "0"})
	obj, err := nodes.getObject(p)
	if err != nil {
		return "", err
	}
	node := obj.(*corev1.Node)
	for _, a := range node.Status.Addresses {
		if a.Type == corev1.NodeInternalIP {
			return fmt.Sprintf("%s:%d", a.Address, node.Status.DaemonEndpoints.KubeletEndpoint.Port), nil
		}
	}
	return "", proxyError("no preferred addresses found; known addresses: []")
}

// proxyError returns a 500 status error that has only a message.
func proxyError(message string) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: 500, Message: message}}
}
