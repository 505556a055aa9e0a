package judge_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/story"
	"ksim/internal/thorough"
)

// randomLargeFailure holds the arguments of largeFailureScenarioLasting.
type randomLargeFailure struct {
	managerFlags, steps string
	duration            time.Duration
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// randomWorkloadFilter returns a jq filter for createWorkload.
func randomWorkloadFilter(random *rand.Rand) string {
	const pod, container = ".spec.template.spec", ".spec.template.spec.containers[0]"
	const behavior = `.spec.template.metadata.annotations["container.ksim.dev/nginx"]`
	kind := oneOf(random, ".", ".spec.minReadySeconds = 100", asDaemonSet, asJob, asJob+" | "+container+`.command = ["sleep", "7200"]`,
		`.kind = "StatefulSet"`, `.kind = "StatefulSet" | .spec.podManagementPolicy = "Parallel"`)
	size := oneOf(random, ".", container+`.resources.requests.cpu = "3"`)
	timing := oneOf(random, ".", behavior+` = "starts=100s"`,
		behavior+` = "stops=never" | `+pod+`.terminationGracePeriodSeconds = 300`,
		container+`.readinessProbe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 150}`)
	tolerations := oneOf(random, ".", pod+`.tolerations = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 45}]`)
	return strings.Join([]string{kind, size, timing, tolerations}, " | ")
}

func newRandomLargeFailure(seed uint64) randomLargeFailure {
	random := rand.New(rand.NewPCG(seed, 0))
	onEachWorker := func(command string) string { return "for n in " + zoneAWorkers + "; do ssh $n " + command + "; done" }
	type failure struct{ fault, response string }
	chosen := oneOf(random,
		failure{"fault crash zone/a", "fault start zone/a"},
		failure{"fault crash zone/a zone/b", "fault start cp-1 cp-2"},
		failure{"fault crash zone/a", "kubectl delete nodes " + zoneAWorkers},
		failure{"fault crash zone/a", "kubectl taint nodes " + zoneAWorkers + " node.kubernetes.io/out-of-service:NoExecute"},
		failure{"fault crash zone/a", "kubectl rollout restart deployment/web"},
		failure{"fault crash zone/a", "fault crash holder/kube-scheduler"},
		failure{"fault isolate zone/a", "fault heal"},
		failure{"fault reboot zone/a --for 200s", "true"},
		failure{"fault pause zone/a --for 200s", "true"},
		failure{"fault full-disk " + zoneAWorkers, "fault heal"},
		failure{onEachWorker("systemctl stop kubelet"), onEachWorker("systemctl start kubelet")},
		failure{onEachWorker("systemctl stop containerd"), onEachWorker("systemctl start containerd")},
		failure{"kubectl drain --ignore-daemonsets " + zoneAWorkers, "kubectl uncordon " + zoneAWorkers},
		failure{"kubectl taint nodes " + zoneAWorkers + " x=y:NoExecute", "kubectl taint nodes " + zoneAWorkers + " x-"},
		failure{"kubectl delete nodes " + zoneAWorkers, onEachWorker("systemctl restart kubelet")})

	steps := createWorkload(30, randomWorkloadFilter(random))
	steps += oneOf(random, "", `{at: 2s, run: kubectl create pdb db --selector app=db --max-unavailable 2}, `)
	stepAt := func(at time.Duration, command string) string {
		return fmt.Sprintf("{at: %s, background: true, exit: any, run: '%s'}", at, command)
	}
	lastStep := 3 * time.Minute
	steps += stepAt(lastStep, chosen.fault)
	if random.IntN(3) > 0 {
		lastStep += time.Duration(20+random.IntN(400)) * time.Second
		steps += ", " + stepAt(lastStep, chosen.response)
	}
	return randomLargeFailure{
		managerFlags: oneOf(random, "", `node-eviction-rate: "10"`, `unhealthy-zone-threshold: "1"`),
		steps:        steps,
		duration:     lastStep + time.Duration(10+random.IntN(600))*time.Second,
	}
}

// The report does not simulate beyond the end of a run. This test does, and so checks the report's prediction.
func TestALongerRunConfirmsWhatTheReportSaysAboutTheLastCounts(t *testing.T) {
	for seed := range thorough.BySuite[uint64](2, 2, 400) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			f := newRandomLargeFailure(seed)
			shortRun, report := reportOf(t, largeFailureScenarioLasting(t, f.duration, f.managerFlags, f.steps), 1)
			short := story.DescribeLargeFailure(shortRun)
			if short == nil {
				t.Skip("the run ended before ten nodes were hit")
			}
			// This is longer than the longest backoff delay, that of a DaemonSet.
			longRun, _ := reportOf(t, largeFailureScenarioLasting(t, f.duration+17*time.Minute, f.managerFlags, f.steps), 1)
			long := story.DescribeLargeFailure(longRun)
			if short.Unfinished == "" {
				assert.Equal(t, lastCounts(short), lastCounts(long), "no warning in:\n%s", report)
			}
			if strings.Contains(short.Unfinished, "still unfolding") {
				assert.Greater(t, time.Duration(long.Rows[len(long.Rows)-1].T), f.duration, "nothing changes after:\n%s", report)
			}
		})
	}
}
