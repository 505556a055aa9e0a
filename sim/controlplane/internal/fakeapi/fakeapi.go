// Package fakeapi is a minimal API server for testing API clients. It provides storage with resource versions and
// conflicts, watches, selectors and graceful deletion.
//
// It leaves out etcd, connections, admission, validation and anything else that the tests do not need.
//
// Invariants: each write gets the next revision and is sent to all watches in order; every request and every response
// is delayed by Latency.
//
// It is driven by callbacks in each client's scope.
//
// Start reading at Server.Client, then Server.handle.
package fakeapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
)

// Server is a fake API server for tests.
type Server struct {
	Kernel   *sim.Kernel
	Revision int64
	Latency  time.Duration
	// WatchDelay is added to the latency of the watch events of a resource.
	WatchDelay map[*api.Resource]time.Duration
	// FailRequest, if set, is called before each request. If it returns an error, the request fails with that error.
	FailRequest func(*api.Request) error
	// ShouldHang, if set, is called before each request. If it returns true, the request never gets a response.
	ShouldHang func(*api.Request) bool
	// WriteRequests holds copies of all write requests received so far.
	WriteRequests []*api.Request

	objects             map[*api.Resource]map[api.Key]api.Object
	watchHistory        []objectChange
	oldestRevision      int64 // watches from an earlier revision fail with 410 Gone
	watches             []*watch
	generateNameCounter int
}

type objectChange struct {
	resource  *api.Resource
	revision  int64
	event     api.WatchEvent
	oldObject api.Object
}

type watch struct {
	client  *client
	request *api.Request
	onEvent func(api.WatchEvent)
	onEnd   func(error)
	done    bool
}

type client struct {
	server *Server
	scope  *sim.Scope
}

// New returns an empty server.
func New(k *sim.Kernel) *Server {
	return &Server{Kernel: k, Revision: 1, Latency: time.Millisecond, objects: map[*api.Resource]map[api.Key]api.Object{}}
}

// Client returns a client whose callbacks run in scope.
func (s *Server) Client(scope *sim.Scope) api.Client { return &client{s, scope} }

// recordWrite appends a copy of r to WriteRequests. It must copy, because clients reuse a request's memory after the
// response.
func (s *Server) recordWrite(r *api.Request) {
	kept := *r
	if r.Object != nil {
		kept.Object = r.Object.DeepCopyObject().(api.Object)
	}
	s.WriteRequests = append(s.WriteRequests, &kept)
}

// Put stores a copy of obj directly, bypassing request handling, and returns the copy. It sets the resource version and
// any missing UID or creation time.
func (s *Server) Put(obj api.Object) api.Object {
	r := api.ResourceOf(obj)
	obj = obj.DeepCopyObject().(api.Object)
	old := s.objectsOf(r)[api.KeyOf(obj)]
	if obj.GetUID() == "" {
		obj.SetUID(types.UID(fmt.Sprintf("uid-%s-%d", obj.GetName(), s.Revision+1)))
		if old != nil {
			obj.SetUID(old.GetUID())
		}
	}
	if obj.GetCreationTimestamp().Time.IsZero() {
		obj.SetCreationTimestamp(s.now())
	}
	kind := api.Modified
	if old == nil {
		kind = api.Added
	}
	s.storeAndNotify(r, kind, obj, old)
	return obj
}

// Remove deletes an object directly, bypassing finalizers and grace periods.
func (s *Server) Remove(obj api.Object) {
	r := api.ResourceOf(obj)
	if old := s.objectsOf(r)[api.KeyOf(obj)]; old != nil {
		s.storeAndNotify(r, api.Deleted, old.DeepCopyObject().(api.Object), old)
	}
}

// Get returns a stored object, or nil if it does not exist.
func (s *Server) Get(r *api.Resource, namespace, name string) api.Object {
	if obj := s.objectsOf(r)[api.Key{Namespace: namespace, Name: name}]; obj != nil {
		return obj
	}
	return nil
}

// List returns the stored objects of a resource, sorted by namespace and name.
func (s *Server) List(r *api.Resource) []api.Object {
	var list []api.Object
	for _, obj := range s.objectsOf(r) { // any order: sorted below
		list = append(list, obj)
	}
	slices.SortFunc(list, func(a, b api.Object) int {
		if a.GetNamespace()+"/"+a.GetName() < b.GetNamespace()+"/"+b.GetName() {
			return -1
		}
		return 1
	})
	return list
}

// Compact discards the watch history, so that watches from earlier revisions fail with 410 Gone.
func (s *Server) Compact() { s.oldestRevision, s.watchHistory = s.Revision, nil }

// BreakWatches terminates all watches with err.
func (s *Server) BreakWatches(err error) {
	watches := s.watches
	s.watches = nil
	for _, w := range watches {
		if !w.done {
			w.done = true
			w.client.scope.After(0, "watch broken", func() { w.onEnd(err) })
		}
	}
}

func (s *Server) objectsOf(r *api.Resource) map[api.Key]api.Object {
	m := s.objects[r]
	if m == nil {
		m = map[api.Key]api.Object{}
		s.objects[r] = m
	}
	return m
}

func (s *Server) now() metav1.Time { return metav1.NewTime(s.Kernel.WallClockTime(s.Kernel.Now())) }

func (s *Server) storeAndNotify(r *api.Resource, kind api.EventType, obj, old api.Object) {
	s.Revision++
	obj.SetResourceVersion(strconv.FormatInt(s.Revision, 10))
	if kind == api.Deleted {
		delete(s.objectsOf(r), api.KeyOf(obj))
	} else {
		s.objectsOf(r)[api.KeyOf(obj)] = obj
	}
	id := s.Kernel.Root().Emit(sim.Event{Level: sim.LevelDetail, Reason: "Write", Object: api.TraceObjectName(obj)})
	s.Kernel.Trace().RecordEtcdWrite(s.Revision, id)
	c := objectChange{r, s.Revision, api.WatchEvent{Type: kind, Object: obj, Cause: id}, old}
	s.watchHistory = append(s.watchHistory, c)
	for _, w := range s.watches {
		s.notifyWatch(w, c)
	}
}

func (s *Server) notifyWatch(w *watch, c objectChange) {
	if w.done || w.request.Resource != c.resource {
		return
	}
	event := c.event
	now, before := event.Type != api.Deleted && matchesRequestSelectors(w.request, c.event.Object), c.oldObject != nil &&
		matchesRequestSelectors(w.request, c.oldObject)
	switch {
	case now && !before:
		event.Type = api.Added
	case !now && before:
		event.Type = api.Deleted
	case !now:
		return
	}
	w.client.scope.After(s.Latency+s.WatchDelay[c.resource], "watch event", func() {
		if !w.done {
			w.onEvent(event)
		}
	})
}

func matchesRequestSelectors(r *api.Request, obj api.Object) bool {
	if r.Namespace != "" && obj.GetNamespace() != r.Namespace {
		return false
	}
	if r.LabelSelector != nil && !r.LabelSelector.Matches(labelSet(obj.GetLabels())) {
		return false
	}
	if r.FieldSelector == nil {
		return true
	}
	set := fields.Set{"metadata.name": obj.GetName(), "metadata.namespace": obj.GetNamespace()}
	if pod, ok := obj.(*corev1.Pod); ok {
		set["spec.nodeName"], set["status.phase"] = pod.Spec.NodeName, string(pod.Status.Phase)
	}
	return r.FieldSelector.Matches(set)
}

type labelSet map[string]string

func (l labelSet) Has(key string) bool              { _, ok := l[key]; return ok }
func (l labelSet) Get(key string) string            { return l[key] }
func (l labelSet) Lookup(key string) (string, bool) { v, ok := l[key]; return v, ok }

func (c *client) Scope() *sim.Scope { return c.scope }

func (c *client) Do(p *sim.Proc, r *api.Request) (*api.Response, error) {
	f := sim.NewFuture[*api.Response]()
	c.Start(r, f.Resolve)
	return f.Await(p, sim.NoTimeout)
}

func (c *client) Start(r *api.Request, done func(*api.Response, error)) {
	finished := false
	finish := func(resp *api.Response, err error) {
		if !finished {
			finished = true
			done(resp, err)
		}
	}
	if r.Timeout > 0 {
		c.scope.After(r.Timeout, "time-out", func() { finish(nil, sim.ErrTimeout) })
	}
	c.scope.After(c.server.Latency, "request", func() {
		if c.server.ShouldHang != nil && c.server.ShouldHang(r) {
			return
		}
		resp, err := c.server.handle(r)
		c.scope.After(c.server.Latency, "response", func() { finish(resp, err) })
	})
}

func (c *client) Watch(r *api.Request, on func(api.WatchEvent), ended func(error)) api.CancelWatchFunc {
	w := &watch{client: c, request: r, onEvent: on, onEnd: ended}
	s := c.server
	c.scope.After(s.Latency, "watch", func() {
		if w.done {
			return
		}
		if s.FailRequest != nil {
			if err := s.FailRequest(r); err != nil {
				w.done = true
				ended(err)
				return
			}
		}
		from, _ := strconv.ParseInt(r.ResourceVersion, 10, 64)
		if from < s.oldestRevision {
			on(api.WatchEvent{Type: api.Error, Err: apierrors.NewResourceExpired("too old resource version")})
			return
		}
		s.watches = append(s.watches, w)
		for _, past := range s.watchHistory {
			if past.revision > from {
				s.notifyWatch(w, past)
			}
		}
		if r.TimeoutSeconds > 0 {
			c.scope.After(time.Duration(r.TimeoutSeconds)*time.Second, "watch end", func() {
				if !w.done {
					w.done = true
					ended(nil)
				}
			})
		}
	})
	return func() { w.done = true }
}

func (s *Server) handle(r *api.Request) (*api.Response, error) {
	if s.FailRequest != nil {
		if err := s.FailRequest(r); err != nil {
			return nil, err
		}
	}
	if r.Resource == nil {
		return &api.Response{Status: 200, Body: "ok"}, nil
	}
	key := api.Key{Namespace: r.Namespace, Name: r.Name}
	old := s.objectsOf(r.Resource)[key]
	if r.Verb == api.List {
		resp := &api.Response{ResourceVersion: strconv.FormatInt(s.Revision, 10)}
		for _, obj := range s.List(r.Resource) {
			if matchesRequestSelectors(r, obj) {
				resp.Items = append(resp.Items, obj)
			}
		}
		return resp, nil
	}
	if r.Verb == api.Create && r.Subresource == "" {
		return s.create(r)
	}
	if old == nil {
		return nil, apierrors.NewNotFound(r.Resource.GroupResource(), r.Name)
	}
	if r.Preconditions != nil && r.Preconditions.UID != nil && *r.Preconditions.UID != old.GetUID() {
		return nil, apierrors.NewConflict(r.Resource.GroupResource(), r.Name, fmt.Errorf("the UID in the precondition"))
	}
	if r.Verb != api.Get {
		s.recordWrite(r)
	}
	switch r.Verb {
	case api.Get:
		return &api.Response{Object: old}, nil
	case api.Update:
		return s.update(r, r.Object, old)
	case api.Patch:
		return s.patch(r, old)
	case api.Delete:
		return s.remove(r, old)
	}
	return nil, apierrors.NewMethodNotSupported(r.Resource.GroupResource(), string(r.Verb))
}

func (s *Server) create(r *api.Request) (*api.Response, error) {
	s.recordWrite(r)
	obj := r.Object.DeepCopyObject().(api.Object)
	if obj.GetName() == "" {
		s.generateNameCounter++
		obj.SetName(obj.GetGenerateName() + fmt.Sprintf("%05d", s.generateNameCounter))
	}
	if obj.GetNamespace() == "" && r.Resource.Namespaced {
		obj.SetNamespace(r.Namespace)
	}
	if s.objectsOf(r.Resource)[api.KeyOf(obj)] != nil {
		return nil, apierrors.NewAlreadyExists(r.Resource.GroupResource(), obj.GetName())
	}
	obj.SetGeneration(1)
	if pod, ok := obj.(*corev1.Pod); ok && pod.Status.Phase == "" {
		pod.Status.Phase = corev1.PodPending
	}
	return &api.Response{Object: s.Put(obj)}, nil
}

func (s *Server) update(r *api.Request, obj, old api.Object) (*api.Response, error) {
	if v := obj.GetResourceVersion(); v != "" && v != old.GetResourceVersion() {
		return nil, apierrors.NewConflict(r.Resource.GroupResource(), r.Name, fmt.Errorf("the object has been modified"))
	}
	obj = obj.DeepCopyObject().(api.Object)
	if old.GetDeletionTimestamp() != nil && len(obj.GetFinalizers()) == 0 && len(old.GetFinalizers()) > 0 {
		s.storeAndNotify(r.Resource, api.Deleted, obj, old)
		return &api.Response{Object: obj}, nil
	}
	s.storeAndNotify(r.Resource, api.Modified, obj, old)
	return &api.Response{Object: obj}, nil
}

func (s *Server) patch(r *api.Request, old api.Object) (*api.Response, error) {
	before, err := json.Marshal(old)
	if err != nil {
		return nil, err
	}
	var target, change map[string]any
	if json.Unmarshal(before, &target) != nil || json.Unmarshal(r.Patch, &change) != nil {
		return nil, apierrors.NewBadRequest("not a JSON object")
	}
	applyMergePatch(target, change)
	after, err := json.Marshal(target)
	if err != nil {
		return nil, err
	}
	obj := r.Resource.New()
	if err := json.Unmarshal(after, obj); err != nil {
		return nil, err
	}
	return s.update(r, obj, old)
}

// applyMergePatch applies a JSON merge patch to target. For scalar fields, a strategic merge patch is equivalent.
func applyMergePatch(target, change map[string]any) {
	for key, value := range change { // any order: each key is merged independently
		inner, isMap := value.(map[string]any)
		into, wasMap := target[key].(map[string]any)
		switch {
		case value == nil:
			delete(target, key)
		case isMap && wasMap:
			applyMergePatch(into, inner)
		default:
			target[key] = value
		}
	}
}

func (s *Server) remove(r *api.Request, old api.Object) (*api.Response, error) {
	obj := old.DeepCopyObject().(api.Object)
	policy := metav1.DeletePropagationBackground
	if r.PropagationPolicy != nil {
		policy = *r.PropagationPolicy
	}
	var wants string
	switch policy {
	case metav1.DeletePropagationForeground:
		wants = metav1.FinalizerDeleteDependents
	case metav1.DeletePropagationOrphan:
		wants = metav1.FinalizerOrphanDependents
	}
	if wants != "" && !slices.Contains(obj.GetFinalizers(), wants) {
		obj.SetFinalizers(append(slices.Clone(obj.GetFinalizers()), wants))
	}
	grace := int64(0)
	if pod, ok := obj.(*corev1.Pod); ok && pod.Spec.NodeName != "" && pod.Status.Phase != corev1.PodFailed &&
		pod.Status.Phase != corev1.PodSucceeded {
		grace = 30
		if pod.Spec.TerminationGracePeriodSeconds != nil {
			grace = *pod.Spec.TerminationGracePeriodSeconds
		}
		if r.GracePeriodSeconds != nil {
			grace = *r.GracePeriodSeconds
		}
	}
	if grace == 0 && len(obj.GetFinalizers()) == 0 {
		s.storeAndNotify(r.Resource, api.Deleted, obj, old)
		return &api.Response{Object: obj}, nil
	}
	if obj.GetDeletionTimestamp() == nil {
		at := metav1.NewTime(s.now().Add(time.Duration(grace) * time.Second))
		obj.SetDeletionTimestamp(&at)
		obj.SetDeletionGracePeriodSeconds(&grace)
		s.storeAndNotify(r.Resource, api.Modified, obj, old)
	}
	return &api.Response{Object: obj}, nil
}
