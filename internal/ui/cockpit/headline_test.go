package cockpit

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	_ "ksim/internal/testheap" // collects garbage less often
)

const (
	oneControlPlane    = "cluster: {topology: single, workers: 3}\n"
	threeControlPlanes = "cluster: {topology: stacked, controlPlanes: 3, workers: 3}\n"
	writeProbe         = "traffic: [{name: writes, api: write, every: 1s}]\n"
	userProbe          = "traffic: [{name: users, service: web, every: 500ms}]\n"
	webApplication     = `manifests:
  - "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 3, selector: {matchLabels: {app: web}},
    template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx, ports: [{containerPort: 80}]}]}}}}"
  - "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}"
`
)

// simulateSteps runs a scenario for three minutes. fields holds its cluster and further fields, and each step has the form
// "10s fault crash worker-1".
func simulateSteps(t *testing.T, fields string, steps ...string) *story.RunRecord {
	t.Helper()
	text := "ksim: 1\nname: test\nduration: 4m\n" + fields + "steps:\n"
	for _, step := range steps {
		at, command, _ := strings.Cut(step, " ")
		text += fmt.Sprintf("  - {at: %s, run: %q}\n", at, command)
	}
	parsed, err := scenario.Parse(scenario.Source{Name: "test.yaml", Data: []byte(text)})
	require.NoError(t, err)
	s, err := session.New(parsed, session.Options{Seed: 1})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	s.Advance(3*time.Minute, func() bool { return false })
	return s.Report()
}

// headlineAt returns the longest form of the status line.
func headlineAt(run *story.RunRecord, at time.Duration) string {
	return newFrame(run, at, nil).headlineVariants[0]
}

// changeTime returns the time of the last change of the given kind to a machine or node.
func changeTime(run *story.RunRecord, kind story.ChangeKind, name string) time.Duration {
	return run.IndexStates().At(kind, name, run.Start.Add(run.Duration)).Time.Sub(run.Start)
}

func TestAnAPIOutageEndsWhenWritesSucceed(t *testing.T) {
	t.Run("the load balancer notices late", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes+writeProbe, "10s fault crash cp-2 cp-3", "1m fault start cp-2")
		end := story.FormatClock(run.Traffic[0].Outages[0].End())
		assert.Contains(t, headlineAt(run, 40*time.Second), "API writes fail until "+end)
	})
	t.Run("readiness comes and goes", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s fault slow-disk role/etcd 3s")
		assert.Contains(t, headlineAt(run, 40*time.Second), "so writes fail.")
	})
}

func TestNodesAreNotReadyUntilTheLastOneIsReady(t *testing.T) {
	run := simulateSteps(t, threeControlPlanes, "10s fault crash lb-1", "75s fault crash worker-3", "80s fault start lb-1")
	assert.Contains(t, headlineAt(run, 70*time.Second), "worker-1..3 are NotReady.", "worker-3 never returns")
}

func TestAPartitionIsDescribedByItsSides(t *testing.T) {
	run := simulateSteps(t, threeControlPlanes, "10s fault partition cp-1,cp-2 cp-3", "30s fault partition cp-1 cp-2")
	assert.Contains(t, headlineAt(run, 20*time.Second), "cp-3 is cut off from cp-1 and cp-2: ")
	assert.Contains(t, headlineAt(run, 40*time.Second), "cp-1..3 are cut off from other machines: ")
}

func TestHealedFaultsAreNotReportedAsPresent(t *testing.T) {
	t.Run("partition", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s fault partition cp-1 cp-2,cp-3", "2m fault heal")
		justBeforeReady := changeTime(run, story.NodeChange, "cp-1") - 100*time.Millisecond
		assert.Contains(t, headlineAt(run, justBeforeReady), "after an earlier fault (at 0:10).")
	})
	t.Run("full disk", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s fault full-disk cp-1 cp-2", "2m fault heal")
		assert.Contains(t, headlineAt(run, 121*time.Second), "etcd on cp-1 and cp-2 does not run: ")
	})
}

func TestAPausedMachineSendsNoRequestsAndRunsNoPods(t *testing.T) {
	run := simulateSteps(t, oneControlPlane+webApplication+userProbe, "10s fault pause worker-1 --for 100s")
	require.Equal(t, "worker-1", run.Traffic[0].From)
	assert.NotContains(t, headlineAt(run, 12*time.Second), "are failing")
	assert.Contains(t, headlineAt(run, 90*time.Second), "worker-1 is paused until 1:50: 1 pod down")
}

func TestACommandIsNotBlamedForAnOutageThatPrecedesIt(t *testing.T) {
	run := simulateSteps(t, oneControlPlane+webApplication+userProbe, "10s kubectl scale deploy web --replicas=0",
		"30s kubectl set image deploy/web c=nginx:nope", "1m kubectl scale deploy web --replicas=2")
	assert.Regexp(t, `^All requests from users are failing: .*\(no endpoints\)\.$`, headlineAt(run, 90*time.Second))
}

func TestTheControllersOfAnIsolatedSingleControlPlaneStayActive(t *testing.T) {
	run := simulateSteps(t, oneControlPlane, "10s fault isolate cp-1")
	require.NotEmpty(t, run.IndexStates().NamesInState(story.NodeChange, story.NodeUnknown), "the controller manager marks the workers")
	for _, effect := range newFrame(run, 90*time.Second, nil).faultEffects {
		assert.NotContains(t, effect.Why, "is active")
	}
}

func TestAnElectionIsBlamedOnWhatHoldsItUp(t *testing.T) {
	run := simulateSteps(t, threeControlPlanes, "10s fault drop-link cp-1 cp-2 60%", "10s fault slow-disk cp-1 5ms", "10s fault crash cp-3")
	elections := 0
	for at := 15 * time.Second; at < time.Minute; at += 5 * time.Second {
		if headline := headlineAt(run, at); strings.Contains(headline, "elects a leader") {
			elections++
			assert.Contains(t, headline, "cp-1 has a lossy link to cp-2")
			assert.NotContains(t, headline, "fsync")
		}
	}
	assert.Positive(t, elections)
}

func TestATakeoverThatWaitsForTheAPIIsNotForecastWithTheLeaseDuration(t *testing.T) {
	run := simulateSteps(t, threeControlPlanes, "10s fault pause etcd@cp-1 --for 60s", "10s fault pause etcd@cp-2 --for 100s")
	var timeline, forecast strings.Builder
	for _, entry := range story.BuildTimeline(run) {
		fmt.Fprintln(&timeline, entry.Lines)
	}
	for _, entry := range story.Forecast(run, 30*time.Second) {
		fmt.Fprintln(&forecast, entry.What, entry.Setting)
	}
	require.Contains(t, timeline.String(), "whose Lease expired while no API server was ready")
	require.NotContains(t, timeline.String(), "leaseDurationSeconds")
	assert.Contains(t, forecast.String(), "takes over as")
	assert.NotContains(t, forecast.String(), "leaseDurationSeconds")
}

func TestOnlyTheMachinesBehindAnEffectAreBlamed(t *testing.T) {
	run := simulateSteps(t, "cluster: {topology: external, workers: 3}\n", "10s fault crash cp-1 cp-2 etcd-1")
	assert.Equal(t, "etcd-1 has been off since 0:10: etcd has 2 of 3 members and cannot lose another.", headlineAt(run, 30*time.Second))
}

func TestPausesOfDifferentLengthsDoNotShareAnEnd(t *testing.T) {
	run := simulateSteps(t, oneControlPlane, "10s fault pause worker-1 --for 20s", "10s fault pause worker-2 worker-3 --for 30s")
	assert.Contains(t, headlineAt(run, 20*time.Second), "worker-1..3 are paused (the last until 0:40).")
	assert.Contains(t, headlineAt(run, 35*time.Second), "worker-2 and worker-3 are paused until 0:40.")
}

func clusterWithBalancer(balancer string) string {
	return "cluster: {topology: stacked, workers: 3, loadBalancer: " + balancer + "}\n"
}

func TestADeadEndpointMakesTheAPIUnreachable(t *testing.T) {
	t.Run("machine off", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s fault crash lb-1", "20s fault pause kube-apiserver@cp-1 --for 20s")
		assert.Equal(t, "lb-1 has been off since 0:10: the API is unreachable at lb-1:6443.", headlineAt(run, 30*time.Second))
		assert.Equal(t, "API 3/3 !", newFrame(run, 15*time.Second, nil).headerCounters["API"].text)
	})
	t.Run("haproxy stopped", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes+webApplication, "10s ssh lb-1 systemctl stop haproxy")
		assert.Regexp(t, "^haproxy on lb-1 is stopped: the API is unreachable.*3 pods are running", headlineAt(run, 90*time.Second))
	})
	t.Run("a second time", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s ssh lb-1 systemctl stop haproxy", "30s ssh lb-1 systemctl start haproxy",
			"130s ssh lb-1 systemctl stop haproxy")
		assert.Contains(t, headlineAt(run, 140*time.Second), "the API is unreachable")
	})
	t.Run("no load balancer", func(t *testing.T) {
		run := simulateSteps(t, clusterWithBalancer("false"), "10s fault crash cp-1")
		assert.Contains(t, headlineAt(run, 30*time.Second), "the API is unreachable at cp-1:6443")
	})
	t.Run("pair", func(t *testing.T) {
		run := simulateSteps(t, clusterWithBalancer("{count: 2}"), "10s ssh lb-2 systemctl stop haproxy", "30s fault crash lb-1",
			"1m ssh lb-2 systemctl start haproxy", "90s ssh lb-2 systemctl stop keepalived")
		assert.NotContains(t, headlineAt(run, 20*time.Second), "unreachable", "only the standby is broken")
		assert.Contains(t, headlineAt(run, 40*time.Second), "haproxy on lb-2 is stopped: the API is unreachable until 1:00.")
		assert.NotContains(t, headlineAt(run, 80*time.Second), "unreachable", "the standby has taken over")
		assert.Contains(t, headlineAt(run, 100*time.Second), "keepalived on lb-2 is stopped: the API is unreachable")
	})
	for _, kind := range []string{"kube-vip", "keepalived", "per-node", "dns", "aws"} {
		t.Run(kind+" survives a machine", func(t *testing.T) {
			run := simulateSteps(t, clusterWithBalancer("{kind: "+kind+"}"), "10s fault crash cp-1")
			assert.NotContains(t, headlineAt(run, 5*time.Second), "unreachable")
			assert.NotContains(t, headlineAt(run, time.Minute), "unreachable")
		})
	}
}

func TestAnEndpointThatHasBeenReplacedIsNotCalledUnreachable(t *testing.T) {
	const redirect = `for m in admin worker-1 worker-2 worker-3; do ssh $m "echo 10.0.0.11 lb-1 >> /etc/hosts; systemctl restart kubelet"; done`
	t.Run("the workers become Ready again", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s fault crash lb-1", "80s "+redirect)
		assert.Contains(t, headlineAt(run, 75*time.Second), "unreachable")
		assert.NotContains(t, headlineAt(run, 110*time.Second), "unreachable")
	})
	t.Run("the workers stay Ready", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s fault crash lb-1", "15s "+redirect)
		assert.Contains(t, headlineAt(run, 12*time.Second), "unreachable")
		assert.NotContains(t, headlineAt(run, 20*time.Second), "unreachable")
		assert.NotContains(t, headlineAt(run, 140*time.Second), "unreachable")
	})
	t.Run("kubectl gets another server", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s fault crash lb-1",
			"15s kubectl config set-cluster kubernetes --server https://cp-1:6443")
		assert.NotContains(t, headlineAt(run, 20*time.Second), "unreachable")
	})
	t.Run("a kubelet gets another server", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s fault crash lb-1",
			`15s ssh worker-2 "sed -i s/lb-1/cp-1/ /etc/kubernetes/kubelet.conf; systemctl restart kubelet"`)
		assert.NotContains(t, headlineAt(run, 25*time.Second), "unreachable")
	})
}

func TestABlockedEndpointMakesTheAPIUnreachable(t *testing.T) {
	const unreachable = "The API is unreachable at lb-1:6443: "
	editHAProxy := func(script string) string {
		return `ssh lb-1 "sed -i '` + script + `' /etc/haproxy/haproxy.cfg; systemctl restart haproxy"`
	}
	for command, want := range map[string]string{
		"fault isolate lb-1":                                             "^lb-1 .*: the API is unreachable at lb-1:6443",
		"fault partition lb-1 cp-1,cp-2,cp-3":                            "^lb-1 is cut off from cp-1..3: the API is unreachable at lb-1:6443",
		"ssh lb-1 iptables -A INPUT -p tcp --dport 6443 -j DROP":         unreachable + "a firewall on lb-1 blocks the connection",
		"for m in cp-1 cp-2 cp-3; do fault drop-link lb-1 $m 100%; done": "(?i)the API is unreachable at lb-1:6443",
		editHAProxy("/bind/s/6443/6444/"):                                unreachable + "nothing listens there on lb-1",
		editHAProxy("/ server /s/6443/6444/"):                            unreachable + "haproxy on lb-1 has no working server",
		editHAProxy("s/mode tcp/mode http/"):                             unreachable + "haproxy on lb-1 has no working server",
	} {
		t.Run(command, func(t *testing.T) {
			run := simulateSteps(t, threeControlPlanes, "10s "+command)
			assert.NotContains(t, headlineAt(run, 5*time.Second), "unreachable")
			assert.Regexp(t, want, headlineAt(run, 25*time.Second))
			assert.Regexp(t, want, headlineAt(run, 150*time.Second))
		})
	}
	t.Run("until it is healed", func(t *testing.T) {
		run := simulateSteps(t, threeControlPlanes, "10s ssh lb-1 iptables -A INPUT -p tcp --dport 6443 -j DROP", "30s ssh lb-1 iptables -F")
		assert.Contains(t, headlineAt(run, 20*time.Second), "The API is unreachable until 0:30")
		assert.NotContains(t, headlineAt(run, 32*time.Second), "unreachable")
	})
	for _, command := range []string{"fault partition lb-1 cp-1,cp-2", "fault partition lb-1 worker-1,worker-2,worker-3"} {
		t.Run(command, func(t *testing.T) {
			run := simulateSteps(t, threeControlPlanes, "10s "+command)
			assert.NotContains(t, headlineAt(run, 30*time.Second), "unreachable", "some clients get through")
		})
	}
}

func TestWorkersReachTheAPIThroughEveryKindOfLocalProxy(t *testing.T) {
	for _, topology := range []string{"stacked-3-per-node", "stacked-3-per-node-haproxy", "stacked-3-per-node-k3s"} {
		run := simulateSteps(t, "cluster: {topology: "+topology+"}\n", "10s fault crash cp-1")
		assert.NotContains(t, headlineAt(run, 40*time.Second), "unreachable", topology)
	}
}

func TestAStoppedLocalProxyIsBlamedForItsNodeOnly(t *testing.T) {
	run := simulateSteps(t, clusterWithBalancer("{kind: per-node}")+webApplication, "10s ssh worker-1 systemctl stop nginx")
	assert.Equal(t, "nginx on worker-1 is stopped: 1 pod is running but not ready.", headlineAt(run, 90*time.Second))
}

func TestAClockThatMakesCertificatesLookExpiredIsBlamedForMissingLeaders(t *testing.T) {
	run := simulateSteps(t, threeControlPlanes, "10s fault skew-clock role/control-plane 9000h")
	assert.Regexp(t, "^The clock on cp-1..3 is off by .*: failed pods are not replaced", headlineAt(run, time.Minute))
}

func TestTimesAreTruncatedAsInTheStory(t *testing.T) {
	run := simulateSteps(t, oneControlPlane, "10s fault pause worker-1 --for 19970ms")
	assert.Equal(t, "worker-1 is paused until 0:29. At 0:29 worker-1 resumes.", headlineAt(run, 20*time.Second))
}

func TestACertificateThatOnlyLooksExpiredIsNotCalledExpired(t *testing.T) {
	run := simulateSteps(t, oneControlPlane, "10s fault skew-clock cp-1 9000h")
	for at := 30 * time.Second; at < time.Minute; at += 4 * time.Second {
		assert.Regexp(t, "^The clock on cp-1 is off by .*: failed pods are not replaced", headlineAt(run, at))
	}
}

func TestExpiredCertificatesAreBlamedForMissingLeadersOnSeveralControlPlaneNodes(t *testing.T) {
	run := simulateSteps(t, "cluster: {topology: stacked, workers: 3, certificateAge: 8759h58m}\n", "10s kubectl get nodes")
	assert.Regexp(t, "certificates? on .* expired: failed pods are not replaced", headlineAt(run, 2*time.Minute))
}

func TestPodsOfAPausedMachineAreFrozen(t *testing.T) {
	run := simulateSteps(t, threeControlPlanes+webApplication, "10s fault pause worker-1 --for 20s")
	stateOnWorker1 := func(at time.Duration) string {
		for _, pod := range newFrame(run, at, nil).pods {
			if pod.Node == "worker-1" {
				return pod.actualState.String()
			}
		}
		return "no pod"
	}
	assert.Equal(t, "frozen", stateOnWorker1(20*time.Second))
	assert.Equal(t, "running", stateOnWorker1(40*time.Second))
}

func TestAllIsNotWellWhileSomethingIsStuck(t *testing.T) {
	const (
		hold          = ` --type merge -p '{"metadata":{"finalizers":["example.com/x"]}}'; kubectl delete --wait=false `
		release       = ` --type merge -p '{"metadata":{"finalizers":null}}'`
		defineWidgets = `echo '{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",` +
			`"metadata":{"name":"widgets.example.com"},"spec":{"group":"example.com","scope":"Namespaced",` +
			`"names":{"kind":"Widget","plural":"widgets"},` +
			`"versions":[{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object"}}}]}}' | kubectl create -f -`
		createWidget = `echo '{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w"}}' | kubectl create -f -`
	)
	for _, c := range []struct{ command, repair, want string }{
		{"kubectl create ns a; kubectl -n a create cm c; kubectl -n a patch cm c" + hold + "ns a", "kubectl -n a patch cm c" + release,
			"^The namespace a is still Terminating: .*example.com/x"},
		{"kubectl create cm c; kubectl patch cm c" + hold + "cm c", "kubectl patch cm c" + release,
			"^configmap/default/c is still Terminating: .*example.com/x"},
		{defineWidgets + "; sleep 5; " + createWidget + "; kubectl patch widget w" + hold + "widget w", "kubectl patch widget w" + release,
			"^widget/default/w is still Terminating: .*example.com/x"},
		{"kubectl -n kube-system scale deploy/coredns --replicas=0", "kubectl -n kube-system scale deploy/coredns --replicas=2",
			"^coredns has no pods"},
		{"kubectl -n kube-system get ds kube-proxy -o yaml > saved; kubectl delete -f saved", "kubectl create -f saved",
			"^kube-proxy has no pods"},
		{"kubectl run p --image=nginx; sleep 5; kubectl patch pod p" + hold + "pod p", "kubectl patch pod p" + release,
			"^The pod p is still Terminating: .*example.com/x"},
		{"kubectl create quota q --hard=pods=0; sleep 2; kubectl create deploy db --image=nginx", "kubectl scale deploy db --replicas=0",
			"^db has 0 of 1 pods: .*exceeded quota"},
		{"kubectl set serviceaccount deploy/web nobody", "kubectl rollout undo deploy/web",
			`^The rollout of web is stuck: .*"nobody" not found`},
		{"kubectl -n kube-system set resources deploy/coredns --requests=cpu=900", "kubectl -n kube-system rollout undo deploy/coredns",
			"^coredns has a pod that is not ready: .*Insufficient cpu"},
	} {
		run := simulateSteps(t, "cluster: {addons: true}\n"+webApplication, "10s "+c.command, "90s "+c.repair)
		assert.Contains(t, headlineAt(run, 5*time.Second), "All is well", c.command)
		assert.Regexp(t, c.want, headlineAt(run, 80*time.Second))
		assert.Contains(t, headlineAt(run, 170*time.Second), "All is well", c.repair)
	}
}

func TestMissingPodsAreExplainedByTheDeletionOfTheirNamespace(t *testing.T) {
	run := simulateSteps(t, "cluster: {workers: 1}\n", "1s kubectl create ns a; kubectl -n a create deploy web --image=nginx",
		"10s fault crash worker-1; kubectl delete ns a --wait=false")
	assert.Contains(t, headlineAt(run, 30*time.Second), "web has 0 of 1 pods: its namespace is Terminating")
}
