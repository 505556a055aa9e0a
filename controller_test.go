package ksim_test

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"ksim"
)

// secretController returns a controller that creates a Secret for every ConfigMap.
func secretController() ksim.Controller {
	return ksim.Controller{
		Name:    "copier",
		Machine: "worker-1",
		For:     &corev1.ConfigMap{},
		Owns:    []ksim.Object{&corev1.Secret{}},
		Reconcile: func(c *ksim.Client, key types.NamespacedName) (time.Duration, error) {
			var configMap corev1.ConfigMap
			err := c.Get(key, &configMap)
			if err == nil {
				owner := metav1.NewControllerRef(&configMap, corev1.SchemeGroupVersion.WithKind("ConfigMap"))
				err = c.Create(&corev1.Secret{
					Namespace: key.Namespace, Name: key.Name, OwnerReferences: []metav1.OwnerReference{*owner}})
			}
			if apierrors.IsNotFound(err) || apierrors.IsAlreadyExists(err) {
				return 0, nil
			}
			return 0, err
		},
	}
}

// startWithReconciler starts a cluster with a controller that calls reconcile for the Namespace default.
func startWithReconciler(t *testing.T, reconcile func(*ksim.Client) (time.Duration, error)) *ksim.Cluster {
	t.Helper()
	return startTestCluster(t, ksim.Options{Controllers: []ksim.Controller{{
		Name: "test",
		For:  &corev1.Namespace{},
		Reconcile: func(c *ksim.Client, key types.NamespacedName) (time.Duration, error) {
			if key.Name != "default" {
				return 0, nil
			}
			return reconcile(c)
		},
	}}})
}

func TestControllerIsAffectedByFaults(t *testing.T) {
	for _, tt := range []struct{ fault, repair string }{
		{"fault crash worker-1", "fault start worker-1"},
		{"fault reboot worker-1", "true"},
		{"fault isolate worker-1", "fault heal"},
		{"fault pause worker-1 --for 30s", "true"},
		{"ssh worker-1 kill $(ssh worker-1 ps aux | awk '/copier/ {print $2}')", "true"},
	} {
		t.Run(tt.fault, func(t *testing.T) {
			cluster := startTestCluster(t, ksim.Options{Controllers: []ksim.Controller{secretController()}})
			const find = "kubectl get secret one --ignore-not-found -o name"
			mustExec(t, cluster, "sleep 5; "+tt.fault)
			mustExec(t, cluster, "sleep 2; kubectl create configmap one; sleep 2")
			assert.Empty(t, mustExec(t, cluster, find))
			mustExec(t, cluster, tt.repair+"; sleep 180")
			assert.Equal(t, "secret/one\n", mustExec(t, cluster, find))
		})
	}
}

func TestOwnedObjectChangeReconcilesOwner(t *testing.T) {
	cluster := startTestCluster(t, ksim.Options{Controllers: []ksim.Controller{secretController()}})
	mustExec(t, cluster, "kubectl create configmap one && sleep 1 && kubectl delete secret one --wait=false")
	mustExec(t, cluster, "sleep 1; kubectl get secret one")
}

const widgetDefinition = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`

func TestAControllerReconcilesCustomResources(t *testing.T) {
	newWidget := func() *unstructured.Unstructured { return unstructuredOf("example.com/v1", "Widget") }
	cluster := startTestCluster(t, ksim.Options{Controllers: []ksim.Controller{{
		Name: "widgets",
		For:  newWidget(),
		Reconcile: func(c *ksim.Client, key types.NamespacedName) (time.Duration, error) {
			widget := newWidget()
			if err := c.Get(key, widget); err != nil {
				return 0, err
			}
			widget.Object["status"] = map[string]any{"phase": "Done", "parts": 3, "colors": []string{"red"}}
			return 0, c.UpdateStatus(widget)
		},
	}}})
	phase := mustExec(t, cluster, `kubectl apply -f - > /dev/null <<END
`+widgetDefinition+`END
sleep 15
echo '{"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "one"}}' | kubectl create -f - > /dev/null
sleep 1
kubectl get widget one -o jsonpath='{.status.phase}'`)
	assert.Equal(t, "Done", phase)
	notices, err := cluster.Unmodeled()
	require.NoError(t, err)
	assert.Empty(t, notices, "Widgets have an operator")
}

// The slow pod makes the cluster miss the scenario's clock, so the runner starts over with another kernel.
func TestAControllerCountsAsOperatorAfterALateStart(t *testing.T) {
	const widget = `{apiVersion: example.com/v1, kind: Widget, metadata: {name: one}}`
	const slowPod = `{apiVersion: v1, kind: Pod, metadata: {name: slow},
  spec: {initContainers: [{name: wait, image: busybox, command: [sleep, "150"]}], containers: [{name: c, image: nginx}]}}`
	text := fmt.Appendf([]byte(smallScenario), "manifests: [%q, %q, %q]", widgetDefinition, slowPod, widget+"\n")
	s, err := ksim.Parse(text, "clock=2026-03-14T09:00:00Z")
	require.NoError(t, err)
	result, err := ksim.Run(t.Context(), s, ksim.Options{Controllers: []ksim.Controller{{
		Name:      "widgets",
		For:       unstructuredOf("example.com/v1", "Widget"),
		Reconcile: func(*ksim.Client, types.NamespacedName) (time.Duration, error) { return 0, nil },
	}}})
	require.NoError(t, err)
	require.True(t, result.Passed, result.Expectations)
	assert.Empty(t, result.Unmodeled)
}

func TestRunFailsIfAControllersKindIsNeverDefined(t *testing.T) {
	controller := secretController()
	controller.Owns = []ksim.Object{unstructuredOf("example.com/v1", "Widgit")}
	_, err := ksim.Run(t.Context(), parse(t), ksim.Options{Controllers: []ksim.Controller{controller}})
	assert.ErrorContains(t, err, `no matches for kind "Widgit"`)
}

func TestAControllerCannotUseAKindThatTheReleaseLacks(t *testing.T) {
	controller := secretController()
	controller.Owns = []ksim.Object{&networkingv1.ServiceCIDR{}}
	options := ksim.Options{Controllers: []ksim.Controller{controller}}
	_, err := ksim.Run(t.Context(), parse(t, "kubernetes=v1.28"), options)
	assert.ErrorContains(t, err, `no matches for kind "ServiceCIDR" in Kubernetes v1.28`)
	_, err = ksim.Run(t.Context(), parse(t), options)
	assert.NoError(t, err)
}

func TestRunWarnsAboutKeysThatStillFail(t *testing.T) {
	calls := map[string]int{}
	controller := ksim.Controller{Name: "test", For: &corev1.Namespace{},
		Reconcile: func(_ *ksim.Client, key types.NamespacedName) (time.Duration, error) {
			calls[key.Name]++
			if key.Name == "kube-public" || calls[key.Name] == 1 {
				return 0, errors.New("broken")
			}
			return 0, nil
		}}
	result, err := ksim.Run(t.Context(), parse(t), ksim.Options{Controllers: []ksim.Controller{controller}})
	require.NoError(t, err)
	assert.Contains(t, result.Warnings, `controller "test": the last Reconcile failed for 1 key, such as kube-public: broken`)
}

// runWithSteps runs a controller on worker-1 in a scenario with the given steps, and returns the warnings as one string.
func runWithSteps(t *testing.T, controller ksim.Controller, steps string, settings ...string) string {
	t.Helper()
	s, err := ksim.Parse([]byte("ksim: 1\nname: test\nduration: 30s\ncluster: {workers: 1}\nsteps: ["+steps+"]\n"), settings...)
	require.NoError(t, err)
	controller.Machine = "worker-1"
	result, err := ksim.Run(t.Context(), s, ksim.Options{Controllers: []ksim.Controller{controller}})
	require.NoError(t, err)
	return strings.Join(result.Warnings, "\n")
}

func TestRunDoesNotWarnAboutAKeyThatWasDeletedWhileTheControllerWasDown(t *testing.T) {
	controller := ksim.Controller{Name: "test", For: &corev1.Secret{},
		Reconcile: func(*ksim.Client, types.NamespacedName) (time.Duration, error) { return 0, errors.New("broken") }}
	const createAndKill = "{at: 1s, run: kubectl create secret generic a}, {at: 5s, run: ssh worker-1 pkill test}"
	assert.Contains(t, runWithSteps(t, controller, createAndKill), "such as default/a")
	assert.NotContains(t, runWithSteps(t, controller, createAndKill+", {run: kubectl delete secret a}"), "default/a")
}

func TestRunWarnsAboutAControllerThatNeverStarted(t *testing.T) {
	for _, kind := range []ksim.Object{&corev1.Secret{}, unstructuredOf("example.com/v1", "Widget")} {
		controller := secretController()
		controller.For = kind
		assert.Contains(t, runWithSteps(t, controller, "{at: 0s, run: fault crash worker-1}"), "has reconciled nothing")
	}
	assert.Empty(t, runWithSteps(t, secretController(), "{at: 1s, run: date}"))
}

func TestRunWarnsAboutAControllerThatDiedBeforeItsFirstObject(t *testing.T) {
	controller := secretController()
	controller.For = &corev1.ResourceQuota{}
	warnings := runWithSteps(t, controller, "{at: 1s, run: fault crash worker-1}, {run: kubectl create quota a --hard pods=1}")
	assert.Contains(t, warnings, "has reconciled nothing: it has seen no object of its kind while it was running")
}

func TestRunDoesNotBlameAMissingKindForAControllerThatIsDown(t *testing.T) {
	controller := secretController()
	controller.For = unstructuredOf("example.com/v1", "Widget")
	steps := fmt.Sprintf("{at: 1s, run: fault crash worker-1}, {run: %q}", "kubectl apply -f - <<END\n"+widgetDefinition+"END")
	assert.Contains(t, runWithSteps(t, controller, steps), "has reconciled nothing: it was not running")
}

func TestRunWarnsWhileAWatchedKindIsNoLongerServed(t *testing.T) {
	const (
		warning = `watches kind "Widget" in version "example.com/v1", which the cluster no longer serves`
		serve   = `kubectl patch crd widgets.example.com --type json -p '[{"op": "replace", "path": "/spec/versions/0/served", "value": %t}]'`
	)
	controller := secretController()
	controller.For = unstructuredOf("example.com/v1", "Widget")
	runAfterDefinition := func(script string, settings ...string) string {
		steps := fmt.Sprintf("{run: %q}, {at: 15s, run: %q}", "kubectl apply -f - <<END\n"+widgetDefinition+"END", script)
		return runWithSteps(t, controller, steps, settings...)
	}
	assert.Contains(t, runAfterDefinition("kubectl delete crd widgets.example.com"), warning)
	assert.Contains(t, runAfterDefinition("kubectl delete crd widgets.example.com", "watch-cache=false"), warning)
	assert.Contains(t, runAfterDefinition(fmt.Sprintf(serve, false)), warning)
	assert.NotContains(t, runAfterDefinition(fmt.Sprintf(serve+"; sleep 3; "+serve, false, true)), warning)
}

func unstructuredOf(apiVersion, kind string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": apiVersion, "kind": kind}}
}

func TestTheClientReadsAndWrites(t *testing.T) {
	var kept *ksim.Client
	cluster := startWithReconciler(t, func(c *ksim.Client) (time.Duration, error) {
		configMap := &corev1.ConfigMap{Namespace: "default", Name: "one"}
		assert.NoError(t, c.Create(configMap))
		stale := configMap.DeepCopy()
		configMap.Labels = map[string]string{"a": "b"}
		assert.NoError(t, c.Update(configMap))
		assert.True(t, apierrors.IsConflict(c.Update(stale)))

		configMap.Labels["a"] = "changed only here"
		found, err := c.List(&corev1.ConfigMap{}, "", labels.SelectorFromSet(labels.Set{"a": "b"}))
		assert.NoError(t, err)
		assert.Len(t, found, 1)

		assert.NoError(t, c.Delete(configMap))
		assert.True(t, apierrors.IsNotFound(c.Delete(configMap)))
		assert.Error(t, c.UpdateStatus(configMap))
		assert.Error(t, c.Create(nil))
		assert.Error(t, c.Create(&corev1.ConfigMap{}))
		assert.Error(t, c.Get(types.NamespacedName{}, &corev1.Node{}))
		kept = c
		return 0, nil
	})
	require.NoError(t, cluster.Advance(time.Second))
	require.NotNil(t, kept)
	assert.ErrorContains(t, kept.Get(types.NamespacedName{Name: "cp-1"}, &corev1.Node{}), "only during")
}

// startWithClient starts a cluster with a controller whose name resembles that of a built-in component. use runs a function in one
// call of the controller's Reconcile.
func startWithClient(t *testing.T, settings ...string) (cluster *ksim.Cluster, use func(func(*ksim.Client))) {
	t.Helper()
	var pending func(*ksim.Client)
	cluster, err := ksim.Start(parse(t, settings...), ksim.Options{Controllers: []ksim.Controller{{
		Name: "kube-green",
		For:  &corev1.Namespace{},
		Reconcile: func(c *ksim.Client, _ types.NamespacedName) (time.Duration, error) {
			if pending != nil {
				pending(c)
				pending = nil
			}
			return time.Second, nil
		},
	}}})
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster, func(f func(*ksim.Client)) {
		pending = f
		require.NoError(t, cluster.Advance(3*time.Second))
		require.Nil(t, pending)
	}
}

func TestAControllersJobThatIsNotSimulatedGivesANotice(t *testing.T) {
	cluster, use := startWithClient(t)
	job := &batchv1.Job{Namespace: "default", Name: "migrate"}
	job.Spec.Template.Spec = corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever,
		Containers: []corev1.Container{{Name: "main", Image: "example", Command: []string{"/migrate"}}}}
	use(func(c *ksim.Client) { assert.NoError(t, c.Create(job)) })
	notices, err := cluster.Unmodeled()
	require.NoError(t, err)
	require.Len(t, notices, 1)
	assert.Contains(t, notices[0].What, "ksim does not run migrate")
}

func TestAnUpdateToAProgramThatIsNotSimulatedGivesANotice(t *testing.T) {
	cluster, use := startWithClient(t)
	cronJob := &batchv1.CronJob{Namespace: "default", Name: "nightly", Spec: batchv1.CronJobSpec{Schedule: "@daily"}}
	cronJob.Spec.JobTemplate.Spec.Template.Spec = corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever,
		Containers: []corev1.Container{{Name: "main", Image: "busybox", Command: []string{"true"}}}}
	use(func(c *ksim.Client) {
		assert.NoError(t, c.Create(cronJob))
		cronJob.Spec.JobTemplate.Spec.Template.Spec.Containers[0].Command = []string{"/migrate"}
		assert.NoError(t, c.Update(cronJob))
	})
	notices, err := cluster.Unmodeled()
	require.NoError(t, err)
	require.Len(t, notices, 1)
	assert.Contains(t, notices[0].What, "ksim does not run migrate")
}

func TestAnInvalidSelectorIsRefused(t *testing.T) {
	_, use := startWithClient(t)
	use(func(c *ksim.Client) {
		_, err := c.List(&corev1.Pod{}, "", labels.SelectorFromValidatedSet(labels.Set{"a": "bad value!"}))
		assert.True(t, apierrors.IsBadRequest(err), "%v", err)
	})
}

func namedWidget(name string) *unstructured.Unstructured {
	widget := unstructuredOf("example.com/v1", "Widget")
	widget.SetNamespace("default")
	widget.SetName(name)
	return widget
}

func TestAControllersWritesAreCheckedLikeThoseOfARealClient(t *testing.T) {
	cluster, use := startWithClient(t, "kubernetes=v1.24")
	mustExec(t, cluster, "kubectl apply -f - <<END\n"+widgetDefinition+"END\nkubectl create service loadbalancer one --tcp 80; sleep 1")
	meta := metav1.ObjectMeta{Namespace: "default", Name: "one"}
	use(func(c *ksim.Client) {
		widget := namedWidget("one")
		assert.NoError(t, c.Create(widget))
		assert.ErrorContains(t, c.Update(namedWidget("one")), "must be specified for an update")
		assert.ErrorContains(t, c.UpdateStatus(namedWidget("one")), "must be specified for an update")

		copied := widget.DeepCopy()
		copied.SetName("copy")
		assert.ErrorContains(t, c.Create(copied), "resourceVersion should not be set")

		malformed := namedWidget("malformed")
		malformed.Object["metadata"].(map[string]any)["labels"] = map[string]any{"a": 1}
		assert.ErrorContains(t, c.Create(malformed), "cannot unmarshal number")

		configMap := &corev1.ConfigMap{ObjectMeta: meta, Data: map[string]string{"a": "b"}}
		owner := metav1.OwnerReference{APIVersion: "example.com/v1", Kind: "Widget", Name: "one", UID: widget.GetUID()}
		configMap.OwnerReferences = []metav1.OwnerReference{owner, owner}
		assert.NoError(t, c.Create(configMap))
		assert.Len(t, configMap.OwnerReferences, 1)

		pod := &corev1.Pod{ObjectMeta: meta}
		pod.Spec.Containers = []corev1.Container{{Name: "c", Image: "nginx"}}
		pod.Spec.SchedulingGates = []corev1.PodSchedulingGate{{Name: "wait"}}
		assert.NoError(t, c.Create(pod))
		assert.Empty(t, pod.Spec.SchedulingGates, "v1.24 has no such field")

		service := &corev1.Service{ObjectMeta: meta}
		service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "lb.example.com"}}
		assert.ErrorContains(t, c.UpdateStatus(service), "must be a valid IP address")
	})
	assert.Contains(t, mustExec(t, cluster, "kubectl get configmap one -o yaml --show-managed-fields"), "manager: kube-green")
	notices, err := cluster.Unmodeled()
	require.NoError(t, err)
	assert.Contains(t, fmt.Sprint(notices), "ksim only stores a Widget")
}

func TestAControllerCanUseASubresourceThatIsAddedLater(t *testing.T) {
	cluster, use := startWithClient(t)
	withoutStatus := strings.Replace(widgetDefinition, "subresources: {status: {}}", "", 1)
	mustExec(t, cluster, "kubectl apply -f - <<END\n"+withoutStatus+"END\nsleep 1")
	widget := namedWidget("one")
	use(func(c *ksim.Client) {
		assert.NoError(t, c.Create(widget))
		assert.True(t, apierrors.IsNotFound(c.UpdateStatus(widget)))
	})
	mustExec(t, cluster, "kubectl apply -f - <<END\n"+widgetDefinition+"END")
	use(func(c *ksim.Client) { assert.NoError(t, c.UpdateStatus(widget)) })
}

func TestAHugeRequeueDelayNeverEnds(t *testing.T) {
	calls := 0
	cluster := startWithReconciler(t, func(*ksim.Client) (time.Duration, error) {
		calls++
		if calls > 1 {
			return 0, nil
		}
		return math.MaxInt64, nil
	})
	require.NoError(t, cluster.Advance(time.Minute))
	assert.Equal(t, 1, calls)
}

func TestReconcileIsRetriedAndRequeued(t *testing.T) {
	var calls []time.Time
	cluster := startWithReconciler(t, func(c *ksim.Client) (time.Duration, error) {
		calls = append(calls, c.Now())
		if len(calls) == 1 {
			return 0, errors.New("not yet")
		}
		return time.Minute, nil
	})
	require.NoError(t, cluster.Advance(90*time.Second))
	require.Len(t, calls, 3)
	assert.Equal(t, 5*time.Millisecond, calls[1].Sub(calls[0]))
	assert.Equal(t, time.Minute, calls[2].Sub(calls[1]))

	events, err := cluster.Events()
	require.NoError(t, err)
	assert.True(t, slices.ContainsFunc(events, func(e ksim.Event) bool {
		return e.Reason == "ReconcileError" && e.Component == "test" && e.Message == "default: not yet"
	}))
}

func TestAPanicInAControllerIsAnError(t *testing.T) {
	cluster := startWithReconciler(t, func(*ksim.Client) (time.Duration, error) { panic("my bug") })
	err := cluster.Advance(time.Second)
	assert.ErrorContains(t, err, "my bug")
	assert.ErrorContains(t, err, " at 0:00.")
	_, err = cluster.Exec("true")
	assert.ErrorContains(t, err, "my bug")
}

func TestGoexitInAControllerEndsTheSimulation(t *testing.T) {
	cluster := startWithReconciler(t, func(*ksim.Client) (time.Duration, error) {
		runtime.Goexit()
		return 0, nil
	})
	var caller sync.WaitGroup
	caller.Go(func() { _ = cluster.Advance(time.Second) }) // Goexit ends this goroutine, too.
	caller.Wait()
	assert.ErrorContains(t, cluster.Advance(time.Second), "runtime.Goexit")
}

func TestCloseInterruptsCallInProgress(t *testing.T) {
	var cluster *ksim.Cluster
	cluster = startWithReconciler(t, func(*ksim.Client) (time.Duration, error) {
		assert.ErrorContains(t, cluster.Advance(time.Second), "busy")
		cluster.Close()
		return 0, nil
	})
	assert.ErrorIs(t, cluster.Advance(24*time.Hour), ksim.ErrClosed)
}

func TestInvalidControllersAreRefused(t *testing.T) {
	for _, tt := range []struct {
		want  string
		spoil func(*ksim.Controller)
	}{
		{"DNS label", func(c *ksim.Controller) { c.Name = "" }},
		{"component", func(c *ksim.Controller) { c.Name = "kubelet" }},
		{"component", func(c *ksim.Controller) { c.Name = "etcd" }},
		{"no machine", func(c *ksim.Controller) { c.Machine = "worker-9" }},
		{"no Reconcile", func(c *ksim.Controller) { c.Reconcile = nil }},
		{"is nil", func(c *ksim.Controller) { c.For = nil }},
		{"needs an apiVersion", func(c *ksim.Controller) { c.Owns = []ksim.Object{&unstructured.Unstructured{}} }},
		{"only in the version autoscaling/v2", func(c *ksim.Controller) { c.For = &autoscalingv1.HorizontalPodAutoscaler{} }},
		{"only in the version autoscaling/v2", func(c *ksim.Controller) { c.For = unstructuredOf("autoscaling/v1", "HorizontalPodAutoscaler") }},
		{`no kind "Deploymnt"`, func(c *ksim.Controller) { c.For = unstructuredOf("apps/v1", "Deploymnt") }},
		{"no namespace", func(c *ksim.Controller) { c.For.SetNamespace("shop") }},
		{"must be empty", func(c *ksim.Controller) { c.For = &corev1.Pod{Spec: corev1.PodSpec{NodeName: "worker-1"}} }},
		{"no subresource other than status", func(c *ksim.Controller) { c.For = &corev1.Binding{} }},
		{"duplicate name", func(*ksim.Controller) {}},
	} {
		controller := secretController()
		tt.spoil(&controller)
		_, err := ksim.Start(parse(t), ksim.Options{Controllers: []ksim.Controller{controller, controller}})
		assert.ErrorContains(t, err, tt.want)
	}
}
