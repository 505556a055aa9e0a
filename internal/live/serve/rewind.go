package serve

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/api/route"
)

// rewindGuard makes clients list again after the session has been rewound.
//
// An informer whose connection is reset resumes its watch from the last resourceVersion that it saw. After a rewind, that version
// may belong to the abandoned future, and the new future uses the same numbers. The simulated API server cannot tell them apart, and
// the client would keep objects that no longer exist. So such a watch gets 410 Expired until its client has listed again. So does
// a request for the next page of a list, because a continue token holds a revision, too.
//
// Its methods may be called from any goroutine. The zero value lets all requests pass.
type rewindGuard struct {
	lock                 sync.Mutex
	maxAbandonedRevision int64              // the highest etcd revision reached before any rewind; 0 until the first rewind
	listedSinceRewind    map[listerKey]bool // the informers that have relisted since the last rewind
}

// listerKey identifies an informer by its user agent and what it lists, because requests carry no informer ID. Two instances of the same
// program have the same key.
type listerKey struct {
	userAgent                    string
	resource                     schema.GroupVersionResource
	namespace, name              string
	labelSelector, fieldSelector string
}

// noteRewind records that a run has been abandoned, and the highest revision that any run has reached so far.
func (g *rewindGuard) noteRewind(newestRevision int64) {
	g.lock.Lock()
	defer g.lock.Unlock()
	g.maxAbandonedRevision = newestRevision
	g.listedSinceRewind = map[listerKey]bool{}
}

// checkRequest returns an error if the request resumes a watch or a list that may have begun before the last rewind.
func (g *rewindGuard) checkRequest(r *http.Request) *apierrors.StatusError {
	g.lock.Lock()
	defer g.lock.Unlock()
	if g.maxAbandonedRevision == 0 || r.Method != http.MethodGet {
		return nil
	}
	asked, err := route.Parse(r.Method, r.URL.RequestURI())
	if err != nil { // the API server refuses the request
		return nil
	}
	query := asked.Query
	key := listerKey{r.UserAgent(), asked.GroupVersionResource, asked.Namespace, asked.Name,
		query.Get("labelSelector"), query.Get("fieldSelector")}
	// Parse errors are ignored, because the API server rejects a malformed resourceVersion.
	from, _ := strconv.ParseInt(query.Get("resourceVersion"), 10, 64)
	switch {
	case query.Get("continue") != "" && asked.Verb == api.List && !g.listedSinceRewind[key]:
		return apierrors.NewResourceExpired("the continue token is too old (the simulation was rewound); start a new list without it")
	case asked.Verb != api.Watch || asked.BoolParam("sendInitialEvents") || from == 0:
		g.listedSinceRewind[key] = true
	case from <= g.maxAbandonedRevision && !g.listedSinceRewind[key]:
		return apierrors.NewResourceExpired(fmt.Sprintf("too old resource version: %d (the simulation was rewound)", from))
	}
	return nil
}

// writeStatus responds with an error in the format of the Kubernetes API.
func writeStatus(w http.ResponseWriter, err *apierrors.StatusError) {
	status := err.Status()
	status.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(int(status.Code))
	_ = json.NewEncoder(w).Encode(status) // fails only if the client has gone
}
