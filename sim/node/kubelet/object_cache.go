package kubelet

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the kubelet's cache of ConfigMaps and Secrets (pkg/kubelet/util/manager/watch_based_manager.go, v1.36): during an outage
// it answers with what it knows, unless it has stopped watching an object that only environment variables use and that no
// container start has needed for five minutes. Leaves out: the watches themselves. An object is read again at each use. If the API server
// does not answer within a second (up to ten at a pod's first use, or if Lease renewals are slow), the kubelet uses the cached version,
// which may be stale.

const (
	objectSyncTimeout    = time.Second // how long a reader waits for the cache (objectCache.Get)
	idleWatchCheckPeriod = time.Minute // how often idle watches are stopped (NewObjectCache)
	idleWatchSyncPeriods = 5           // a watch is idle after this many times syncFrequency (NewWatchBasedManager)
	minWatchIdleTime     = time.Minute // minIdleTime
)

// firstReadTimeout replaces objectSyncTimeout at a pod's first use of an object. A heuristic: the real kubelet starts watching all of a
// pod's objects before it needs them, whereas ksim fetches each on demand. With the short timeout, a slow API server would cause stale
// values, or one failed sync per object.
const firstReadTimeout = 10 * time.Second

// rereadTimeout returns how long to wait for an object that a pod has used before. A heuristic: a slow link delays a watch but does not
// make it miss changes, so the timeout is at least twice the time that the last Lease renewal took.
func (kl *Kubelet) rereadTimeout() time.Duration {
	return min(max(objectSyncTimeout, 2*kl.lease.roundTrip), firstReadTimeout)
}

// configMapOrSecretKey identifies a ConfigMap or a Secret.
type configMapOrSecretKey struct {
	isSecret        bool
	namespace, name string
}

func (k *configMapOrSecretKey) String() string {
	if k.isSecret {
		return "secret"
	}
	return "configmap"
}

func (k *configMapOrSecretKey) resource() *api.Resource {
	if k.isSecret {
		return api.Secrets
	}
	return api.ConfigMaps
}

// getRequest returns a request for the object.
func (k *configMapOrSecretKey) getRequest() *api.Request {
	return &api.Request{Verb: api.Get, Resource: k.resource(), Namespace: k.namespace, Name: k.name}
}

// cachedConfigMapOrSecret is what the kubelet knows about a ConfigMap or Secret, with the pods that reference it.
type cachedConfigMapOrSecret struct {
	object     api.Object         // the last version that existed; nil if none was seen
	isAbsent   bool               // the object does not exist now
	isSynced   bool               // the API server has answered since the watch was started
	isFetching bool               // a request is in flight in the background
	hasChanged bool               // the object has changed since refreshSkippedVolumes last saw it
	lastRead   sim.Time           // when a pod last needed the object
	pods       map[types.UID]bool // the pods that reference the object; the value is true if the pod uses it in a volume
	// failedUses holds the uses that failed because the object or key was missing. Each value is the ID of the newest trace event at the time
	// of the last failure.
	failedUses map[objectUse]sim.EventID
}

// objectUse is a pod's use of one key of a ConfigMap or Secret, or of the whole object if dataKey is empty.
type objectUse struct {
	pod     types.UID
	dataKey string
}

// store records the API server's answer. A request that failed changes nothing.
func (c *cachedConfigMapOrSecret) store(resp *api.Response, err error) {
	wasSynced, before := c.isSynced, c.revision()
	switch {
	case err == nil:
		c.object, c.isAbsent, c.isSynced = resp.Object, false, true
	case api.IsNotFound(err):
		c.isAbsent, c.isSynced = true, true
	}
	if wasSynced && c.revision() != before {
		c.hasChanged = true
	}
}

// revision returns the etcd revision of the cached object, or 0 if there is none.
func (c *cachedConfigMapOrSecret) revision() int64 {
	if c.isAbsent || c.object == nil {
		return 0
	}
	return api.EtcdRevisionOf(c.object)
}

// hasStoppedWatching reports whether the real kubelet would have stopped an object's watch because it was idle (stopIfIdle).
func (kl *Kubelet) hasStoppedWatching(held *cachedConfigMapOrSecret) bool {
	for _, inVolume := range held.pods { // any order: one match is enough
		if inVolume { // every sync of the pod reads the object
			return false
		}
	}
	idleAt := held.lastRead.Add(max(idleWatchSyncPeriods*kl.config.syncFrequency, minWatchIdleTime))
	return kl.options.Release.StopsIdleWatches && kl.kernel.Now() > tickAtOrAfter(kl.startedAt, idleAt, idleWatchCheckPeriod)
}

// readPurpose is the reason why a pod's ConfigMaps and Secrets are read.
type readPurpose uint8

const (
	readForEnv     readPurpose = iota // a container is about to start
	readForMount                      // an attempt to mount the volumes
	readForRefresh                    // an update of mounted volumes
)

// objectReader reads the ConfigMaps and Secrets for one operation on a pod. It fetches each object at most once.
type objectReader struct {
	kubelet *Kubelet
	proc    *sim.Proc
	pod     *corev1.Pod
	purpose readPurpose
	fetched []configMapOrSecretKey
}

// read reports whether a ConfigMap or Secret contains dataKey; an empty dataKey always matches. If optional is true, a missing
// object or key matches too. An error means that the object is missing or could not be read.
func (r *objectReader) read(key configMapOrSecretKey, dataKey string, optional *bool) (has bool, err error) {
	if r.needsFetch(key, dataKey) {
		r.fetch(key)
	}
	held := r.kubelet.configMapSecretCache[key]
	held.lastRead = r.proc.Now()
	held.pods[r.pod.UID] = held.pods[r.pod.UID] || r.purpose != readForEnv
	switch {
	case !held.isSynced:
		return false, fmt.Errorf("failed to sync %s cache: timed out waiting for the condition", key.String())
	case ptr.Deref(optional, false):
		return true, nil
	}
	has = !held.isAbsent && hasDataKey(held.object, dataKey)
	r.traceAvailability(key, dataKey, has)
	if held.isAbsent {
		return false, fmt.Errorf("%s %q not found", key.String(), key.name)
	}
	return has, nil
}

// traceAvailability records a read that finds the object or key missing. When a later read succeeds, it emits FailureEnded, caused by the
// object's creation if the whole object was needed, and otherwise by its last change.
func (r *objectReader) traceAvailability(key configMapOrSecretKey, dataKey string, has bool) {
	k, held, use := r.kubelet.kernel, r.kubelet.configMapSecretCache[key], objectUse{r.pod.UID, dataKey}
	failedAt, hasFailed := held.failedUses[use]
	switch {
	case !has && r.purpose != readForRefresh:
		held.failedUses[use] = sim.EventID(k.Trace().Len())
	case has && hasFailed:
		delete(held.failedUses, use)
		write := api.TraceEventOfWrite(k, held.object)
		if write == 0 {
			return
		}
		k.SetCause(write)
		name := api.TraceNameForResource(key.resource(), key.namespace, key.name)
		for id := write; id > failedAt && dataKey == ""; id-- {
			if e := k.Trace().Event(id); e.Reason == "Created" && e.Object == name {
				k.SetCause(id)
				break
			}
		}
		r.kubelet.emitFailureEnded(r.pod, fmt.Sprintf("the next attempt finds %s %q", key.String(), key.name))
	}
}

// needsFetch reports whether the API server must be asked for an object.
func (r *objectReader) needsFetch(key configMapOrSecretKey, dataKey string) bool {
	held := r.kubelet.configMapSecretCache[key]
	switch {
	case held == nil:
		return true
	case slices.Contains(r.fetched, key):
		return false
	case isImmutable(held.object): // The kubelet stops watching such an object, so it does not notice a replacement.
		return false
	// A volume that an earlier attempt mounted stays mounted, so fetch again only if the cache lacks the object or key.
	case r.purpose == readForMount && held.pods[r.pod.UID]:
		return !held.isSynced || held.isAbsent || !hasDataKey(held.object, dataKey)
	}
	return true
}

// fetch updates an object's entry in the cache, or creates it. If the request times out, it is repeated in the background, so that the
// entry is updated later, as it would be by a watch.
func (r *objectReader) fetch(key configMapOrSecretKey) {
	kl := r.kubelet
	r.fetched = append(r.fetched, key)
	request := key.getRequest()
	request.Timeout = firstReadTimeout
	if held := kl.configMapSecretCache[key]; held != nil {
		if _, hasRead := held.pods[r.pod.UID]; hasRead {
			request.Timeout = kl.rereadTimeout()
		}
		if kl.hasStoppedWatching(held) {
			held.isSynced = false
			request.ResourceVersion = "0" // like the initial list of a new watch, this read does not depend on etcd
		}
	}
	resp, err := kl.client.Do(r.proc, request)
	held := kl.configMapSecretCache[key]
	if held == nil {
		held = &cachedConfigMapOrSecret{pods: map[types.UID]bool{}, failedUses: map[objectUse]sim.EventID{}}
		kl.configMapSecretCache[key] = held
	}
	held.store(resp, err)
	if errors.Is(err, sim.ErrTimeout) && !held.isFetching {
		held.isFetching = true
		request = key.getRequest()
		request.ResourceVersion = "0"
		kl.client.Start(request, func(resp *api.Response, err error) {
			held.isFetching = false
			held.store(resp, err)
		})
	}
}

// isOutdated reports whether a cached object is mutable and has changed in etcd. It sends no request.
func (kl *Kubelet) isOutdated(key configMapOrSecretKey, held *cachedConfigMapOrSecret) bool {
	stored := kl.options.StoredRevision(key.resource(), api.Key{Namespace: key.namespace, Name: key.name})
	return !isImmutable(held.object) && stored != held.revision()
}

// releaseConfigMapsAndSecrets drops the cached objects that only this pod referenced (pkg/kubelet/util/manager, UnregisterPod).
func (kl *Kubelet) releaseConfigMapsAndSecrets(pod *corev1.Pod) {
	for key, held := range kl.configMapSecretCache { // any order: each cache entry is updated independently
		delete(held.pods, pod.UID)
		maps.DeleteFunc(held.failedUses, func(use objectUse, _ sim.EventID) bool { return use.pod == pod.UID })
		if len(held.pods) == 0 {
			delete(kl.configMapSecretCache, key)
		}
	}
}

// isImmutable reports whether a ConfigMap or Secret has immutable: true.
func isImmutable(obj api.Object) bool {
	switch o := obj.(type) {
	case *corev1.ConfigMap:
		return ptr.Deref(o.Immutable, false)
	case *corev1.Secret:
		return ptr.Deref(o.Immutable, false)
	}
	return false
}

// hasDataKey reports whether a ConfigMap or Secret contains key. An empty key always matches.
func hasDataKey(obj api.Object, key string) bool {
	if key == "" {
		return true
	}
	var text, data bool
	switch o := obj.(type) {
	case *corev1.ConfigMap:
		_, text = o.Data[key]
		_, data = o.BinaryData[key]
	case *corev1.Secret:
		_, data = o.Data[key]
	}
	return text || data
}
