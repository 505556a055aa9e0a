package observer

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/internal/report/film"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// describeHTTPRequest describes a request to an API server, a health endpoint or a pod.
func (o *Observer) describeHTTPRequest(m *message, payload any) {
	request, isAPIRequest := payload.(*api.Request)
	get, isGet := payload.(hardware.HTTPGet)
	switch {
	case isAPIRequest && request.Resource != nil:
		o.describeAPIRequest(m, request)
	case isAPIRequest && request.IsDiscovery:
		m.Kind = film.APIRequest
		m.Verb = string(api.Get)
		m.Label = "discover the API"
		if isCommandLineClient(m.connection.path[0].Name()) {
			m.Lens = film.LensWrite
		}
	case isGet:
		path, _, _ := strings.Cut(get.HTTPPath(), "?")
		m.Kind = film.OtherMessage
		m.Verb = string(api.Get)
		m.Label = "GET " + cmp.Or(path, "/")
		if isHealthPath(path) {
			m.Kind = film.HealthCheck
		}
	default:
		m.Kind = film.OtherMessage
		m.Label = "request"
	}
	if probe := m.connection.probe; probe != "" {
		m.sentAt = m.connection.dialedAt // The user starts waiting when the connection is dialed, so use that as the request's send time.
		o.markUserRequest(m, probe)
	}
}

func isHealthPath(path string) bool {
	return strings.HasPrefix(path, "/health") || strings.HasPrefix(path, "/livez") || strings.HasPrefix(path, "/readyz")
}

func (o *Observer) describeAPIRequest(m *message, r *api.Request) {
	o.objects.registerCustomResource(r.Resource)
	ref := objectRef{r.Resource, r.Namespace, r.Name}
	if ref.name == "" && r.Object != nil {
		ref.name = cmp.Or(r.Object.GetName(), r.Object.GetGenerateName())
	}
	m.Kind = film.APIRequest
	m.Verb = string(r.Verb)
	m.Object = ref.traceName()
	o.labelAPIRequest(m, r, ref)
	m.Lens = ref.lens()
	m.target = ref
	if isCommandLineClient(m.connection.path[0].Name()) {
		m.Lens = film.LensWrite
	} else if r.Verb == api.Watch {
		m.Lens = backgroundLens
	}
	if changesObjects(m.Verb) && m.Object != "" {
		o.objects.lenses.put(m.Object, m.Lens)
	}
}

func changesObjects(verb string) bool {
	switch api.Verb(verb) {
	case api.Create, api.Update, api.Patch, api.Delete:
		return true
	}
	return false
}

func (o *Observer) labelAPIRequest(m *message, r *api.Request, ref objectRef) {
	binding, isBinding := r.Object.(*corev1.Binding)
	switch {
	case ref.isNodeLease() && r.Verb == api.Update:
		m.Label = "renew Lease"
	case ref.isLock() && r.Verb == api.Get:
		m.Label = "who holds the " + ref.lockNoun() + "?"
	case ref.isLock() && r.Object != nil:
		m.Label = o.verbOfLockWrite(ref, r.Object) + " " + ref.lockNoun()
	case r.Verb == api.DeleteCollection:
		m.setObjectLabel("delete ", ref, "")
	case r.Subresource == "":
		m.setObjectLabel(string(r.Verb)+" ", ref, "")
	case r.Subresource == "eviction":
		m.setObjectLabel("evict ", ref, "")
	case r.Subresource == "scale" && r.Verb != api.Get:
		m.setObjectLabel("scale ", ref, "")
	case r.Subresource == "status" && r.Verb != api.Get:
		m.setObjectLabel("status of ", ref, "")
	case isBinding:
		m.Label = "bind " + ref.name + " to " + binding.Target.Name
		m.nameOffset = len("bind ")
	default:
		m.setObjectLabel(r.Subresource+" of ", ref, "")
	}
}

// verbOfLockWrite returns "take", "renew" or "release": what a leader election candidate tries to do by writing the given lock object.
func (o *Observer) verbOfLockWrite(ref objectRef, lock api.Object) string {
	switch controlplane.LockHolder(lock) {
	case "":
		return "release"
	case o.lockHolders[ref.traceName()]:
		return "renew"
	}
	return "take"
}

// describeHTTPResponse describes the response to a request that describeHTTPRequest has described.
func (o *Observer) describeHTTPResponse(m, request *message, payload any, err error) {
	switch request.Kind {
	case film.APIRequest:
		m.Kind = film.APIResponse
	case film.HealthCheck:
		m.Kind = film.HealthCheckResponse
	case film.UserRequest:
		m.Kind = film.UserResponse
	default:
		m.Kind = film.OtherMessage
	}
	status := httpStatusOf(payload, err)
	m.Failed = err != nil || status >= http.StatusBadRequest
	switch {
	case m.Failed && status != 0:
		m.Label = strconv.Itoa(status) + " " + http.StatusText(status)
	case m.Failed:
		m.Label = "error"
	default:
		m.Label = "OK"
	}
	if response, isAPIResponse := payload.(*api.Response); isAPIResponse && !m.Failed && m.Kind == film.APIResponse {
		o.describeAPISuccess(m, request, response)
	}
}

// httpStatusOf returns the status of a response, or 0 if it has none.
func httpStatusOf(payload any, err error) int {
	if err != nil {
		var refusal apierrors.APIStatus
		if errors.As(err, &refusal) {
			return int(refusal.Status().Code)
		}
		return 0
	}
	if response, isHTTP := payload.(hardware.HTTPResponse); isHTTP {
		status, _ := response.HTTPStatus()
		return status
	}
	return 0
}

func (o *Observer) describeAPISuccess(m, request *message, response *api.Response) {
	ref := request.target
	if request.Verb == string(api.Watch) {
		m.Label = "watch ended"
	}
	if ref.isLock() && response.Object != nil && response.Table == nil {
		holder := controlplane.LockHolder(response.Object)
		o.lockHolders[request.Object] = holder
		if request.Verb == string(api.Get) {
			machine, _, _ := strings.Cut(holder, "_")
			m.Label = "held by " + cmp.Or(machine, "nobody")
		}
	}
	if !changesObjects(request.Verb) {
		return
	}
	// If the request changed anything, the cause of the API server's response is the trace event of that write.
	if o.deliveredMessage != nil {
		o.writes.findEvent(o.deliveredMessage.write, o.kernel.Trace())
	}
	w, found := o.writes.byEvent.get(sim.EventID(m.CauseEventID))
	if !found || w.sentAt < request.sentAt || request.Object == "" || !strings.HasPrefix(w.object, request.Object) {
		return
	}
	if w.object != request.Object { // The API server has appended a generated suffix to the name (generateName).
		request.Label += strings.TrimPrefix(w.object, request.Object)
		request.Object = w.object
		m.Object = w.object
	}
	request.write = w
	m.write = w
}

// describeWatchEvent fills in m for an event that an API server sends to a client. watch is the request that opened the watch.
func (o *Observer) describeWatchEvent(m, watch *message, event *api.WatchEvent) {
	m.Kind = film.WatchEvent
	m.Verb = string(event.Type)
	switch event.Type {
	case api.Error:
		m.Label = "watch failed"
		m.Failed = true
		return
	case api.Bookmark:
		m.Label = "bookmark"
		return
	}
	ref := objectRef{watch.target.resource, event.Object.GetNamespace(), event.Object.GetName()}
	m.Object = ref.traceName()
	m.setChangeLabel(ref, event.Type)
	m.CauseEventID = uint64(cmp.Or(event.Cause, sim.EventID(m.CauseEventID)))
	if w := o.writes.ofRevision(api.EtcdRevisionOf(event.Object), o.kernel.Trace()); w != nil && w.event == event.Cause {
		m.write = w
		m.Lens = w.lens
	} else if event.Cause != 0 { // an event without a cause only lists an existing object at the start of a watch
		m.Lens = o.objects.lensOfChange(ref)
	}
}

func (m *message) setChangeLabel(ref objectRef, change api.EventType) {
	if ref.isNodeLease() && change == api.Modified {
		m.Label = "Lease of " + ref.name + " renewed"
		return
	}
	m.setObjectLabel("", ref, " "+pastTense(change))
}

func pastTense(change api.EventType) string {
	switch change {
	case api.Added:
		return "added"
	case api.Deleted:
		return "deleted"
	}
	return "changed"
}
