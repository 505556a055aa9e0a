package apiserver

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/warnings"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models ComponentStatuses (pkg/registry/core/componentstatus, pkg/registry/core/rest/storage_core.go, v1.36): they are
// not stored, but computed by probing the controller manager and scheduler on the API server's own machine, and its
// etcd servers. Leaves out: the plain HTTP ports that were probed up to v1.19.

const componentProbeTimeout = 20 * time.Second // probeTimeOut in upstream's validator.go

func (s *Server) serveComponentStatuses(p *sim.Proc, call *hardware.Call, r *api.Request) {
	if r.Verb != api.Get && r.Verb != api.List {
		call.Fail(apierrors.NewMethodNotSupported(r.Resource.GroupResource(), string(r.Verb)))
		return
	}
	f, scope, err := newFilter(r)
	if err != nil {
		call.Fail(err)
		return
	}
	resp := &api.Response{Status: 200, Release: s.release}
	resp.Items = slices.DeleteFunc(s.componentStatuses(p), func(obj api.Object) bool {
		return scope.name != "" && obj.GetName() != scope.name || !f.matchesObject(obj)
	})
	if r.Verb == api.Get {
		if len(resp.Items) == 0 {
			call.Fail(apierrors.NewNotFound(r.Resource.GroupResource(), r.Name))
			return
		}
		resp.Object, resp.Items = resp.Items[0], nil
	}
	if deprecated := warnings.ForVersion(s.release, "v1", "ComponentStatus"); deprecated != "" {
		resp.Warnings = []string{deprecated}
	}
	s.addTableIfRequested(r, resp)
	call.Reply(resp)
}

func (s *Server) componentStatuses(p *sim.Proc) (list []api.Object) {
	add := func(name string, healthy bool, message, problem string) {
		status := corev1.ConditionTrue
		if !healthy {
			status = corev1.ConditionFalse
		}
		list = append(list, &corev1.ComponentStatus{Name: name,
			Conditions: []corev1.ComponentCondition{{Type: corev1.ComponentHealthy, Status: status, Message: message,
				Error: problem}}})
	}
	local := hardware.NewTransport(s.process, hardware.TransportConfig{DialTimeout: componentProbeTimeout})
	for _, c := range [...]struct{ name, address string }{
		{"controller-manager", "127.0.0.1:10257"}, {"scheduler", "127.0.0.1:10259"}} {
		answer, err := local.Do(p, c.address, &api.Request{Verb: api.Get, Path: "/healthz"}, componentProbeTimeout)
		if err != nil {
			add(c.name, false, fmt.Sprintf("Get \"https://%s/healthz\": %v", c.address, err), "")
			continue
		}
		resp := answer.(*api.Response)
		add(c.name, resp.Status < 400, resp.Body, "")
	}
	healthy := "ok"
	if !s.release.EtcdStatusSaysOK {
		healthy = `{"health":"true"}`
	}
	for i, endpoint := range s.options.etcdServers {
		client := raft.NewClient(s.process, raft.ClientConfig{Endpoints: []string{endpoint}, Credentials: s.etcdCredentials})
		if _, err := client.Range(p, &raft.RangeRequest{Key: []byte(etcdProbeKey)}, componentProbeTimeout); err != nil {
			add(fmt.Sprintf("etcd-%d", i), false, "", err.Error())
		} else {
			add(fmt.Sprintf("etcd-%d", i), true, healthy, "")
		}
	}
	return list
}
