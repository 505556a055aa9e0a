package ksim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"ksim/internal/report/story"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/shell"
)

// Controller is a controller of your own that runs inside the simulation, in the style of controller-runtime.
//
// It is a process on a simulated machine, with the rights of a cluster administrator. Its watches and requests cross the
// simulated network to an API server, so faults delay or break them like those of the built-in components. It dies
// with its machine, starts again when the machine has booted, and then reconciles every object. If only the process
// ends, it is restarted after ten seconds. There is no leader election. Its connections do not check certificates, so
// expired ones do not affect it directly.
type Controller struct {
	// Name is the name of the process, and the Component of its events. It must be a DNS label.
	Name string
	// Machine is where the controller runs, such as "worker-1". The default is "admin", the administrator's machine.
	Machine string
	// For is an empty object of the kind to reconcile, such as &corev1.Pod{}. It is watched in all namespaces. For a
	// custom resource, the controller waits until its CustomResourceDefinition is established, and records an event with
	// the reason "WatchError" every ten seconds until then. [Run] fails if it is still waiting at the end. The same
	// holds for a built-in kind that the cluster's Kubernetes release lacks. If the kind stops being served later,
	// each failed list records such an event too, and Run warns about it.
	For Object
	// Owns lists kinds of objects that the controller creates. When one of them changes, its controlling owner is
	// reconciled, if that is of the kind For.
	Owns []Object
	// Reconcile is called with the key of an object that was added, changed or deleted, for one key at a time. If it
	// returns an error, an event with the reason "ReconcileError" is recorded, and the key is retried with client-go's
	// backoff (5 ms, doubling up to 1000 s). Otherwise a positive requeueAfter asks for another call after that virtual
	// time, which is at least a millisecond.
	//
	// Virtual time passes only in the methods of the Client. To keep the simulation deterministic, Reconcile must not
	// start goroutines, read the real clock, or depend on random numbers or the order of a map. It should keep its state
	// in API objects: Go variables survive a simulated crash, which real memory would not. Return an error
	// instead of retrying in a loop: an invalid request takes no virtual time, and nothing can interrupt such a loop.
	//
	// If the process dies during a request, that call does not return: a panic unwinds Reconcile, which must not recover
	// it. Any other panic ends the simulation with an error. runtime.Goexit, which t.Fatal calls, ends the simulation and
	// also the goroutine that is running it.
	Reconcile func(c *Client, key types.NamespacedName) (requeueAfter time.Duration, err error)
}

const (
	controllerRestartDelay = 10 * time.Second // matches RestartSec in the kubelet's systemd unit
	discoveryInterval      = 10 * time.Second // how often controller-runtime retries a watch on an unknown kind
	minRequeueAfter        = time.Millisecond // prevents a requeue loop from stalling virtual time
)

func validateControllers(controllers []Controller, cluster *spec.ClusterSpec) error {
	type process struct{ name, machine string }
	seen := map[process]bool{}
	for _, c := range controllers {
		if err := c.validate(cluster); err != nil {
			return fmt.Errorf("controller %q: %w", c.Name, err)
		}
		p := process{c.Name, c.machineName()}
		if seen[p] {
			return fmt.Errorf("controller %q: duplicate name on %s", p.name, p.machine)
		}
		seen[p] = true
	}
	return nil
}

func (c Controller) validate(cluster *spec.ClusterSpec) error {
	if len(validation.IsDNS1123Label(c.Name)) > 0 {
		return errors.New("the name must be a DNS label, such as pod-labeler")
	}
	if slices.Contains(packages.DownloadablePrograms(), c.Name) || c.Name == "etcd" || c.Name == "containerd" {
		return errors.New("a component of the cluster has that name")
	}
	if _, ok := c.findMachineInCluster(cluster); !ok {
		return fmt.Errorf("the cluster has no machine %q", c.machineName())
	}
	if c.Reconcile == nil {
		return errors.New("it has no Reconcile function")
	}
	if err := checkWatchedKind(c.For); err != nil {
		return fmt.Errorf("field For: %w", err)
	}
	for _, owned := range c.Owns {
		if err := checkWatchedKind(owned); err != nil {
			return fmt.Errorf("field Owns: %w", err)
		}
	}
	return nil
}

// checkWatchedKind returns an error unless obj specifies only a kind, with no namespace, name or labels.
func checkWatchedKind(obj Object) error {
	if _, err := builtinResource(obj); err != nil {
		return err
	}
	if obj.GetNamespace() != "" || obj.GetName() != "" || len(obj.GetLabels()) > 0 {
		return errors.New("the object must have no namespace, name or labels, because all objects of its kind are watched; filter in Reconcile")
	}
	if !hasOnlyKind(obj) {
		return errors.New("the object must be empty, because all objects of its kind are watched; filter in Reconcile")
	}
	return nil
}

// hasOnlyKind reports whether no field of obj is set other than its apiVersion and kind.
func hasOnlyKind(obj Object) bool {
	empty := reflect.New(reflect.TypeOf(obj).Elem()).Interface().(Object)
	if kind := obj.GetObjectKind().GroupVersionKind(); !kind.Empty() {
		empty.GetObjectKind().SetGroupVersionKind(kind)
	}
	return equality.Semantic.DeepEqual(obj, empty)
}

func (c Controller) machineName() string { return cmp.Or(c.Machine, spec.AdminMachineName) }

func (c Controller) findMachineInCluster(cluster *spec.ClusterSpec) (spec.Machine, bool) {
	for _, machine := range cluster.Machines() {
		if machine.Name == c.machineName() {
			return machine, true
		}
	}
	return spec.Machine{}, false
}

// registerReconciledKinds registers the kinds that the controllers reconcile. This suppresses the notice that no operator runs for a
// custom resource.
func registerReconciledKinds(kernel *sim.Kernel, controllers []Controller) {
	for _, c := range controllers {
		controlplane.DeclareOperator(kernel, c.For.GetObjectKind().GroupVersionKind().GroupKind())
	}
}

// controllerStatus is the state of a Controller that survives restarts of its process.
type controllerStatus struct {
	name string
	// missingKind is set while the controller's process waits for a kind to be served, and so cannot start its informers.
	missingKind error
	// removedKinds holds the kinds that the process has begun to watch, but that are no longer served.
	removedKinds  map[string]bool
	hasSynced     bool             // a process of the controller has filled its caches
	hasReconciled bool             // Reconcile has been called
	failingKeys   map[string]error // the error of each key whose latest Reconcile failed
}

// forgetProcess clears what only a running process can know.
func (s *controllerStatus) forgetProcess() {
	s.missingKind = nil
	clear(s.removedKinds)
}

// describeFailingControllers returns a warning for each controller that has reconciled nothing, that watches a kind that is no longer
// served, or whose latest Reconcile of some key has failed.
func describeFailingControllers(statuses []*controllerStatus) []string {
	var warnings []string
	for _, status := range statuses {
		if !status.hasReconciled && status.missingKind == nil {
			why := "it was not running, or could not list its objects"
			if status.hasSynced {
				why = "it has seen no object of its kind while it was running"
			}
			warnings = append(warnings, fmt.Sprintf("controller %q has reconciled nothing: %s", status.name, why))
		}
		for _, kind := range slices.Sorted(maps.Keys(status.removedKinds)) { // any order: the keys are sorted
			warnings = append(warnings, fmt.Sprintf("controller %q watches %s, which the cluster no longer serves", status.name, kind))
		}
		if keys := slices.Sorted(maps.Keys(status.failingKeys)); len(keys) > 0 { // any order: the keys are sorted
			warnings = append(warnings, fmt.Sprintf("controller %q: the last Reconcile failed for %s, such as %s: %v",
				status.name, story.FormatCountWithNoun(len(keys), "key"), keys[0], status.failingKeys[keys[0]]))
		}
	}
	return warnings
}

// errNoMatches is the error for a kind that the API server does not serve.
var errNoMatches = errors.New("no matches")

// checkControllersStarted returns an error for each controller that is still waiting for a kind to be served.
func checkControllersStarted(statuses []*controllerStatus) error {
	var errs []error
	for _, status := range statuses {
		if status.missingKind != nil {
			errs = append(errs, fmt.Errorf("controller %q was still waiting for a kind to be served when the run ended: %w",
				status.name, status.missingKind))
		}
	}
	return errors.Join(errs...)
}

// installController starts a validated controller, and restarts it whenever its machine boots or its process exits.
func installController(cluster shell.Cluster, c Controller) *controllerStatus {
	status := &controllerStatus{name: c.Name, removedKinds: map[string]bool{}, failingKeys: map[string]error{}}
	release, _ := api.ParseRelease(cluster.Spec().KubernetesVersion) // cannot fail: the cluster was created with this release
	machineSpec, _ := c.findMachineInCluster(cluster.Spec())
	machine := cluster.Machine(machineSpec.Name)
	config := controlplane.ClientConfig{
		Server:        "https://" + cluster.Spec().APIEndpointFor(machineSpec),
		User:          c.Name,
		Groups:        []string{"system:masters"},
		UserAgent:     c.Name,
		IsUserProgram: true,
	}
	var start func()
	start = func() {
		if machine.Stopping() {
			return
		}
		process := machine.StartProcess(c.Name, func(process *hardware.Process) {
			running := &controllerProcess{Controller: c, status: status, process: process, api: cluster.Client(process, config), release: release,
				images: cluster.Registry()}
			process.Go("main", running.main)
		})
		process.Wait(process.Scope().Kernel().Root(), func(hardware.ExitStatus) { status.forgetProcess() })
		boot := machine.Scope()
		process.Wait(boot, func(hardware.ExitStatus) { boot.After(controllerRestartDelay, "restart", start) })
	}
	machine.OnBoot(start)
	if machine.Booted() {
		start()
	}
	return status
}

// controllerProcess holds the in-memory state of one process of a Controller. The state is lost when the process exits.
type controllerProcess struct {
	Controller
	status          *controllerStatus
	process         *hardware.Process
	api             api.Client
	images          *containerd.ImageRegistry
	release         *api.Release    // the release of the API servers at the latest discovery
	customResources []*api.Resource // the custom resources that were served at the latest discovery
	queue           *controlplane.WorkQueue[api.Key]
}

func (c *controllerProcess) main(p *sim.Proc) {
	c.queue = controlplane.NewWorkQueue[api.Key](c.process.Scope(), controlplane.DefaultRateLimits())
	primary := c.awaitResource(p, c.For)
	informers := []controlplane.CacheSyncer{
		c.watch(primary, func(obj api.Object) { c.queue.Add(api.KeyOf(obj)) }),
	}
	for _, owned := range c.Owns {
		informer := c.watch(c.awaitResource(p, owned), func(obj api.Object) { c.enqueueOwner(obj, primary) })
		informers = append(informers, informer)
	}
	controlplane.WaitForSync(p, informers...)
	c.status.hasSynced = true
	clear(c.status.failingKeys) // This process reconciles every object again, and never sees those that were deleted in the meantime.
	c.queue.RunRetrying("reconcile", 1, 0, c.reconcile)
}

// awaitResource waits until the kind of obj is served, and returns its resource.
func (c *controllerProcess) awaitResource(p *sim.Proc, obj Object) *api.Resource {
	for {
		resource, err := c.resourceOf(p, obj)
		if err == nil {
			c.status.missingKind = nil
			return resource
		}
		if errors.Is(err, errNoMatches) {
			c.status.missingKind = fmt.Errorf("%w (it looks every %v, and only at the preferred version)", err, discoveryInterval)
		}
		c.reportWatchError(err)
		p.Sleep(discoveryInterval)
	}
}

// resourceOf returns the resource of obj. It asks the API server about custom resources that it does not know yet.
func (c *controllerProcess) resourceOf(p *sim.Proc, obj Object) (*api.Resource, error) {
	resource, err := builtinResource(obj)
	if err != nil {
		return nil, err
	}
	if resource != nil {
		return resource, c.checkServed(p, resource)
	}
	kind := obj.GetObjectKind().GroupVersionKind()
	matches := func(r *api.Resource) bool { return r.GVK == kind }
	if !slices.ContainsFunc(c.customResources, matches) {
		custom, err := api.ListCustomResourceTypes(p, c.api)
		if err != nil {
			return nil, err
		}
		c.customResources = custom
	}
	i := slices.IndexFunc(c.customResources, matches)
	if i < 0 {
		return nil, fmt.Errorf("%w for kind %q in version %q", errNoMatches, kind.Kind, kind.GroupVersion())
	}
	return c.customResources[i], nil
}

// checkServed returns an error if the cluster's Kubernetes release lacks a built-in resource.
func (c *controllerProcess) checkServed(p *sim.Proc, resource *api.Resource) error {
	if c.release.Serves(resource) {
		return nil
	}
	// Fetch the version again, because the cluster may have been upgraded.
	response, err := c.api.Do(p, &api.Request{Verb: api.Get, Path: "/version"})
	if err != nil {
		return err
	}
	c.release = response.Release
	if !c.release.Serves(resource) {
		return fmt.Errorf("%w for kind %q in Kubernetes %s", errNoMatches, resource.GVK.Kind, c.release.MinorVersion())
	}
	return nil
}

// watch starts an informer that calls changed with the old and the new state of every object that changes.
func (c *controllerProcess) watch(resource *api.Resource, changed func(api.Object)) controlplane.CacheSyncer {
	informer := controlplane.NewInformer[api.Object](c.api, controlplane.InformerConfig{
		Resource:     resource,
		OnListResult: func(err error) { c.recordListResult(resource, err) },
	})
	informer.AddHandler(controlplane.InformerHandler[api.Object]{
		OnAdd: changed,
		OnUpdate: func(old, current api.Object) {
			changed(old)
			changed(current)
		},
		OnDelete: func(last api.Object, _ bool) { changed(last) },
	})
	informer.Start()
	return informer
}

// recordListResult keeps track of whether a watched resource is still served. err is the outcome of a list request.
func (c *controllerProcess) recordListResult(resource *api.Resource, err error) {
	kind := fmt.Sprintf("kind %q in version %q", resource.GVK.Kind, resource.GVK.GroupVersion())
	switch {
	case err == nil:
		delete(c.status.removedKinds, kind)
	case api.IsNotFound(err):
		c.status.removedKinds[kind] = true
		c.customResources = nil // The kind may come back with another scope.
		c.reportWatchError(fmt.Errorf("failed to list %s: %w", kind, err))
	}
}

func (c *controllerProcess) reportWatchError(err error) {
	c.process.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Reason: "WatchError", Message: err.Error()})
}

// enqueueOwner queues the controlling owner of obj, if it is an object of the given resource.
func (c *controllerProcess) enqueueOwner(obj api.Object, resource *api.Resource) {
	owner := metav1.GetControllerOfNoCopy(obj)
	if owner == nil || schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupKind() != resource.GVK.GroupKind() {
		return
	}
	key := api.Key{Name: owner.Name}
	if resource.Namespaced {
		key.Namespace = obj.GetNamespace()
	}
	c.queue.Add(key)
}

func (c *controllerProcess) reconcile(p *sim.Proc, key api.Key) error {
	c.status.hasReconciled = true
	client := &Client{controller: c, reconcileProc: p}
	defer func() { client.reconcileProc = nil }()
	requeueAfter, err := c.Reconcile(client, types.NamespacedName{Namespace: key.Namespace, Name: key.Name})
	if err != nil {
		c.process.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Reason: "ReconcileError", Message: key.String() + ": " + err.Error()})
		c.status.failingKeys[key.String()] = err
		return err
	}
	delete(c.status.failingKeys, key.String())
	if requeueAfter > 0 {
		c.queue.AddAfter(key, max(requeueAfter, minRequeueAfter))
	}
	return nil
}
