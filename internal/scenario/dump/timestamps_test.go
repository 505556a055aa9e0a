package dump

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"

	"ksim/sim/api"
)

// nodeReportingAt returns a Node whose last heartbeat was at a time of 2026-06-10, such as "14:00".
func nodeReportingAt(name, at string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Node, metadata: {name: %s}, status: {nodeInfo: {kubeletVersion: v1.36.0},
  conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2026-06-10T%s:00Z"}]}}`, name, at)
}

func TestADeadlineContinuesDespiteASkewedNodeOrALaterClock(t *testing.T) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: shop},
  spec: {nodeName: a, containers: [{name: c, image: nginx}]}, status: {startTime: "2026-06-10T13:55:00Z"}}`
	var files []File
	for _, text := range []string{nodeReportingAt("a", "14:00"), nodeReportingAt("b", "14:00"), nodeReportingAt("c", "16:00"), pod} {
		files = append(files, File{"cluster.yaml", []byte(text)})
	}
	for _, powerOn := range []time.Time{{}, time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)} {
		d, err := Read(files, Options{PowerOnTime: powerOn})
		require.NoError(t, err)
		assert.Equal(t, 5*time.Minute, d.powerOnTime.Sub(podOf(d, "p").Status.StartTime.Time), powerOn)
	}
}

func TestACronJobHasRunAtItsLastScheduledTime(t *testing.T) {
	for schedule, wantAgo := range map[string]time.Duration{
		"0 22 * * *": 2 * time.Hour, "5 0 * * *": 24*time.Hour - 5*time.Minute, "@every 130m": time.Minute, "TZ=UTC": time.Minute,
	} {
		d := mustRead(t, nodeReportingAt("a", "14:00"), fmt.Sprintf(`{apiVersion: batch/v1, kind: CronJob, metadata: {name: j, namespace: shop},
  spec: {schedule: %q, jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox}]}}}}},
  status: {lastScheduleTime: "2026-06-10T13:59:00Z"}}`, schedule))
		cronJob := d.objectStore.find(api.CronJobs, "shop", "j").(*batchv1.CronJob)
		assert.Equal(t, wantAgo, d.powerOnTime.Sub(cronJob.Status.LastScheduleTime.Time), schedule)
		assert.Equal(t, schedule == "5 0 * * *", strings.Contains(strings.Join(d.Assumed, "\n"), "due soon"), schedule)
		assert.Equal(t, schedule == "TZ=UTC", strings.Contains(strings.Join(d.NotModelled, "\n"), "invalid schedule (shop/j)"), schedule)
	}
}

func TestTheNewestPodOfADaemonSetHasItsCurrentRevision(t *testing.T) {
	var texts []string
	for i, revision := range []string{"old", "old", "new"} {
		node := fmt.Sprint("w", i)
		texts = append(texts, nodeReportingAt(node, "14:00"), fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %[1]s, namespace: shop,
  creationTimestamp: "2026-06-10T13:0%[2]d:00Z", labels: {app: agent, controller-revision-hash: %[3]s},
  ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: agent, uid: u, controller: true}]},
  spec: {nodeName: %[1]s, containers: [{name: c, image: nginx}]}}`, node, i, revision))
	}
	d := mustRead(t, texts...)
	assert.Equal(t, "old", podOf(d, "w0").Labels[appsv1.ControllerRevisionHashLabelKey], "only the current hash is rewritten")
	assert.Contains(t, strings.Join(d.NotModelled, "\n"), "in a rollout (shop/agent)")
}

func TestANodeWithAFastClockDoesNotDateTheDump(t *testing.T) {
	d := mustRead(t, nodeReportingAt("a", "14:00"), nodeReportingAt("b", "14:00"), nodeReportingAt("c", "14:04"), nodeReportingAt("d", "16:00"))
	assert.Equal(t, 4*time.Minute, d.takenAt.Sub(d.powerOnTime))
}

func TestLeasesDateADumpMorePreciselyThanHeartbeats(t *testing.T) {
	d := mustRead(t, nodeReportingAt("a", "14:00"), `{apiVersion: coordination.k8s.io/v1, kind: Lease,
  metadata: {name: a, namespace: kube-node-lease}, spec: {renewTime: "2026-06-10T14:04:30.123456Z"}}`)
	assert.Equal(t, "14:04:30", d.powerOnTime.Add(-d.timeShift).UTC().Format(time.TimeOnly))
}
