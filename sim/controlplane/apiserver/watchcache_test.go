package apiserver

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
)

func (f *serverFixture) changeConfigMap(name, value string) int64 {
	f.t.Helper()
	cm := newConfigMap(name)
	cm.Data["a"] = value
	resp, err := f.update(cm)
	require.NoError(f.t, err)
	return api.EtcdRevisionOf(resp.Object)
}

func resourceVersionsOf(events []api.WatchEvent) []int64 {
	var all []int64
	for _, ev := range events {
		all = append(all, api.EtcdRevisionOf(ev.Object))
	}
	return all
}

// withAndWithoutCache runs a test twice: with watch caches, and with reads going directly to etcd.
func withAndWithoutCache(t *testing.T, test func(t *testing.T, b *serverFixture)) {
	for _, cache := range []string{"true", "false"} {
		t.Run("cache "+cache, func(t *testing.T) { test(t, newFixture(t, "--watch-cache="+cache).waitReady()) })
	}
}

// This test and the following ones each check one guarantee of a watch.

func TestWatchIsOrderedWithoutGaps(t *testing.T) {
	withAndWithoutCache(t, func(t *testing.T, b *serverFixture) {
		_, err := b.create(newConfigMap("cm"))
		require.NoError(t, err)
		w := b.watch(&api.Request{Resource: api.ConfigMaps, Namespace: "default"})
		b.advanceBy(time.Second)
		wanted := resourceVersionsOf(w.events)
		for i := range 20 {
			wanted = append(wanted, b.changeConfigMap("cm", strconv.Itoa(i+2)))
		}
		assert.Equal(t, wanted, resourceVersionsOf(w.events))
	})
}

func TestWatchIsResumableFromAnyRevisionOfItsWindow(t *testing.T) {
	withAndWithoutCache(t, func(t *testing.T, b *serverFixture) {
		resp, err := b.create(newConfigMap("cm"))
		require.NoError(t, err)
		from := []int64{api.EtcdRevisionOf(resp.Object)}
		for i := range 10 {
			from = append(from, b.changeConfigMap("cm", strconv.Itoa(i+2)))
		}
		for i, revision := range from {
			w := b.watch(&api.Request{Resource: api.ConfigMaps, Namespace: "default", ResourceVersion: formatRevision(revision)})
			b.advanceBy(time.Second)
			assert.Len(t, w.events, len(from)-1-i, "from %d", revision)
			w.cancel()
		}
	})
}

func TestWatchFromBeforeTheWindowGetsGone(t *testing.T) {
	b := newFixture(t).waitReady()
	_, err := b.create(newConfigMap("cm"))
	require.NoError(t, err)
	first := b.changeConfigMap("cm", "first")
	for i := range minEventHistorySize + 10 { // write slowly, so that the history window does not grow
		b.changeConfigMap("cm", strconv.Itoa(i))
	}
	w := b.watch(&api.Request{Resource: api.ConfigMaps, Namespace: "default", ResourceVersion: formatRevision(first - 1)})
	b.advanceBy(time.Second)
	require.Len(t, w.events, 1)
	require.Equal(t, api.Error, w.events[0].Type)
	assert.True(t, apierrors.IsResourceExpired(w.events[0].Err), "%v", w.events[0].Err)
	assert.Contains(t, w.events[0].Err.Error(), fmt.Sprintf("too old resource version: %d (", first-1))
}

func TestWatchReportsObjectsEnteringAndLeavingSelector(t *testing.T) {
	withAndWithoutCache(t, func(t *testing.T, b *serverFixture) {
		w := b.watch(&api.Request{Resource: api.ConfigMaps, Namespace: "default", ResourceVersion: "0",
			LabelSelector: labels.SelectorFromSet(labels.Set{"app": "web"})})
		b.advanceBy(time.Second)
		cm := newConfigMap("cm")
		resp, err := b.create(cm)
		require.NoError(t, err)
		for _, app := range []string{"web", "web", "other"} {
			next := resp.Object.DeepCopyObject().(*corev1.ConfigMap)
			next.Labels = map[string]string{"app": app}
			next.Data["a"] += "x"
			resp, err = b.update(next)
			require.NoError(t, err)
		}
		assert.Equal(t, []string{"ADDED cm", "MODIFIED cm", "DELETED cm"}, w.formatEvents())
		assert.Equal(t, resp.Object.GetResourceVersion(), w.events[2].Object.GetResourceVersion())
	})
}

func TestKubeletsWatchSeesOnlyPodsOfItsNode(t *testing.T) {
	withAndWithoutCache(t, func(t *testing.T, b *serverFixture) {
		w := b.watch(&api.Request{Resource: api.Pods, ResourceVersion: "0",
			FieldSelector: fields.ParseSelectorOrDie("spec.nodeName=worker-1")})
		b.advanceBy(time.Second)
		b.createBoundPod("web-1", "worker-1")
		b.createBoundPod("web-2", "worker-2")
		assert.Equal(t, []string{"ADDED web-1"}, w.formatEvents())
	})
}

func TestWatchWithoutRevisionSendsExistingObjects(t *testing.T) {
	withAndWithoutCache(t, func(t *testing.T, b *serverFixture) {
		for _, name := range []string{"b", "a"} {
			_, err := b.create(newConfigMap(name))
			require.NoError(t, err)
		}
		w := b.watch(&api.Request{Resource: api.ConfigMaps, Namespace: "default"})
		b.advanceBy(time.Second)
		b.changeConfigMap("a", "2")
		assert.Equal(t, []string{"ADDED a", "ADDED b", "MODIFIED a"}, w.formatEvents())
	})
}

func TestBookmarkReportsCurrentRevision(t *testing.T) {
	b := newFixture(t).waitReady()
	w := b.watch(&api.Request{Resource: api.ConfigMaps, Namespace: "default", ResourceVersion: "0",
		AllowWatchBookmarks: true, FieldSelector: fields.ParseSelectorOrDie("metadata.name=other")})
	b.advanceBy(time.Second)
	_, err := b.create(newConfigMap("cm"))
	require.NoError(t, err)
	revision := b.changeConfigMap("cm", "2")
	b.advanceBy(2 * bookmarkPeriod)
	require.Equal(t, []string{"BOOKMARK "}, w.formatEvents())
	assert.Equal(t, revision, api.EtcdRevisionOf(w.events[0].Object))
}

func TestWatchEndsAtClientOrDefaultTimeout(t *testing.T) {
	withAndWithoutCache(t, func(t *testing.T, b *serverFixture) {
		began := b.kernel.Now()
		short := b.watch(&api.Request{Resource: api.ConfigMaps, TimeoutSeconds: 300})
		long := b.watch(&api.Request{Resource: api.ConfigMaps})
		b.advanceBy(61 * time.Minute)
		require.True(t, short.ended)
		require.NoError(t, short.err)
		assert.InDelta(t, 300, short.endedAt.Sub(began).Seconds(), 1)
		require.True(t, long.ended)
		assert.Greater(t, long.endedAt.Sub(began), 29*time.Minute)
	})
}

func TestConsistentListIncludesEarlierWrites(t *testing.T) {
	b := newFixture(t).waitReady()
	// Secrets are not written, so only a progress notification from etcd can bring their cache up to date.
	_, err := b.create(newConfigMap("cm"))
	require.NoError(t, err)
	resp, err := b.request(&api.Request{Verb: api.List, Resource: api.Secrets})
	require.NoError(t, err)
	assert.GreaterOrEqual(t, resp.ResourceVersion, formatRevision(b.etcd.revision-1))
}

func TestListWaitsThreeSecondsForARevision(t *testing.T) {
	b := newFixtureForRelease(t, 30).waitReady()
	resp, err := b.create(newConfigMap("cm"))
	require.NoError(t, err)
	wanted := api.EtcdRevisionOf(resp.Object) + 1000
	began := b.kernel.Now()
	var took time.Duration
	b.client.Start(&api.Request{Verb: api.List, Resource: api.ConfigMaps,
		ResourceVersion:      formatRevision(wanted),
		ResourceVersionMatch: metav1.ResourceVersionMatchNotOlderThan, Timeout: 3500 * time.Millisecond},
		func(_ *api.Response, e error) { took, err = b.kernel.Now().Sub(began), e })
	b.advanceBy(5 * time.Second)
	require.Error(t, err) // the client retries until its timeout, because the response has Retry-After: 1
	assert.InDelta(t, 3.5, took.Seconds(), 0.1)
	assert.Contains(t, tooLargeRevisionError(wanted, 7).Error(), fmt.Sprintf("Too large resource version: %d, current: 7", wanted))
}

func TestListIsSortedAndPaginated(t *testing.T) {
	b := newFixture(t).waitReady()
	for _, name := range []string{"c", "a", "b"} {
		_, err := b.create(newConfigMap(name))
		require.NoError(t, err)
	}
	r := &api.Request{Verb: api.List, Resource: api.ConfigMaps, Namespace: "default", Limit: 2}
	resp, err := b.request(r)
	require.NoError(t, err)
	require.Len(t, resp.Items, 2)
	require.NotEmpty(t, resp.Continue)
	assert.Equal(t, int64(1), *resp.RemainingItems)
	rest, err := b.request(&api.Request{Verb: api.List, Resource: api.ConfigMaps, Namespace: "default", Limit: 2,
		Continue: resp.Continue})
	require.NoError(t, err)
	require.Len(t, rest.Items, 1)
	assert.Equal(t, "c", rest.Items[0].GetName())
	assert.Equal(t, resp.ResourceVersion, rest.ResourceVersion)
}

func TestLostEtcdWatchLeavesTheCacheReadyForHalfAMinute(t *testing.T) {
	b := newFixture(t).waitReady()
	w := b.watch(&api.Request{Resource: api.ConfigMaps, ResourceVersion: "0"})
	b.advanceBy(time.Second)
	began := b.kernel.Now()
	b.etcd.unresponsive = true
	fails := func() { b.etcd.failWatches(0) }
	for range 400 { // every retried watch also fails with "no leader"
		fails()
		b.advanceBy(100 * time.Millisecond)
	}
	require.True(t, w.ended)
	require.NoError(t, w.err, "a regular end")
	assert.InDelta(t, 31, w.endedAt.Sub(began).Seconds(), 0.5, "30 s of trying, 1 s until the cache begins anew")
}

func TestUnreadyCacheAnswersListsWith429AndSendsReadsToEtcd(t *testing.T) {
	b := newFixture(t).waitReady()
	_, err := b.create(newConfigMap("cm"))
	require.NoError(t, err)
	b.etcd.failWatches(5) // a compacted revision makes the caches relist
	b.etcd.unresponsive = true
	b.advanceBy(100 * time.Millisecond)
	_, err = b.rawRequest(&api.Request{Verb: api.List, Resource: api.ConfigMaps, ResourceVersion: "0"})
	require.True(t, apierrors.IsTooManyRequests(err), "%v", err)
	assert.Equal(t, "storage is (re)initializing", err.Error())
	_, err = b.request(&api.Request{Verb: api.Get, Resource: api.ConfigMaps, Namespace: "default", Name: "cm",
		ResourceVersion: "0", Timeout: 2 * time.Second})
	assert.ErrorContains(t, err, "context deadline exceeded", "it hangs at etcd")
}

// As in upstream's DefaultWatchCacheSizes, the server watches Events in etcd only while a client does.
func TestEventsAreNotCached(t *testing.T) {
	b := newFixture(t).waitReady()
	watched := func(r *api.Resource) (open int) {
		for _, w := range b.etcd.watches {
			if string(w.request.Key) == r.EtcdPrefix && !w.closed {
				open++
			}
		}
		return open
	}
	assert.Equal(t, 1, watched(api.ConfigMaps))
	assert.Zero(t, watched(api.Events))
	b.watch(&api.Request{Resource: api.Events, TimeoutSeconds: 60})
	b.advanceBy(time.Second)
	assert.Equal(t, 1, watched(api.Events))
	b.advanceBy(time.Minute)
	assert.Zero(t, watched(api.Events), "the watch at etcd ends with the client's")
}
