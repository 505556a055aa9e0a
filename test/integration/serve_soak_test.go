package integration_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/simtest"
)

var soakDuration = flag.Duration("soak", 0, "how long TestSoak runs, in real time")

// soakFaults are fault scripts that each take one minute of virtual time and end with everything running again.
var soakFaults = []string{
	"fault crash cp-%d && sleep 30 && fault start cp-%[1]d && sleep 30",
	"fault crash worker-%d && sleep 50 && fault start worker-%[1]d && sleep 10",
	"fault kill kube-apiserver@cp-%d && sleep 60",
	"fault kill etcd@cp-%d && sleep 60",
	"fault isolate cp-%d && sleep 30 && fault heal && sleep 30",
	"fault crash lb-1 && sleep %d && fault start lb-1 && sleep 58",
	"fault crash cp-1 cp-2 && sleep %d && fault start cp-1 cp-2 && sleep 58",
}

// Memory in bytes that a session may retain after the clients' objects are deleted.
const (
	maxLogMemoryBytes        = 50 << 20 // etcd's 15,000 log entries, program logs and caches, all of which are bounded
	traceBytesPerFault       = 64 << 10 // trace growth per minute with a fault
	recordingBytesPerRequest = 1 << 10  // recording growth per request
)

// TestSoak runs five clients at speed 10 while injecting a fault every minute:
//
//	go test ./test/integration -run Soak -v -timeout 0 -soak 1h
func TestSoak(t *testing.T) {
	if *soakDuration == 0 {
		t.Skip("only with -soak")
	}
	c := simtest.Start(t, simtest.Options{Speed: 10})
	c.Run("kubectl create deployment web --image nginx:1.28; kubectl create configmap lock")
	idle, before := runtime.NumGoroutine(), heapInUse()
	var requests atomic.Int64
	ctx, stop := context.WithTimeout(t.Context(), *soakDuration)
	defer stop()
	var lock sync.Mutex
	var acknowledged []string
	write := func(ctx context.Context, to *testAPIClient, name string) {
		if _, err := to.do(ctx, "POST", configMapsPath, configMap(name, "")); err == nil {
			lock.Lock()
			defer lock.Unlock()
			acknowledged = append(acknowledged, name)
		}
	}
	var clients sync.WaitGroup
	repeat := func(name string, every time.Duration, work func(ctx context.Context, to *testAPIClient, i int)) {
		to := clientForKubeconfigContext(t, c.Kubeconfig, name)
		clients.Go(func() {
			defer to.transport.CloseIdleConnections()
			for i, tick := 0, time.Tick(every); ctx.Err() == nil; i++ {
				limited, cancel := context.WithTimeout(ctx, 20*time.Second)
				requests.Add(1)
				work(limited, to, i)
				cancel()
				<-tick
			}
		})
	}
	repeat("ksim", time.Second, func(ctx context.Context, to *testAPIClient, i int) { write(ctx, to, fmt.Sprint("a-", i)) })
	// this client opens a new connection for each request
	repeat("cp-2", time.Second, func(ctx context.Context, to *testAPIClient, i int) {
		write(ctx, to, fmt.Sprint("b-", i))
		to.transport.CloseIdleConnections()
	})
	repeat("ksim", 200*time.Millisecond, func(ctx context.Context, to *testAPIClient, i int) {
		_, _ = to.do(ctx, "PATCH", configMapsPath+"/lock", fmt.Sprintf(`{"data": {"renewed": "%d"}}`, i))
	})
	repeat("cp-3", 5*time.Second, func(ctx context.Context, to *testAPIClient, i int) {
		_, _ = to.do(ctx, "PATCH", webScalePath, fmt.Sprintf(`{"spec": {"replicas": %d}}`, 1+i%5))
	})
	repeat("ksim", time.Second, func(ctx context.Context, to *testAPIClient, _ int) {
		if watch, err := to.openResponseStream(ctx, "GET", "/api/v1/pods?watch=true", ""); err == nil {
			_, _ = io.Copy(io.Discard, watch)
			watch.Close()
		}
	})

	const seed = 1
	random, faults := rand.New(rand.NewPCG(seed, 0)), 0
	for ; ctx.Err() == nil; faults++ {
		c.Run(fmt.Sprintf(soakFaults[random.IntN(len(soakFaults))], 1+random.IntN(3)))
		if faults%60 == 0 {
			t.Logf("seed %d, fault %d: %d MB in use, %d goroutines", seed, faults, heapInUse()>>20,
				runtime.NumGoroutine())
		}
	}
	clients.Wait()
	c.Run("sleep 300")
	stored := map[string]bool{}
	for name := range strings.FieldsSeq(c.Run("kubectl get configmaps -o name")) {
		stored[strings.TrimPrefix(name, "configmap/")] = true
	}
	require.NotEmpty(t, acknowledged)
	for _, name := range acknowledged {
		assert.True(t, stored[name], "%s was acknowledged", name)
	}
	c.Run("kubectl delete configmaps --all --wait=false; sleep 11m") // wait until etcd has compacted its history
	after := heapInUse()
	t.Logf("%d faults, %d requests, %d writes acknowledged; %d MB and %d goroutines before, %d MB and %d after", faults,
		requests.Load(), len(acknowledged), before>>20, idle, after>>20, runtime.NumGoroutine())
	assert.Less(t, after, before+maxLogMemoryBytes+traceBytesPerFault*int64(faults)+recordingBytesPerRequest*requests.Load(), "bytes in use")
	stacks := make([]byte, 64<<20)
	all := string(stacks[:runtime.Stack(stacks, true)])
	assert.NotContains(t, all, "serve.serveHTTP", "no request is left")
	assert.NotContains(t, all, "http.(*conn).serve", "no connection is left")
	assert.NotContains(t, all, "gateway.(*Connection).startCall", "no call is left in the simulation")
}

func heapInUse() int64 {
	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	return int64(memory.HeapAlloc)
}
