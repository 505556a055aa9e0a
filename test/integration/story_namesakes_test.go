package integration_test

// These tests give one name to several objects in turn, and check that reports do not mix them up.

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/story"
)

const oneWorker = "cluster: {topology: single, workers: 1}"

func TestRecreatedPodHasItsOwnReasonForPending(t *testing.T) {
	timeline := simulatedTimelineWith(t, "duration: 2m\n"+oneWorker, []string{workloadManifest("StatefulSet", "db", "")},
		"10s kubectl cordon worker-1; kubectl delete pod db-0",
		"30s kubectl uncordon worker-1",
		"1m kubectl set resources statefulset db --requests cpu=100")
	assert.Regexp(t, `(?m)^1:0\d db-0 is recreated and is Pending: .*Insufficient cpu`, timeline)
}

func TestRestartIsShownAlthoughAnEarlierNamesakeWasCrashLooping(t *testing.T) {
	timeline := simulatedTimelineWith(t, "duration: 3m\n"+oneWorker, nil,
		"5s kubectl run app --image busybox -- sh -c 'sleep 5; exit 1'",
		"100s kubectl delete pod app; kubectl run app --image nginx",
		"150s fault kill pod/app")
	assert.Regexp(t, `(?m)^2:3\d container app started again`, timeline)
}

func TestRecreatedJobDoesNotReplaceThePodOfItsPredecessor(t *testing.T) {
	const create = "kubectl create job j --image busybox -- sleep 1000"
	timeline := simulatedTimelineWith(t, "duration: 2m\n"+oneWorker, nil, "5s "+create, "20s kubectl delete job j", "90s "+create)
	assert.Regexp(t, `(?m)^1:30 j-\w+ is created`, timeline)
}

func TestWhyIsAboutTheCurrentPodOfAName(t *testing.T) {
	run := tracedRun(t, "duration: 1m\n"+oneWorker,
		`5s kubectl run app --image nginx --overrides '{"spec":{"nodeSelector":{"a":"b"}}}'`,
		`20s kubectl delete pod app; kubectl run app --image nginx --overrides '{"spec":{"schedulerName":"mine"}}'`)
	explanation := explanationOf(t, run, "pod/app")
	assert.Contains(t, explanation, "waiting for the scheduler mine")
	assert.NotContains(t, explanation, "deleted")
}

func TestWhySaysWhatARestoreOfEtcdHasUndone(t *testing.T) {
	const runSolo = "kubectl run solo --image "
	run := tracedRun(t, "duration: 2m\ncluster: "+externalEtcd,
		"5s kubectl create namespace shop; kubectl create configmap deleted; kubectl run held --image nginx; "+runSolo+"nginx",
		"15s "+etcdctl+" snapshot save /root/s.db",
		`20s kubectl patch namespace/shop pod/held -p '{"metadata":{"finalizers":["example.com/x"]}}'; `+
			"kubectl delete namespace/shop pod/held configmap/deleted --wait=false",
		"25s kubectl create configmap later; kubectl delete pod solo; "+runSolo+"nginx:1.91",
		"1m ssh etcd-1 'systemctl stop etcd; rm -rf /var/lib/etcd; etcdutl snapshot restore /root/s.db --data-dir /var/lib/etcd; "+
			"systemctl start etcd'")

	for _, object := range []string{"namespace/shop", "pod/held", "configmap/deleted"} {
		explanation := explanationOf(t, run, object)
		assert.Regexp(t, `is back: the restore of etcd at 1:0\d undid its deletion`, explanation, object)
		assert.NotContains(t, explanation, "Terminating", object)
	}
	assert.Contains(t, explanationOf(t, run, "configmap/later"), "is gone: it was lost with etcd's data")
	solo := explanationOf(t, run, "pod/solo")
	assert.Contains(t, solo, "was replaced by an earlier pod of the same name")
	assert.NotContains(t, solo, "has recovered")

	var held []*story.PodLifecycle
	for _, p := range run.Pods {
		if p.Name == "pod/default/held" && p.Exists() {
			held = append(held, p)
		}
	}
	if assert.Len(t, held, 1) {
		assert.False(t, held[0].IsTerminating())
	}
}

func TestWhyFollowsAnObjectAfterARestore(t *testing.T) {
	const deleteHeld = "kubectl delete configmap held --wait=false"
	run := tracedRun(t, "duration: 4m\ncluster: "+externalEtcd,
		`5s kubectl run app --image nginx; kubectl create configmap held; kubectl patch cm held -p '{"metadata":{"finalizers":["a.b/c"]}}'`,
		"15s "+etcdctl+" snapshot save /root/s.db",
		"20s kubectl delete pod app; "+deleteHeld,
		"1m ssh etcd-1 'systemctl stop etcd; rm -rf /var/lib/etcd; etcdutl snapshot restore /root/s.db --data-dir /var/lib/etcd "+
			"--bump-revision 1000000 --mark-compacted; systemctl start etcd'",
		"3m "+deleteHeld)
	assert.Contains(t, explanationOf(t, run, "pod/app"), "is back", "although its container has been created again")
	assert.Contains(t, explanationOf(t, run, "configmap/held"), "is Terminating: waiting for the removal of its finalizers, since 3:00")
}

func TestWhyNamesTheRestoreThatChangedAnObject(t *testing.T) {
	const restore = "ssh etcd-1 'systemctl stop etcd; rm -rf /var/lib/etcd; etcdutl snapshot restore /root/s.db --data-dir /var/lib/etcd " +
		"--bump-revision 1000000 --mark-compacted; systemctl start etcd'"
	run := tracedRun(t, "duration: 5m\ncluster: "+externalEtcd,
		"5s for name in deleted recreated kept; do kubectl create configmap $name; done",
		"15s "+etcdctl+" snapshot save /root/s.db",
		"20s kubectl delete configmap deleted recreated; kubectl create configmap recreated; kubectl create configmap later; "+
			"kubectl run app --image nginx:1.91",
		"1m "+restore,
		"3m "+restore,
		`4m kubectl run app --image nginx --overrides '{"spec":{"schedulerName":"mine"}}'`)
	assert.Regexp(t, `the restore of etcd at 1:0\d undid`, explanationOf(t, run, "configmap/deleted"))
	assert.Regexp(t, `lost with etcd's data at 1:0\d`, explanationOf(t, run, "configmap/later"))
	assert.Contains(t, explanationOf(t, run, "configmap/recreated"), "was replaced by an earlier configmap")
	assert.NotContains(t, explanationOf(t, run, "configmap/kept"), "restore")
	assert.NotContains(t, explanationOf(t, run, "pod/app"), "nginx:1.91", "that was the image of the lost pod")
}
