package api

import (
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Object is any API object: either a type from k8s.io/api or, for kinds without a Go type, *unstructured.Unstructured.
// Objects obtained from the API or a cache are shared; call DeepCopyObject or ShallowCopy before modifying one.
type Object interface {
	runtime.Object
	metav1.Object
}

// ShallowCopy returns a copy of obj whose top-level fields, including those of its metadata, can be reassigned. Nested maps,
// slices and pointers may still be shared with obj.
func ShallowCopy(obj Object) Object {
	switch o := obj.(type) {
	case *corev1.Pod:
		c := *o
		return &c
	case *corev1.Event:
		c := *o
		return &c
	case *coordinationv1.Lease:
		c := *o
		return &c
	}
	return obj.DeepCopyObject().(Object)
}

// Verb is a request verb, named as in RBAC (apiserver pkg/endpoints/request/requestinfo.go, v0.36).
type Verb string

// The verbs of the API.
const (
	Get              Verb = "get"
	List             Verb = "list"
	Watch            Verb = "watch"
	Create           Verb = "create"
	Update           Verb = "update"
	Patch            Verb = "patch"
	Delete           Verb = "delete"
	DeleteCollection Verb = "deletecollection"
)

// Request is a request to an API server. It carries what the URL, method, query parameters and body would carry over
// HTTP. Once it is sent, the receiver owns it.
type Request struct {
	Verb        Verb
	Resource    *Resource    // nil for a non-resource URL, which is given in Path
	VersionView *VersionView // the client's API version, if not the storage version; Object always uses the storage version
	Subresource string       // "" for the main resource, or a subresource such as status, binding, eviction or scale
	Namespace   string
	Name        string
	// Path is a non-resource URL such as /livez, /readyz, /healthz or /version. For the log and exec subresources of a
	// pod, it holds the container name and options, as in "c?tailLines=5".
	Path   string
	Accept string // the Accept header, for paths that offer several response formats

	Object    Object // request body of a create or update, including a binding or eviction
	Patch     []byte
	PatchType types.PatchType

	LabelSelector labels.Selector // nil matches every object
	FieldSelector fields.Selector // nil matches every object
	// "" for the latest (linearizable), "0" for any (watch cache), otherwise a minimum or exact version
	ResourceVersion      string
	ResourceVersionMatch metav1.ResourceVersionMatch
	Limit                int64
	Continue             string
	AllowWatchBookmarks  bool
	TimeoutSeconds       int64 // server-side timeout of a watch
	// SendInitialEvents makes a watch start with the existing objects, followed by a bookmark. On a list, it marks the
	// request as standing in for that initial phase, so it may take as long as a watch.
	SendInitialEvents bool
	SkipInitialEvents bool // a watch without a resourceVersion starts at the next change
	AsTable           bool // requests a metav1.Table in the response or in each watch event

	// Subscription, if set, lets a list or a watch of all objects share its work with those of other clients.
	Subscription *Subscription

	// IsStreaming is set for pod log, exec, attach and portforward requests that exchange messages with the kubelet until the
	// response arrives.
	IsStreaming bool

	GracePeriodSeconds *int64
	Preconditions      *metav1.Preconditions
	PropagationPolicy  *metav1.DeletionPropagation
	DryRun             bool
	FieldManager       string
	Force              bool   // a server-side apply takes ownership of conflicting fields
	ManagedFields      bool   // responses include managedFields, and the client's writes are tracked in them
	FieldValidation    string // for unknown fields in a patch: "Strict" rejects, "Warn" warns, "" ignores

	// QuotaExcludedObject is an existing object whose usage does not count against ResourceQuotas in a dry-run create. Kubernetes has no such
	// option; ksim uses it to ask whether a pod could be replaced.
	QuotaExcludedObject Object

	User        string         // the authenticated user, such as system:node:worker-1 or kubernetes-admin
	Groups      []string       // the user's groups, taken from the organizations in the client certificate
	Token       string         // bearer token; if set, it determines the identity instead of User
	UserAgent   string         // for example kubectl/v1.36.0 or kube-scheduler/v1.36.0
	Machine     string         // the machine that the client runs on, recorded in the trace
	Impersonate *Impersonation // the identity to impersonate, or nil
	Timeout     time.Duration  // client-side timeout; 0 means none

	// TLS is the client's side of the handshake. If it is nil, the server trusts User without authentication, as it does for loopback
	// requests.
	TLS *hardware.TLSClient

	// FromRealClient is set for requests from a real client outside the simulation. The server then starts a watch with a
	// Response, which stands in for the HTTP headers, and sends all warnings.
	FromRealClient bool
	// FromUserProgram is set for requests that a user composes inside the simulation, with curl or in a controller of their own. The server
	// decodes and checks them like those of a real client, which it skips for built-in components.
	FromUserProgram bool
	// IsDiscovery requests API discovery data, returned in Response.Release and Response.CustomResources. If Path is set, the user
	// must be authorized to get that path.
	IsDiscovery bool
}

// Impersonation is the identity that a request is authorized as in place of its own user (the Impersonate-* headers).
type Impersonation struct {
	User   string
	Groups []string
	UID    string
	Extra  map[string][]string
}

// UpgradesConnection reports whether the request is for a pod's exec, attach or portforward subresource. Such a request takes
// over a connection of its own, which switches to SPDY or WebSocket.
func (r *Request) UpgradesConnection() bool {
	return r.Subresource == "exec" || r.Subresource == "attach" || r.Subresource == "portforward"
}

// IsLongRunning reports whether the request stands for a stream from a container. It has no timeout on the server, and a client
// does not repeat it.
func (r *Request) IsLongRunning() bool {
	return r.IsStreaming || r.UpgradesConnection() || r.Subresource == "log" && strings.Contains(r.Path, "follow=true")
}

// HTTPPath implements hardware.HTTPGet.
func (r *Request) HTTPPath() string { return r.Path }

// TLSClient implements hardware.HTTPSGet.
func (r *Request) TLSClient() *hardware.TLSClient { return r.TLS }

// Response is the result of a successful Request. Failures are returned as errors, usually apimachinery's
// *errors.StatusError.
type Response struct {
	Object          Object        // the result of a request for a single object
	Previous        Object        // what Object has replaced, for an update or patch; real API servers do not send it
	Items           []Object      // the result of a list
	Snapshot        *Snapshot     // may take the place of Items if the request has a Subscription
	Table           *metav1.Table // the object or items as a table, if Request.AsTable was set
	ResourceVersion string        // the resourceVersion of a list
	Continue        string
	RemainingItems  *int64
	Status          int    // HTTP status code
	Body            string // response body for non-resource paths
	ContentType     string // content type of Body; "" means plain text
	Warnings        []string
	// Release is the release of the responding API server. It stands in for discovery data: which types are served, and
	// in which versions.
	Release *Release
	// In response to Request.IsDiscovery, CustomResources lists every served version of every custom resource.
	// CRDsNotSynced is true if the server has not yet been able to read the CRDs.
	CustomResources []*Resource
	CRDsNotSynced   bool
	// WatchCacheObjectCounts holds the number of objects in each watch cache, keyed by names such as jobs.batch. It is set for
	// /metrics requests from external clients.
	WatchCacheObjectCounts map[string]int
}

// HasWrittenObject reports whether the request has created, updated or patched Object, or would have but for a dry run.
func (r *Response) HasWrittenObject() bool {
	return r.Object != nil && (r.Status == 201 || r.Previous != nil)
}

// HTTPStatus implements hardware.HTTPResponse.
func (r *Response) HTTPStatus() (status int, body string) { return r.Status, r.Body }

// WatchEvent is one event of a watch.
type WatchEvent struct {
	Type   EventType
	Object Object // for Deleted, the object's last state; for Bookmark, only the resourceVersion is meaningful
	Err    error  // set for Error events: a *errors.StatusError such as 410 Gone
	Cause  sim.EventID
	Table  *metav1.Table // the object as a table, if requested; a bookmark's table has no rows
	// Snapshot may be set if the watch has a Subscription. It holds all objects after this event, and may include the changes of
	// earlier events that were not sent.
	Snapshot *Snapshot
}

// EventType is the type of a WatchEvent.
type EventType string

// The types of watch events (apimachinery pkg/watch).
const (
	Added    EventType = "ADDED"
	Modified EventType = "MODIFIED"
	Deleted  EventType = "DELETED"
	Bookmark EventType = "BOOKMARK"
	Error    EventType = "ERROR"
)

// Client sends requests to an API server. Each component has its own client and connection, configured by its
// kubeconfig.
type Client interface {
	// Do sends a request and waits for the response. It returns a *errors.StatusError from the server or a transport
	// error (hardware.ErrRefused, ErrReset, ErrConnectionLost, sim.ErrTimeout).
	Do(p *sim.Proc, r *Request) (*Response, error)
	// Start is the asynchronous form of Do. It calls done in the client's scope.
	Start(r *Request, done func(*Response, error))
	// Watch opens a watch. It calls on in the client's scope for each event, and calls ended once, with nil if the server
	// timed the watch out normally or with the error that broke it. Neither callback runs before Watch returns.
	Watch(r *Request, on func(WatchEvent), ended func(error)) CancelWatchFunc
	// Scope returns the scope in which the client's callbacks run.
	Scope() *sim.Scope
}

// CancelWatchFunc stops a watch. None of the watch's callbacks run afterward.
type CancelWatchFunc func()

// DiscoveryUser is the identity under which simulated clients list CustomResourceDefinitions in place of API discovery. It is authorized
// for that request only.
const DiscoveryUser = "system:discovery"
