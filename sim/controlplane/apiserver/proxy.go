package apiserver

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models the proxy subresource of pods, Services and nodes (ResourceLocation in pkg/registry/core, v1.36): the API
// server forwards a GET to a pod, a ready endpoint or a kubelet. Leaves out: other HTTP methods, and rewriting links in
// pages.

// proxy serves a request for [SCHEME:]NAME[:PORT]/proxy/PATH.
func (q *request) proxy(p *sim.Proc) (*api.Response, error) {
	parts := strings.Split(q.Name, ":")
	if len(parts) == 3 {
		parts = parts[1:]
	}
	address, err := q.proxyTarget(p, parts[0], strings.Join(parts[1:], ""))
	if err != nil {
		return nil, err
	}
	transport := hardware.NewTransport(q.server.process, hardware.TransportConfig{DialTimeout: kubeletDialTimeout})
	answer, err := transport.Do(p, address, &api.Request{Verb: api.Get, Path: q.Path}, q.deadline.Sub(p.Now()))
	transport.Close()
	page, ok := answer.(hardware.HTTPResponse)
	if !ok {
		return nil, apierrors.NewServiceUnavailable(fmt.Sprintf("error trying to reach service: %v", err))
	}
	status, body := page.HTTPStatus()
	return &api.Response{Status: status, Body: body}, nil
}

// proxyTarget returns the address to proxy to for the named pod, Service or node.
func (q *request) proxyTarget(p *sim.Proc, name, port string) (string, error) {
	if q.Resource == api.Nodes {
		return q.kubeletAddress(name, p)
	}
	obj, err := q.server.newRequest(&api.Request{Verb: api.Get, Resource: q.Resource, Namespace: q.Namespace,
		Name: name}).getObject(p)
	if err != nil {
		return "", err
	}
	if pod, ok := obj.(*corev1.Pod); ok {
		if pod.Status.PodIP == "" {
			return "", apierrors.NewBadRequest("address not allowed")
		}
		for _, c := range pod.Spec.Containers {
			if len(c.Ports) > 0 {
				port = cmp.Or(port, strconv.Itoa(int(c.Ports[0].ContainerPort)))
			}
		}
		return pod.Status.PodIP + ":" + cmp.Or(port, "80"), nil
	}
	for _, served := range obj.(*corev1.Service).Spec.Ports {
		if strconv.Itoa(int(served.Port)) == port {
			port = served.Name
		}
	}
	address, err := q.server.pickEndpoint(obj.(*corev1.Service), port)
	if err != nil {
		return "", apierrors.NewServiceUnavailable(err.Error())
	}
	return address, nil
}
