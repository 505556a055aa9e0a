package scenarios_test

import (
	"fmt"
	"reflect"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
	"ksim/sim/hardware"
)

// A terminated API server holds a copy of the whole cluster. If its timers or closed connections kept it reachable, a
// session's memory would grow with every fault.
func TestTerminatedComponentsAreGarbageCollected(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	faults := []string{"crash cp-%d; sleep 30; fault start cp-%[1]d", "kill kube-apiserver@cp-%d", "kill etcd@cp-%d",
		"crash worker-%d; sleep 30; fault start worker-%[1]d", "isolate cp-%d; sleep 30; fault heal", "kill kubelet@cp-%d",
		"crash lb-1; sleep %d; fault start lb-1", "crash cp-1 cp-2; sleep %d; fault start cp-1 cp-2"}
	r, err := runner.NewRun(parseScenario(t, "t.yaml", `
ksim: 1
name: t
cluster: {controlPlanes: 3, workers: 3}
duration: 5h
`), runner.Options{OmitEvents: true})
	require.NoError(t, err)
	defer r.Kernel.Close()
	require.NoError(t, r.Prepare())
	runFor := func(command string, d time.Duration) {
		r.TypeCommand(command)
		require.NoError(t, r.Kernel.RunUntil(r.Kernel.Now().Add(d)))
	}
	views := map[*hardware.Process]weak.Pointer[byte]{}
	for i := range 3 * len(faults) {
		for _, m := range r.Cluster.World().Machines() {
			for _, p := range r.Cluster.Machine(m.Name).Processes() {
				if p.ObservableState() != nil {
					views[p] = weak.Make((*byte)(reflect.ValueOf(p.ObservableState()).UnsafePointer()))
				}
			}
		}
		runFor("fault "+fmt.Sprintf(faults[i%len(faults)], 1+i%3), 2*time.Minute)
	}
	var ended []*hardware.Process
	for p := range views { // any order: the result is used as a set
		if !p.Alive() {
			ended = append(ended, p)
		}
	}
	require.Greater(t, len(ended), 50)
	runFor("true", 61*time.Minute) // an unanswered write is remembered for an hour, and dropped when an API server next starts
	runFor("fault kill kube-apiserver@cp-1", 2*time.Minute)
	runtime.GC()
	var kept []string
	for _, p := range ended {
		if views[p].Value() != nil {
			kept = append(kept, p.Name+"@"+p.Machine().Name)
		}
	}
	// A container references the kubelet that started it, and observers reference an etcd member. Neither accumulates
	// over time.
	require.LessOrEqual(t, len(kept), len(r.Cluster.World().Machines()), "%s, of %d", kept, len(ended))
	require.NotContains(t, fmt.Sprint(kept), "kube-")
}
