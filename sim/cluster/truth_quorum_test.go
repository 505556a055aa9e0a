package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// timedRequest is one request from the administrator's machine on its own connection, together with its outcome.
type timedRequest struct {
	testRig         *testRig
	began           float64
	done            bool
	durationSeconds float64
	status          int
	err             string
}

func (r *testRig) sendRequest(request *api.Request) *timedRequest {
	request.User, request.UserAgent = "kubernetes-admin", "kubectl/v1.36.0"
	if r.proberProcess == nil {
		r.proberProcess = r.Machine(spec.AdminMachineName).StartProcess("kubectl", func(*hardware.Process) {})
	}
	a := &timedRequest{testRig: r, began: r.now()}
	t := hardware.NewTransport(r.proberProcess, hardware.TransportConfig{})
	t.Start(r.spec.APIHost()+":6443", request, 0, func(resp any, err error) {
		a.done, a.durationSeconds = true, r.now()-a.began
		if err != nil {
			a.err = err.Error()
		} else if answer, ok := resp.(*api.Response); ok {
			a.status = answer.Status
		}
		t.Close()
	})
	return a
}

// requireErrorAndRecord requires that the request finished with an error containing text, and records its duration.
func (r *timedRequest) requireErrorAndRecord(f *timelineMeasurements, name, text string) {
	r.testRig.t.Helper()
	require.True(r.testRig.t, r.done, "%s: no answer", name)
	require.Contains(r.testRig.t, r.err, text, name)
	f.set(name, r.durationSeconds)
}

func createConfigMapRequest(name string) *api.Request {
	return &api.Request{Verb: api.Create, Resource: api.ConfigMaps, Namespace: metav1.NamespaceDefault,
		Object: newTestConfigMap(name)}
}

func listPodsRequest(version string) *api.Request {
	return &api.Request{Verb: api.List, Resource: api.Pods, Namespace: metav1.NamespaceDefault, ResourceVersion: version}
}

func getPathRequest(path string) *api.Request { return &api.Request{Verb: api.Get, Path: path} }

// One API server without a liveness probe uses three external etcd members, two of which are killed for 240s. The
// recorded times include a second or two of kubectl startup and a slower etcd start. Here systemd restarts the managers
// after 5s; the recording's supervisor waited 0, 10 and 20s.
func TestTimelineQuorumLostUnderOneAPIServer(t *testing.T) {
	one := func() *spec.ClusterSpec {
		s := newClusterSpec(spec.TopologyExternal, spec.InstallSystemd, 4)
		removeMachines(s, "cp-2", "cp-3")
		s.LoadBalancer = nil
		return s
	}
	runTimelineTest(t, "08", one, func(r *testRig, f *timelineMeasurements) {
		mustCreate(t, r.Cluster, newDeployment("web", 4))
		r.advanceAndObserve(30 * time.Second)
		lost := []string{r.groundTruth.Etcd().Leader, r.etcdFollower()}
		r.sendRequest(getPathRequest("/healthz")) // prime the health check, whose result is cached for one second
		r.advanceAndObserve(300 * time.Millisecond)
		r.markFaultTime()
		for _, member := range lost {
			r.stopEtcd(member)
		}
		r.advanceAndObserve(300 * time.Millisecond)
		healthz, cached := r.sendRequest(getPathRequest("/healthz")), r.sendRequest(listPodsRequest("0"))
		r.advanceAndObserve(300 * time.Millisecond)
		first, list := r.sendRequest(createConfigMapRequest("first")), r.sendRequest(listPodsRequest(""))
		r.advanceAndObserve(time.Second)
		livez := r.sendRequest(getPathRequest("/livez"))
		r.advanceAndObserve(200 * time.Millisecond)
		readyz := r.sendRequest(getPathRequest("/readyz"))
		r.advanceAndObserve(13 * time.Second)
		require.Equal(t, 200, healthz.status, "the first second still 200")
		require.Empty(t, cached.err)
		first.requireErrorAndRecord(f, "create while the old leader is believed in", "etcdserver: request timed out")
		f.set("livez and readyz fail after", max(livez.durationSeconds, readyz.durationSeconds))
		require.Equal(t, []int{500, 500}, []int{livez.status, readyz.status})
		second, cached := r.sendRequest(createConfigMapRequest("second")), r.sendRequest(listPodsRequest("0"))
		r.advanceAndObserve(75 * time.Second)
		require.Empty(t, cached.err, "cached reads go on")
		second.requireErrorAndRecord(f, "create without a leader", "Timeout: request did not complete within requested timeout")
		list.requireErrorAndRecord(f, "list", "the server was unable to return a response in the time allotted")
		late := r.sendRequest(listPodsRequest("0"))
		r.advanceAndObserve(150 * time.Second)
		late.requireErrorAndRecord(f, "cached list of a cache that has lost etcd", "storage is (re)initializing")
		f.recordDelay(r, "KCM exits", "kube-controller-manager cp-1", "exit 1", 0)
		f.recordDelay(r, "scheduler exits", "kube-scheduler cp-1", "exit 1", 0)
		back := r.now()
		require.NoError(t, r.Systemd(lost[1]).Start("etcd"))
		write := r.sendRequest(createConfigMapRequest("third"))
		for ready := (&timedRequest{}); ready.status != 200 && r.now() < back+30; r.advanceAndObserve(100 * time.Millisecond) {
			if ready.done || ready.testRig == nil {
				ready = r.sendRequest(getPathRequest("/readyz"))
			}
		}
		f.set("ready after return", r.now()-back)
		r.advanceAndObserve(70 * time.Second)
		require.Empty(t, write.err)
		f.set("write after return", write.durationSeconds)
		for _, worker := range r.spec.Workers() {
			f.set("lease after return", r.secondsUntilLeaseRenewal(worker.Name, back))
		}
		f.recordLeaderFailovers(r, back)
		f.set("workers falsely Unknown", r.countUnreachableWorkers())
		f.set("pods deleted", float64(r.countObservations("pod ", "Running Terminating")))
		require.True(t, strings.HasPrefix(r.groundTruth.LeaseHolder("kube-scheduler"), "cp-"))
	})
}
