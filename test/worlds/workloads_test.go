package worlds

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// chooseWorkloads adds a Deployment, and each other kind of workload at random. They all fit on one worker, so that
// every pod can eventually run.
func (r *randomScenario) chooseWorkloads() {
	r.addWorkload("deployment", "web", r.workloadYAML("Deployment", "web", pickRandom(r, "", "strategy: {type: Recreate}",
		"strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}", "minReadySeconds: 5")))
	for _, add := range []func(){r.addReplicaSet, r.addReplicationController, r.addStatefulSet, r.addStatefulSet, r.addDaemonSet, r.addJob,
		r.addCronJob, r.addBarePod, r.addResourceQuota, r.addCustomResource} {
		if r.chanceOneIn(3) {
			add()
		}
	}
}

// addWorkload adds a workload and, at random, a Service and a PodDisruptionBudget for its pods.
func (r *randomScenario) addWorkload(kind, name, manifest string) {
	r.targetWorkloads, r.manifests = append(r.targetWorkloads, kind+"/"+name), append(r.manifests, manifest)
	if r.chanceOneIn(2) {
		r.manifests = append(r.manifests, objectYAML("v1", "Service", name, "selector: {app: "+name+"}", "ports: [{port: 80}]",
			pickRandom(r, "", "clusterIP: None", "type: NodePort")))
	}
	if kind != "daemonset" && r.chanceOneIn(3) {
		r.manifests = append(r.manifests, objectYAML(r.chooseTextByRelease(21, "policy/v1", "policy/v1beta1"), "PodDisruptionBudget", name,
			"selector: {matchLabels: {app: "+name+"}}", pickRandom(r, "minAvailable: 1", "maxUnavailable: 1", "minAvailable: 50%")))
	}
}

// objectYAML returns a manifest. name may be followed by other metadata fields.
func objectYAML(version, kind, name string, spec ...string) string {
	return fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: %s}\n%s", version, kind, name, yamlBlock("spec", spec...))
}

// yamlBlock returns a YAML mapping with the given name that contains the non-empty fields.
func yamlBlock(name string, fields ...string) string {
	text := name + ":"
	for _, field := range fields {
		if field != "" {
			text += "\n  " + strings.ReplaceAll(field, "\n", "\n  ")
		}
	}
	return text
}

func (r *randomScenario) workloadYAML(kind, name string, more ...string) string {
	return objectYAML("apps/v1", kind, name, append(more, r.replicas(), "selector: {matchLabels: {app: "+name+"}}",
		r.serverPodTemplate(name, ""))...)
}

func (r *randomScenario) replicas() string { return "replicas: " + strconv.Itoa(1+r.IntN(3)) }

// serverPodTemplate returns a pod template that runs a server.
func (r *randomScenario) serverPodTemplate(app, container string) string {
	behavior := pickRandom(r, "starts=200ms", "pulls=3s", "ready=4s", "stops=5s", "stops=never")
	container += r.textOrEmptyAtRandom(3, ", readinessProbe: {httpGet: {port: 80}}") +
		r.textOrEmptyAtRandom(6, ", livenessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 10}") +
		r.textOrEmptyAtRandom(6, `, lifecycle: {preStop: {exec: {command: [sleep, "3"]}}}`)
	return yamlBlock("template",
		"metadata: {labels: {app: "+app+"}, annotations: {container.ksim.dev/main: "+behavior+"}}",
		yamlBlock("spec", "terminationGracePeriodSeconds: 10", r.tolerations(),
			r.textOrEmptyAtRandom(5, `initContainers: [{name: first, image: "busybox:1.37", command: [sleep, "2"]}]`),
			r.textOrEmptyAtRandom(5, "volumes: [{name: settings, configMap: {name: settings}}]"),
			`containers: [{name: main, image: "nginx:1.28", resources: {requests: {cpu: 10m}}`+container+"}]"))
}

// tolerations returns short tolerations for most pods, so that even brief faults cause evictions.
func (r *randomScenario) tolerations() string {
	if r.chanceOneIn(4) {
		return ""
	}
	return fmt.Sprintf(`tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: %d}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: %[1]d}`, r.IntN(20))
}

func (r *randomScenario) addReplicaSet() {
	r.addWorkload("replicaset", "plain", r.workloadYAML("ReplicaSet", "plain"))
}

func (r *randomScenario) addReplicationController() {
	r.addWorkload("rc", "old", objectYAML("v1", "ReplicationController", "old", r.replicas(), "selector: {app: old}",
		r.serverPodTemplate("old", "")))
}

func (r *randomScenario) addStatefulSet() {
	name := "db" + strconv.Itoa(len(r.targetWorkloads))
	r.addWorkload("statefulset", name, objectYAML("apps/v1", "StatefulSet", name, r.replicas(), "serviceName: "+name,
		"selector: {matchLabels: {app: "+name+"}}", r.textOrEmptyAtRandom(3, "podManagementPolicy: Parallel"),
		r.chooseTextByRelease(27, r.textOrEmptyAtRandom(2, "persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}"), ""),
		"volumeClaimTemplates:\n"+
			"  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}",
		r.serverPodTemplate(name, ", volumeMounts: [{name: data, mountPath: /data}]")))
}

func (r *randomScenario) addDaemonSet() {
	surge := r.chooseTextByRelease(22, r.textOrEmptyAtRandom(3, "updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}"), "")
	makesKubeletRejectPods := func(t disruption) bool { // A kubelet can learn late that a taint is gone.
		return strings.Contains(t.command, "full-disk") || strings.Contains(t.command, "repair=yes")
	}
	if slices.ContainsFunc(r.disruptionPool, makesKubeletRejectPods) {
		surge = "" // maxSurge would create thousands of pods that the kubelet rejects, as in kubernetes/kubernetes#124388
	}
	r.addWorkload("daemonset", "agent", objectYAML("apps/v1", "DaemonSet", "agent", "selector: {matchLabels: {app: agent}}",
		surge, r.serverPodTemplate("agent", "")))
}

// jobPodTemplate returns a pod template whose container exits with the given status after some seconds.
func (r *randomScenario) jobPodTemplate(seconds, status int) string {
	policy := pickRandom(r, "Never", "OnFailure")
	if status != 0 { // with OnFailure, an orphaned pod would be restarted forever
		policy = "Never"
	}
	return yamlBlock("template", yamlBlock("spec", "restartPolicy: "+policy, r.tolerations(),
		"terminationGracePeriodSeconds: 5",
		fmt.Sprintf(`containers: [{name: main, image: "busybox:1.37", command: [sh, -c, "sleep %d; exit %d"]}]`, seconds,
			status)))
}

// addJob adds a Job. It is created by a step, so that it is still running when the disruptions begin.
func (r *randomScenario) addJob() {
	r.targetWorkloads = append(r.targetWorkloads, "job/work")
	r.addMustSucceedStep("a Job is created", "kubectl create -f - <<END\n"+objectYAML("batch/v1", "Job", "work",
		"completions: "+strconv.Itoa(1+r.IntN(4)), "parallelism: 2", "backoffLimit: 2",
		r.chooseTextByRelease(22, r.textOrEmptyAtRandom(2, "completionMode: Indexed"), ""), r.jobPodTemplate(5+r.IntN(40), pickRandom(r, 0, 0, 0, 1)))+"\nEND")
}

func namespaceYAML(name string) string {
	return "{apiVersion: v1, kind: Namespace, metadata: {name: " + name + "}}\n---\n"
}

// cronJobNamespace is the namespace for CronJobs, whose objects never stop changing.
const cronJobNamespace = "periodic"

func (r *randomScenario) addCronJob() {
	r.manifests = append(r.manifests, namespaceYAML(cronJobNamespace)+objectYAML(r.chooseTextByRelease(21, "batch/v1", "batch/v1beta1"), "CronJob",
		"report, namespace: "+cronJobNamespace, `schedule: "* * * * *"`, "successfulJobsHistoryLimit: 1",
		"concurrencyPolicy: "+pickRandom(r, "Allow", "Forbid", "Replace"), yamlBlock("jobTemplate", yamlBlock("spec", r.jobPodTemplate(5, 0)))))
}

func (r *randomScenario) addBarePod() {
	claim := ""
	if r.kubernetesMinor >= 23 && r.chanceOneIn(2) {
		claim = "volumes: [{name: scratch, ephemeral: {volumeClaimTemplate: {spec: " +
			"{accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}]"
	}
	r.manifests = append(r.manifests, objectYAML("v1", "Pod", "lonely", r.tolerations(), claim,
		"restartPolicy: "+pickRandom(r, "Always", "Never"), `containers: [{name: main, image: "nginx:1.28"}]`))
}

// addResourceQuota adds a namespace whose quota is exactly enough for its ReplicaSet.
func (r *randomScenario) addResourceQuota() {
	r.manifests = append(r.manifests, namespaceYAML("limited")+
		objectYAML("v1", "ResourceQuota", "pods, namespace: limited", `hard: {pods: "2"}`)+"\n---\n"+
		objectYAML("apps/v1", "ReplicaSet", "counted, namespace: limited", "replicas: 2",
			"selector: {matchLabels: {app: counted}}",
			strings.Replace(r.serverPodTemplate("counted", ""), "name: settings}", "name: settings, optional: true}", 1)))
}

// addCustomResource adds a custom resource of kind Shop that owns a Deployment.
func (r *randomScenario) addCustomResource() {
	if r.kubernetesMinor < 16 {
		return
	}
	r.manifests = append(r.manifests, objectYAML("apiextensions.k8s.io/v1", "CustomResourceDefinition", "shops.example.com",
		"group: example.com", "scope: Namespaced", "names: {plural: shops, singular: shop, kind: Shop}",
		"versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]"))
	owned := strings.Replace(r.workloadYAML("Deployment", "till"), "{name: till}", "{name: till, ownerReferences: "+
		"[{apiVersion: example.com/v1, kind: Shop, name: corner, blockOwnerDeletion: true, uid: $uid}]}", 1)
	r.addMustSucceedStep("a Shop is created", "echo '{apiVersion: example.com/v1, kind: Shop, metadata: {name: corner}}' > shop.yaml\n"+
		"uid=$(kubectl create -f shop.yaml -o jsonpath={.metadata.uid} ||\n"+ // a fault may break the request
		"  { sleep 10; kubectl apply -f shop.yaml -o jsonpath={.metadata.uid}; })\ncat > till.yaml <<END\n"+owned+"\nEND\n"+
		"kubectl create -f till.yaml || { sleep 10; kubectl apply -f till.yaml; }")
}
