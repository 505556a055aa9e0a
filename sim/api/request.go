package api

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
)

// Object is any API object: a typed one of k8s.io/api, or *unstructured.Unstructured for kinds that are only stored.
// An object that came from the API or a cache is shared and must not be changed: DeepCopyObject or Copy it first.
type Object interface {
	runtime.Object
	metav1.Object
}

// Copy returns a copy of an object whose first level, as the fields of its metadata, may be changed: what lies
// below may be shared with the object.
func Copy(obj Object) Object {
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

// Verb is what a request does, with the names that RBAC uses (apiserver pkg/endpoints/request/requestinfo.go, v0.36).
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

// Request is one request to an API server: what a URL, a method, query parameters and a body say over HTTP.
// It belongs to the receiver once sent.
type Request struct {
	Verb        Verb
	Resource    *Resource // nil: Path is a non-resource URL
	View        *View     // the client's version if it is not the stored one; Object is in the stored one anyway
	Subresource string    // "", status, binding, eviction, scale
	Namespace   string
	Name        string
	// /livez, /readyz, /healthz, /version ...; of a pod's log and exec: the container and its options, c?tailLines=5.
	Path   string
	Accept string // the header, for a path whose answer has several forms

	Object    Object // body of create and update, also of binding and eviction
	Patch     []byte
	PatchType types.PatchType

	LabelSelector        labels.Selector // nil: everything
	FieldSelector        fields.Selector // nil: everything
	ResourceVersion      string          // "" most recent (linearizable), "0" any (watch cache), else at least / exact
	ResourceVersionMatch metav1.ResourceVersionMatch
	Limit                int64
	Continue             string
	AllowWatchBookmarks  bool
	TimeoutSeconds       int64 // of a watch
	// Of a watch: it begins with the objects that exist, and a bookmark that ends them. Of a list: it stands for that
	// beginning, and may take as long as a watch.
	SendInitialEvents bool
	SkipInitialEvents bool // of a watch without a resourceVersion: it begins with the next change
	Table             bool // the answer, or each event, has a table of its objects

	// Streams is set for a pod's log, exec, attach and portforward if messages go to and from the kubelet until the
	// answer comes.
	Streams bool

	GracePeriodSeconds *int64
	Preconditions      *metav1.Preconditions
	PropagationPolicy  *metav1.DeletionPropagation
	DryRun             bool
	FieldManager       string
	Force              bool   // of an apply patch: take fields from their owners
	Managed            bool   // the client sees managedFields: answers have them, and what it writes is tracked
	FieldValidation    string // Warn: say of a patch which fields are unknown; "": nobody wants to know

	User      string         // the authenticated user: system:node:worker-1, kubernetes-admin
	Groups    []string       // of the user, by the organisations in his certificate
	Token     string         // that says who the user is, whatever User says; "": there is none
	UserAgent string         // kubectl/v1.36.0, kube-scheduler/v1.36.0
	Machine   string         // that the client runs on, for the trace
	As        *Impersonation // whom the user wants to be taken for; nil: himself
	Authority string         // who must have signed the server's certificate; "": the client does not look
	Expires   int64          // when the certificate that says who the user is does, in Unix seconds; 0: never
	Within    time.Duration  // the client's own deadline; 0 none

	// Outside is set for a real client. The server then begins a watch with a Response, which stands for the headers,
	// and sends all warnings.
	Outside bool
	// Discover asks what the server serves: the answer has Release and Custom. With a Path, the user must be allowed to
	// get that path.
	Discover bool
}

// Impersonation is somebody whose rights a request is held to instead of its user's (the headers that begin with
// Impersonate-).
type Impersonation struct {
	User   string
	Groups []string
	UID    string
	Extra  map[string][]string
}

// HTTPPath makes it a hardware.HTTPGet.
func (r *Request) HTTPPath() string { return r.Path }

// Response is the answer to a Request that succeeded; a failure is an error, mostly a *errors.StatusError of
// apimachinery.
type Response struct {
	Object          Object        // the object, for verbs on one
	Items           []Object      // of a list
	Table           *metav1.Table // of the object or the items, if it was asked for
	ResourceVersion string        // of a list
	Continue        string
	RemainingItems  *int64
	Status          int    // HTTP status
	Body            string // of non-resource paths
	ContentType     string // of Body; "": plain text
	Warnings        []string
	// Release is that of the API server that answered. It stands for what a client has by discovery: which types there
	// are, and in which versions.
	Release *Release
	// Custom answers Discover: every served version of every custom resource. Syncing: the server has not been able to
	// read their definitions yet.
	Custom  []*Resource
	Syncing bool
	// Stored answers a real client's /metrics: the number of objects in each watch cache, by names such as jobs.batch.
	Stored map[string]int
}

// HTTPStatus makes it a hardware.HTTPAnswer.
func (r *Response) HTTPStatus() (status int, body string) { return r.Status, r.Body }

// WatchEvent is one event of a watch.
type WatchEvent struct {
	Type   EventType
	Object Object // Added, Modified, Deleted (its last state), Bookmark (only its resourceVersion counts)
	Err    error  // of type Error: a *errors.StatusError, as 410 Gone
	Cause  sim.EventID
	Table  *metav1.Table // of the object, if it was asked for; that of a bookmark has no row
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

// Client sends requests to an API server. Each component has its own, with its own connection, as its kubeconfig says.
type Client interface {
	// Do sends a request and waits for its answer. Errors: *errors.StatusError from the server; else what the
	// connection met (hardware.ErrRefused, ErrReset, ErrConnectionLost, sim.ErrTimeout).
	Do(p *sim.Proc, r *Request) (*Response, error)
	// Start is Do for callbacks: done runs in the client's scope.
	Start(r *Request, done func(*Response, error))
	// Watch opens a watch: on is called in the client's scope for each event, ended once, with nil for a regular end
	// (the server's time-out) or what broke it; both never before Watch has returned.
	Watch(r *Request, on func(WatchEvent), ended func(error)) Cancel
	// Scope is the lifetime that the client's callbacks run in.
	Scope() *sim.Scope
}

// Cancel gives a watch up; nothing of it is called afterwards.
type Cancel func()
