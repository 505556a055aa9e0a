package scenarios_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

const kubectlScenario = `ksim: 1
name: kubectl
cluster: {workers: 1}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: app}
    spec:
      replicas: 2
      selector: {matchLabels: {app: app}}
      template:
        metadata: {labels: {app: app}}
        spec: {containers: [{name: app, image: "nginx:1.28"}]}
files:
  admin:
    cm.yaml: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: cm}\ndata: {a: b}\n"
    cm2.yaml: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: cm}\ndata: {a: c}\n"
    field.yaml: "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: bad}\nspec: {replicaCount: 2}\n"
    kind.yaml: "apiVersion: example.com/v1\nkind: Nonsense\nmetadata: {name: x}\n"
    nothing.yaml: "metadata: {name: x}\n"
    stored.yaml: |
      apiVersion: v1
      kind: List
      items:
      - {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: r}}
      - apiVersion: rbac.authorization.k8s.io/v1
        kind: ClusterRoleBinding
        metadata: {name: b}
        roleRef: {kind: ClusterRole, name: view}
        subjects: [{kind: User, name: jane}, {kind: ServiceAccount, name: s, namespace: ns}]
      - apiVersion: batch/v1
        kind: CronJob
        metadata: {name: c}
        spec:
          schedule: "0 3 * * *"
          jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}
      - apiVersion: networking.k8s.io/v1
        kind: Ingress
        metadata: {name: i}
        spec: {rules: [{host: example.com}], tls: [{hosts: [example.com]}]}
      - apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: {name: data}
        spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: fast}
      - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast}, provisioner: example.com/disk}
      - apiVersion: autoscaling/v2
        kind: HorizontalPodAutoscaler
        metadata: {name: app}
        spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: app}}
      - {apiVersion: networking.k8s.io/v1, kind: IPAddress, metadata: {name: 10.96.0.9}}
    mixed.yaml: |
      {apiVersion: example.com/v1, kind: Nonsense, metadata: {name: x}}
      ---
      {apiVersion: v1, kind: ConfigMap, metadata: {name: mixed}}
      ---
      {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: p}}
      ---
      {apiVersion: v1, kind: ConfigMap, metadata: {generateName: g-}}
steps:
`

// The expected outputs were recorded from the real kubectl v1.36.0. Names, ages and addresses are ignored.
func TestKubectlOutputMatchesRealKubectl(t *testing.T) {
	tests := []struct{ run, says string }{
		{
			"kubectl get nodes",
			"NAME STATUS ROLES AGE VERSION\ncp-1 Ready control-plane AGE v1.36.0\nworker-1 Ready <none> AGE v1.36.0\n",
		},
		{
			"kubectl get deploy -o wide",
			"NAME READY UP-TO-DATE AVAILABLE AGE CONTAINERS IMAGES SELECTOR\napp 2/2 2 2 AGE app nginx:1.28 app=app\n",
		},
		{"kubectl get pods", "NAME READY STATUS RESTARTS AGE\napp-X 1/1 Running 0 AGE\napp-X 1/1 Running 0 AGE\n"},
		{"kubectl get pods -n nosuch", "No resources found in nosuch namespace.\n"},
		{"kubectl get pod nosuch", "Error from server (NotFound): pods \"nosuch\" not found\n"},
		{"kubectl get node worker-1 worker-9", "NAME STATUS ROLES AGE VERSION\nworker-1 Ready <none> AGE v1.36.0\n" +
			"Error from server (NotFound): nodes \"worker-9\" not found\n"},
		{"kubectl get nosuchthings", "error: the server doesn't have a resource type \"nosuchthings\"\n"},
		{"kubectl apply -f cm.yaml", "configmap/cm created\n"},
		{"kubectl apply -f cm.yaml", "configmap/cm unchanged\n"},
		{"kubectl apply -f cm2.yaml", "configmap/cm configured\n"},
		{
			"kubectl create -f cm.yaml",
			"Error from server (AlreadyExists): error when creating \"cm.yaml\": configmaps \"cm\" already exists\n",
		},
		{
			"kubectl apply -f field.yaml",
			"Error from server (BadRequest): error when creating \"field.yaml\": Deployment in version \"v1\" " +
				"cannot be handled as a Deployment: strict decoding error: unknown field \"spec.replicaCount\"\n",
		},
		{
			"kubectl apply -f kind.yaml",
			"error: resource mapping not found for name: \"x\" namespace: \"\" from \"kind.yaml\": no matches for " +
				"kind \"Nonsense\" in version \"example.com/v1\"\nensure CRDs are installed first\n",
		},
		{
			"kubectl apply -f nothing.yaml",
			"error: error validating \"nothing.yaml\": error validating data: [apiVersion not set, kind " +
				"not set]; if you choose to ignore these errors, turn validation off with --validate=false\n",
		},
		{"kubectl apply -f nosuch.yaml", "error: the path \"nosuch.yaml\" does not exist\n"},
		{"kubectl create deployment hello --image=nginx:1.28 --replicas=2", "deployment.apps/hello created\n"},
		{"kubectl scale deployment hello --replicas=3", "deployment.apps/hello scaled\n"},
		{"kubectl scale deployment hello --current-replicas=9 --replicas=1", "error: Expected replicas to be 9, was 3\n"},
		{"kubectl scale deployment hello", "error: required flag(s) \"replicas\" not set\n"},
		{
			"kubectl scale ds agent --replicas=2",
			"Error from server (NotFound): daemonsets.apps \"agent\" not found\n",
		},
		{"kubectl cordon worker-1", "node/worker-1 cordoned\n"},
		{"kubectl cordon worker-1", "node/worker-1 already cordoned\n"},
		{
			"kubectl get nodes worker-1",
			"NAME STATUS ROLES AGE VERSION\nworker-1 Ready,SchedulingDisabled <none> AGE v1.36.0\n",
		},
		{"kubectl uncordon worker-1", "node/worker-1 uncordoned\n"},
		{"kubectl cordon", "error: USAGE: cordon NODE [flags]\nSee 'kubectl cordon -h' for help and examples\n"},
		{"kubectl delete $(kubectl get pods -l app=app -o name | head -1)", "pod \"app-X\" deleted from default namespace\n"},
		{"kubectl delete deployment hello", "deployment.apps \"hello\" deleted from default namespace\n"},
		{"kubectl delete pod nosuch", "Error from server (NotFound): pods \"nosuch\" not found\n"},
		{"kubectl delete pod", "error: resource(s) were provided, but no name was specified\n"},
		{"kubectl delete cm cm -o name", "configmap/cm\n"},
		{"kubectl apply -f stored.yaml", "role.rbac.authorization.k8s.io/r created\n" +
			"clusterrolebinding.rbac.authorization.k8s.io/b created\ncronjob.batch/c created\n" +
			"ingress.networking.k8s.io/i created\npersistentvolumeclaim/data created\n" +
			"storageclass.storage.k8s.io/fast created\nhorizontalpodautoscaler.autoscaling/app created\n" +
			"ipaddress.networking.k8s.io/10.96.0.9 created\n" +
			"Warning: ksim does not run the program of the container c: it is assumed to end with status 0 after AGE\n" +
			"Warning: ksim only stores an Ingress: no ingress controller runs\n" +
			"Warning: ksim only stores an IPAddress: API servers take the addresses of Services from " +
			"--service-cluster-ip-range\n"},
		{"kubectl get clusterrolebindings b -o wide", "NAME ROLE AGE USERS GROUPS SERVICEACCOUNTS\n" +
			"b ClusterRole/view AGE jane ns/s\n"},
		{"kubectl get cj", "NAME SCHEDULE TIMEZONE SUSPEND ACTIVE LAST SCHEDULE AGE\nc 0 3 * * * <none> False 0 <none> AGE\n"},
		{"kubectl get ing", "NAME CLASS HOSTS ADDRESS PORTS AGE\ni <none> example.com 80, 443 AGE\n"},
		{"kubectl get pvc", "NAME STATUS VOLUME CAPACITY ACCESS MODES STORAGECLASS VOLUMEATTRIBUTESCLASS AGE\n" +
			"data Pending fast <unset> AGE\n"},
		{"kubectl get sc", "NAME PROVISIONER RECLAIMPOLICY VOLUMEBINDINGMODE ALLOWVOLUMEEXPANSION AGE\n" +
			"fast example.com/disk Delete Immediate false AGE\nstandard (default) disk.csi.ksim.dev Delete " +
			"WaitForFirstConsumer false AGE\n"},
		{"kubectl get hpa", "NAME REFERENCE TARGETS MINPODS MAXPODS REPLICAS AGE\n" +
			"app Deployment/app cpu: <unknown>/80% 1 3 0 AGE\n"},
		{"kubectl get ip", "NAME PARENTREF AGE\n10.96.0.1 services/default/kubernetes AGE\n10.96.0.9 <none> AGE\n"},
		{"kubectl get deployments.extensions", "error: the server doesn't have a resource type \"deployments\"\n"},
		{"kubectl get psp", "error: the server doesn't have a resource type \"psp\"\n"},
		{"kubectl apply -f stored.yaml | grep -v unchanged", "clusterrolebinding.rbac.authorization.k8s.io/b configured\n"},
		{
			"kubectl apply -f mixed.yaml",
			"configmap/mixed created\nresource mapping not found for name: \"x\" namespace: \"\" from \"mixed.yaml\": no " +
				"matches for kind \"Nonsense\" in version \"example.com/v1\"\nensure CRDs are installed first\n" +
				"Error from server (Invalid): error when creating \"mixed.yaml\": PersistentVolumeClaim \"p\" is invalid: " +
				"[spec.accessModes: Required value: at least 1 access mode is required, spec.resources[storage]: Required " +
				"value]\nfrom g-: cannot use generate name with apply\n",
		},
		{"kubectl get cm mixed nosuch -o name", "configmap/mixed\nError from server (NotFound): configmaps \"nosuch\" not found\n"},
		{"kubectl get cm mixed -o go-template={{.metadata.name}}", "mixed"},
		{"kubectl get cm,sc -o custom-columns=K:kind,N:metadata.name --no-headers | tail -1", "StorageClass standard\n"},
		{"kubectl get sc,node --sort-by=.metadata.name",
			"error: couldn't find any field with path \"{.metadata.name}\" in the list of objects\n"},
		{"kubectl get -f stored.yaml -o jsonpath-as-json={.items[0].kind}", "[\n \"Role\"\n]\n"},
		{"kubectl get pod -l \"a b\"", "Error from server (BadRequest): Unable to find \"/v1, Resource=pods\" that match " +
			"label selector \"a b\", field selector \"\": unable to parse requirement: found 'b', expected: in, notin, =, " +
			"==, !=, gt, lt\n"},
		{"kubectl get cm mixed -w --request-timeout=2s", "NAME DATA AGE\nmixed 0 AGE\n"},
		{"kubectl get nodes worker-1 --show-kind -L kubernetes.io/os", "NAME STATUS ROLES AGE VERSION OS\n" +
			"node/worker-1 Ready <none> AGE v1.36.0 linux\n"},
		{"kubectl set image deploy/app app=nginx:1.29 --record", "deployment.apps/app image updated\n" +
			"Flag --record has been deprecated, --record will be removed in the future\n"},
		{"kubectl rollout history deploy app | tail -2",
			"2 kubectl set image deploy/app app=nginx:1.29 --record=true\n\n"},
		{"kubectl apply -f cm.yaml --record 2>/dev/null; kubectl get cm cm -o yaml | grep cause:",
			"configmap/cm created\n kubernetes.io/change-cause: kubectl apply --filename=cm.yaml --record=true\n"},
		{"kubectl scale deploy/app --replicas=1 --record 2>/dev/null; kubectl get deploy app -o yaml | grep cause:",
			"deployment.apps/app scaled\n kubernetes.io/change-cause: kubectl scale deploy/app --replicas=1 --record=true\n"},
		{"kubectl replace --force -f cm.yaml",
			"configmap \"cm\" deleted from default namespace\nconfigmap/cm replaced\n"},
		{"kubectl autoscale deploy/app --name=b --max=5 --cpu-percent=50", "horizontalpodautoscaler.autoscaling/b autoscaled\n" +
			"Flag --cpu-percent has been deprecated, Use --cpu with percentage or resource quantity format (e.g., '70%' for " +
			"utilization or 'AGE' for milliCPU).\n"},
		{"kubectl create role p --verb=get,list --resource=deploy/scale --resource-name=app; " +
			"kubectl create rolebinding p --role=p --user=bob; kubectl auth can-i --list --as=bob | sed -n \"1p;5,6p\"",
			"role.rbac.authorization.k8s.io/p created\nrolebinding.rbac.authorization.k8s.io/p created\n" +
				"Resources Non-Resource URLs Resource Names Verbs\ndeployments.apps/scale [] [app] [get list]\n" +
				" [/api/*] [] [get]\n"},
		{"kubectl version --short", "error: unknown flag: --short\nSee 'kubectl version --help' for usage.\n"},
		{"kubectl-1.17 version --short --client", "Client Version: v1.17.0\n"},
		{"kubectl-1.12 run old --image=nginx --replicas=3 2>/dev/null; kubectl get deploy old -o jsonpath={.spec.replicas}",
			"deployment.apps/old created\n3"},
		{"kubectl-1.18 run pod --image=nginx --replicas=3", "pod/pod created\n" +
			"Flag --replicas has been deprecated, has no effect and will be removed in the future.\n"},
		{
			"kubectl get pods --server https://cp-1:6444 2>&1 | grep -v memcache.go",
			"The connection to the server cp-1:6444 was refused - did you specify the right " +
				"host or port?\n",
		},
	}
	var text strings.Builder
	text.WriteString(kubectlScenario)
	for _, test := range tests {
		text.WriteString("  - {after: 1s, exit: any, run: '" + test.run + "'}\n")
	}
	s, err := scenario.Parse(scenario.Source{Name: "kubectl.yaml", Data: []byte(text.String())})
	require.NoError(t, err)
	_, result, err := runner.Execute(s, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	require.Len(t, result.Steps, len(tests))
	ages := regexp.MustCompile(`\b\d+[smhd](\d+[smh])?\b`)
	names := regexp.MustCompile(`app-[a-z0-9]+-[a-z0-9]{5}`)
	gaps := regexp.MustCompile(` {2,}`)
	for i, test := range tests {
		output := result.Steps[i].Stdout + result.Steps[i].Stderr
		output = names.ReplaceAllString(ages.ReplaceAllString(gaps.ReplaceAllString(output, " "), "AGE"), "app-X")
		require.Equal(t, test.says, output, test.run)
	}
}
