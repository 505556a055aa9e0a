package fields_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"ksim/sim/api"
	"ksim/sim/api/fields"
)

// Every writable field of a modeled kind must have a table row, and every row must match a field.
func TestEveryFieldIsClassified(t *testing.T) {
	rows := fields.SupportLevelsByField()
	used := map[string]bool{}
	seen := map[reflect.Type]bool{}
	var walk func(rt reflect.Type)
	walk = func(rt reflect.Type) {
		for rt.Kind() == reflect.Pointer || rt.Kind() == reflect.Slice || rt.Kind() == reflect.Map {
			rt = rt.Elem()
		}
		own := strings.HasPrefix(rt.PkgPath(), "k8s.io/api/") || rt.Name() == "ObjectMeta" ||
			strings.HasPrefix(rt.Name(), "LabelSelector") || rt.Name() == "OwnerReference"
		if rt.Kind() != reflect.Struct || seen[rt] || !own {
			return
		}
		seen[rt] = true
		for f := range rt.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			switch {
			case f.Name == "TypeMeta" || name == "status":
			case name == "":
				walk(f.Type)
			default:
				key := rt.Name() + "." + name
				verdict, there := rows[key]
				assert.True(t, there, "%s has no row in table.txt", key)
				used[key] = true
				if verdict == "acts" {
					walk(f.Type)
				}
			}
		}
	}
	for _, r := range api.Resources() {
		if r.Modeled {
			walk(reflect.TypeOf(r.New()))
		}
	}
	for key, verdict := range rows { // any order: each row is checked independently
		assert.True(t, used[key], "no field is %s", key)
		assert.NotEmpty(t, verdict, key)
	}
}

func TestEveryUnmodeledFieldHasReason(t *testing.T) {
	for key, why := range fields.UnmodeledReasonsByField() { // any order: each row is checked independently
		assert.NotEmpty(t, why, key)
		assert.NotContains(t, why, "=", "%s: an option that is not one", key)
	}
}

func parseObject(t *testing.T, obj runtime.Object, text string) runtime.Object {
	require.NoError(t, yaml.UnmarshalStrict([]byte(text), obj))
	return obj
}

func findingMessages(obj runtime.Object, minor int) []string {
	var list []string
	for _, f := range fields.FindIneffective(obj, minor) {
		list = append(list, f.String())
	}
	return list
}

func TestIneffectiveFieldsAreReported(t *testing.T) {
	pod := parseObject(t, &corev1.Pod{}, `
spec:
  shareProcessNamespace: false
  securityContext: {runAsUser: 1000, sysctls: [{name: a, value: b}]}
  volumes: [{name: a, persistentVolumeClaim: {claimName: b}}, {name: c, emptyDir: {medium: Memory}},
    {name: d, hostPath: {path: /x, type: Directory}}, {name: e, hostPath: {path: /y, type: DirectoryOrCreate}}]
  initContainers: [{name: i, restartPolicy: Always}, {name: j, restartPolicy: Never}]
  containers: [{name: c, lifecycle: {preStop: {httpGet: {port: 80}}}, resources: {limits: {cpu: 1}}}]`)
	assert.Equal(t, []string{
		"spec.initContainers[1].restartPolicy is not modelled: the restart policy of the pod decides",
		"spec.containers[0].lifecycle.preStop.httpGet is not modelled: the hook takes no time and succeeds",
		"spec.securityContext.sysctls is not modelled: the kubelet does not refuse a pod for those that are not safe",
	}, findingMessages(pod, 36))
	job := parseObject(t, &batchv1.Job{}, "spec: {completionMode: NonIndexed, suspend: true, backoffLimit: 3}")
	assert.Empty(t, findingMessages(job, 36))
	job = parseObject(t, &batchv1.Job{}, "spec: {completionMode: Indexed, completions: 2, managedBy: example.com/x}")
	assert.Equal(t, []string{"spec.managedBy is not modelled: ksim does not run that controller, so the Job gets no pods"},
		findingMessages(job, 36))
	service := parseObject(t, &corev1.Service{}, "spec: {type: ClusterIP, sessionAffinity: None, ipFamilies: [IPv4]}")
	assert.Empty(t, findingMessages(service, 36))
	service = parseObject(t, &corev1.Service{}, "spec: {clusterIP: None, ipFamilyPolicy: RequireDualStack, ipFamilies: [IPv4, IPv6]}")
	assert.Empty(t, findingMessages(service, 36))
	service = parseObject(t, &corev1.Service{}, "spec: {type: LoadBalancer, ipFamilies: [IPv6, IPv4]}")
	assert.Len(t, findingMessages(service, 36), 2)
}

func TestFieldsNewerThanGoTypesAreReported(t *testing.T) {
	// The real list is empty while go.mod has the types of the newest release, so this test invents two fields.
	fields.SetFutureReleaseFields(t, "38\tapps/v1.DeploymentSpec pacing\n38\tcore/v1.SecurityContext sandbox\n")
	const text = `spec: {pacing: {}, template: {spec: {containers: [{name: c, securityContext: {sandbox: {}}}],
  pacing: {}, volumes: [{name: v, emptyDir: {}, colour: red}]}}}`
	decode := func(minor int) (found []string) {
		read, err := api.ReleaseOf(minor).KindMappingFor(api.Deployments.GVK).Decode([]byte(text))
		require.NoError(t, err)
		assert.Len(t, read.StrictErrors, 2, "no release has a pod's pacing or a volume's colour")
		for _, f := range read.IneffectiveFields {
			found = append(found, f.String())
		}
		return found
	}
	const idle = " is not modelled: it came with v1.38, and ksim neither stores it nor acts on it"
	assert.Equal(t, []string{"spec.pacing" + idle,
		"spec.template.spec.containers[0].securityContext.sandbox" + idle}, decode(38))
	assert.Contains(t, decode(37), "spec.pacing is unknown in v1.37: it came with v1.38")
}

func TestFieldSupportDependsOnRelease(t *testing.T) {
	const text = "spec: {updateStrategy: {rollingUpdate: {maxSurge: 1}}}"
	set := func() runtime.Object { return parseObject(t, &appsv1.DaemonSet{}, text) }
	const path = "spec.updateStrategy.rollingUpdate.maxSurge"
	assert.Equal(t, []string{path + " is unknown in v1.20: it came with v1.21"}, findingMessages(set(), 20))
	assert.Equal(t, []string{path + " has no effect: its feature is on from v1.22, and the API server of v1.21 drops it"},
		findingMessages(set(), 21))
	assert.Empty(t, findingMessages(set(), 22))
	dropped := set()
	fields.DropDisabled(dropped, 21)
	assert.Nil(t, dropped.(*appsv1.DaemonSet).Spec.UpdateStrategy.RollingUpdate.MaxSurge)
	kept := set()
	fields.DropDisabled(kept, 22)
	assert.NotNil(t, kept.(*appsv1.DaemonSet).Spec.UpdateStrategy.RollingUpdate.MaxSurge)
	sidecar := parseObject(t, &corev1.Pod{}, "spec: {initContainers: [{name: i, restartPolicy: Always}]}").(*corev1.Pod)
	fields.DropDisabled(sidecar, 28)
	assert.Nil(t, sidecar.Spec.InitContainers[0].RestartPolicy, "sidecars are on from v1.29")
	stop := parseObject(t, &corev1.Pod{}, "spec: {containers: [{name: c, lifecycle: {stopSignal: SIGUSR1}}]}")
	assert.Equal(t, []string{"spec.containers[0].lifecycle.stopSignal is not modelled: it is SIGTERM"}, findingMessages(stop, 38))
	isolated := parseObject(t, &corev1.Pod{}, "spec: {podNetwork: Isolated}")
	assert.Equal(t, []string{"spec.podNetwork has no effect: no release has its feature on, and the API server drops it"},
		findingMessages(isolated, 38))
}
