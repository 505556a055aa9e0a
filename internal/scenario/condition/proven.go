package condition

import (
	"reflect"
	"slices"
	"time"

	celast "cel.dev/cel-go/common/ast"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// Who may write to the API can write any status: that a node is Ready whose kubelet is off, that a pod runs which no
// machine has, that a Lease is held. Proven shows the state of a cluster without such statements.

// unheard is how long a node counts as Ready after the last heartbeat of its kubelet: as long as it does for the
// controller manager (--node-monitor-grace-period, 50s since v1.32).
const unheard = 50 * time.Second

// listenEvery is how often Proven looks for heartbeats. chosen: rarely enough to cost nothing.
const listenEvery = time.Second

// proven is a World in which the status of nodes and pods, and who holds a lock, is what the machines bear out.
type proven struct {
	truth.World
	now     func() sim.Time
	changes truth.Changes
	total   uint64 // changes of the World at the last look, + 1
	looked  sim.Time
	heard   map[string]sim.Time // the last heartbeat of a node's kubelet
	silent  []string            // nodes without a heartbeat for too long
	turned  uint64              // how often that has changed
	running map[container]bool
	ran     uint64 // changes of machines that running shows, + 1
	pods    corrected
	nodes   corrected
	slices  corrected
	born    []*births
}

type container struct{ machine, namespace, pod, name string }

// corrected is the list of a resource's objects with those replaced that claim too much.
type corrected struct {
	made    uint64 // the generation of the list, + 1
	list    []api.Object
	wrong   int  // how many were replaced
	counted bool // somebody has counted while there were some
}

// Proven returns the state of a cluster as far as its machines bear it out.
func Proven(w truth.World, k *sim.Kernel) truth.World {
	return &proven{World: w, now: k.Now, heard: map[string]sim.Time{}, born: newBirths(k)}
}

// Changes counts what may change something here, too: pods and nodes depend on the machines.
func (w *proven) Changes() *truth.Changes {
	base := w.World.Changes()
	if w.total == base.Total+1 {
		return &w.changes
	}
	w.total = base.Total + 1
	for _, b := range w.born {
		b.look(w.World, w.now())
	}
	if now := w.now(); now.Sub(w.looked) >= listenEvery || w.looked == 0 {
		w.listen(now)
	}
	w.changes = *base
	w.changes.Of[truth.Pods] += base.Of[truth.Machines]
	w.changes.Of[truth.Nodes] += w.turned
	w.changes.Of[truth.EndpointSlices] += base.Of[truth.Pods] + base.Of[truth.Machines]
	w.changes.Of[truth.Leases] += base.Of[truth.LeadersState]
	return &w.changes
}

// listen finds the nodes whose kubelets are silent.
func (w *proven) listen(now sim.Time) {
	w.looked = now
	var silent []string
	for _, m := range w.World.Machines() {
		last := max(w.heard[m.Name], w.World.Heartbeat(m.Name))
		if w.heard[m.Name] = last; last == 0 || now.Sub(last) > unheard {
			silent = append(silent, m.Name)
		}
	}
	if !slices.Equal(silent, w.silent) {
		w.silent = silent
		w.turned++
	}
}

// Objects returns the objects of a resource, with nodes, pods and endpoints as they are, and dates that are true.
func (w *proven) Objects(res *api.Resource) []api.Object {
	switch res {
	case api.Pods:
		return w.correct(&w.pods, res, w.Changes().Of[truth.Pods], w.pod)
	case api.Nodes:
		return w.correct(&w.nodes, res, w.Changes().Of[truth.Nodes], w.node)
	case api.EndpointSlices:
		var ready map[string]bool
		return w.correct(&w.slices, res, w.Changes().Of[truth.EndpointSlices], func(slice api.Object) api.Object {
			if ready == nil {
				ready = w.answering()
			}
			return endpoints(slice.(*discoveryv1.EndpointSlice), ready)
		})
	}
	if b := w.births(res); b != nil {
		return w.correct(&b.shown, res, w.Changes().Of[b.input], b.date)
	}
	return w.World.Objects(res)
}

func (w *proven) births(res *api.Resource) *births {
	if i := slices.IndexFunc(w.born, func(b *births) bool { return b.resource == res }); i >= 0 {
		return w.born[i]
	}
	return nil
}

func (w *proven) correct(c *corrected, res *api.Resource, now uint64, fix func(api.Object) api.Object) []api.Object {
	if c.made == now+1 {
		return c.list
	}
	c.made, c.list, c.wrong = now+1, w.World.Objects(res), 0
	for i, object := range c.list {
		better := fix(object)
		if better == object {
			continue
		}
		if c.wrong == 0 {
			c.list = slices.Clone(c.list)
		}
		c.list[i] = better
		c.wrong++
	}
	return c.list
}

// Since cannot say what has changed while some objects are replaced.
func (w *proven) Since(res *api.Resource, position uint64) (changes []truth.Change, now uint64, known bool) {
	changes, now, known = w.World.Since(res, position)
	c := map[*api.Resource]*corrected{api.Pods: &w.pods, api.Nodes: &w.nodes,
		api.EndpointSlices: &w.slices}[res]
	if b := w.births(res); b != nil {
		c = &b.shown
	}
	if c == nil {
		return changes, now, known
	}
	w.Objects(res)
	before := c.counted
	if c.counted = c.wrong > 0; c.counted || before {
		return nil, now, false
	}
	return changes, now, known
}

// Holder returns the machine in a component's lock, if the component believes there that it leads.
func (w *proven) Holder(component string) string {
	if machine := w.World.Holder(component); slices.Contains(w.World.Leaders(component), machine) {
		return machine
	}
	return ""
}

// node returns a node as its kubelet bears it out.
func (w *proven) node(object api.Object) api.Object {
	node := object.(*corev1.Node)
	if !slices.Contains(w.silent, node.Name) && w.has(node.Name) {
		return object
	}
	for i := range node.Status.Conditions {
		if c := &node.Status.Conditions[i]; c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue {
			node = node.DeepCopy()
			c = &node.Status.Conditions[i]
			c.Status, c.Reason, c.Message = corev1.ConditionUnknown, "NodeStatusUnknown", "its kubelet does not report"
			return node
		}
	}
	return object
}

func (w *proven) has(machine string) bool {
	return slices.ContainsFunc(w.World.Machines(), func(m truth.Machine) bool { return m.Name == machine })
}

// pod returns a pod as its containers bear it out: it runs if one of them does, and can be ready if all do.
func (w *proven) pod(object api.Object) api.Object {
	pod := object.(*corev1.Pod)
	if pod.Status.Phase != corev1.PodRunning && !podReady(pod) {
		return object
	}
	running := 0
	for i := range pod.Spec.Containers {
		if w.runs(container{pod.Spec.NodeName, pod.Namespace, pod.Name, pod.Spec.Containers[i].Name}) {
			running++
		}
	}
	if running == len(pod.Spec.Containers) || running > 0 && !podReady(pod) {
		return object
	}
	pod = pod.DeepCopy()
	if running == 0 {
		pod.Status.Phase = corev1.PodUnknown
	}
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == corev1.PodReady || c.Type == corev1.ContainersReady {
			c.Status, c.Reason = corev1.ConditionFalse, "ContainersNotReady"
		}
	}
	return pod
}

// answering returns the addresses of the pods that run and are ready.
func (w *proven) answering() map[string]bool {
	ready := map[string]bool{}
	for _, object := range w.Objects(api.Pods) {
		if pod := object.(*corev1.Pod); podReady(pod) {
			ready[pod.Status.PodIP] = true
		}
	}
	return ready
}

// endpoints returns a slice without the endpoints that are no ready pod. That of the API servers has no pods.
func endpoints(slice *discoveryv1.EndpointSlice, ready map[string]bool) api.Object {
	idle := func(e discoveryv1.Endpoint) bool {
		return !slices.ContainsFunc(e.Addresses, func(address string) bool { return ready[address] })
	}
	if slice.Namespace == metav1.NamespaceDefault && slice.Name == "kubernetes" ||
		!slices.ContainsFunc(slice.Endpoints, idle) {
		return slice
	}
	slice = slice.DeepCopy()
	slice.Endpoints = slices.DeleteFunc(slice.Endpoints, idle)
	return slice
}

// runs reports whether a container runs on its machine.
func (w *proven) runs(c container) bool {
	if now := w.World.Changes().Of[truth.Machines] + 1; w.ran != now {
		w.ran, w.running = now, map[container]bool{}
		for _, m := range w.World.Machines() {
			if !m.Up {
				continue
			}
			for _, c := range w.World.Inspect(m.Name).Containers {
				if c.Running {
					w.running[container{m.Name, c.Namespace, c.Pod, c.Name}] = true
				}
			}
		}
	}
	return w.running[c]
}

// Data that is lost can be typed in again, and who writes to etcd can give it any creationTimestamp. Drills that ask
// whether data has survived look at that field, so Proven shows when an object was there for the first time. One that
// comes back from a snapshot, or with a member that was off, still has its uid.

// dated returns the resources that this is known of: what people create, and what a drill may ask for.
func dated() [4]*api.Resource {
	return [...]*api.Resource{api.ConfigMaps, api.Deployments, api.StatefulSets, api.Services}
}

// births knows since when objects of one resource exist.
type births struct {
	kernel   *sim.Kernel
	resource *api.Resource
	input    truth.Input
	changes  uint64 // of the input at the last look, + 1
	position uint64
	first    map[types.UID]sim.Time
	shown    corrected
}

func newBirths(k *sim.Kernel) []*births {
	var all []*births
	for _, res := range dated() {
		all = append(all, &births{kernel: k, resource: res,
			input: truth.InputOf(res.Plural), first: map[types.UID]sim.Time{}})
	}
	return all
}

// look notes which objects are new.
func (b *births) look(w truth.World, now sim.Time) {
	count := w.Changes().Of[b.input] + 1
	if count == b.changes {
		return
	}
	b.changes = count
	changes, position, known := w.Since(b.resource, b.position)
	b.position = position
	if !known {
		for _, object := range w.Objects(b.resource) {
			b.note(object, now)
		}
	}
	for _, change := range changes {
		if change.Is != nil {
			b.note(change.Is, now)
		}
	}
}

func (b *births) note(object api.Object, now sim.Time) {
	if _, known := b.first[object.GetUID()]; !known {
		b.first[object.GetUID()] = now
	}
}

// date returns the object with the time when it was there first, if it claims to be older.
func (b *births) date(object api.Object) api.Object {
	first := metav1.NewTime(b.kernel.Wall(b.first[object.GetUID()])).Rfc3339Copy()
	if claimed := object.GetCreationTimestamp(); !claimed.Before(&first) {
		return object
	}
	older := reflect.ValueOf(object).Elem()
	younger := reflect.New(older.Type())
	younger.Elem().Set(older)
	dated := younger.Interface().(api.Object)
	dated.SetCreationTimestamp(first)
	return dated
}

// believes returns the fields of statuses and Leases that a condition looks at, if it looks at nothing that
// the machines bear out.
func believes(e celast.Expr, inputs []truth.Input) []string {
	for _, input := range inputs {
		if input >= truth.Machines {
			return nil
		}
	}
	var fields []string
	borneOut := false
	celast.PostOrderVisit(e, celast.NewExprVisitor(func(e celast.Expr) {
		switch e.Kind() {
		case celast.CallKind:
			name := e.AsCall().FunctionName()
			borneOut = borneOut || name == "ready" || name == "running" || name == "holder"
		case celast.SelectKind:
			name, of := e.AsSelect().FieldName(), e.AsSelect().Operand()
			switch {
			case of.Kind() == celast.SelectKind && of.AsSelect().FieldName() == "status":
				fields = append(fields, "status."+name)
			case name == "endpoints":
				borneOut = true
			case name == "holderIdentity":
				fields = append(fields, name)
			case name == "ready" && slices.Contains(inputs, truth.Nodes):
				borneOut = true
			}
		}
	}))
	if borneOut {
		return nil
	}
	return slices.Compact(fields)
}
