//go:build linux

package main

import "fmt"

const podsPerNode = 30

// object is a Kubernetes object, or a part of one, as JSON.
type object = map[string]any

// newDump returns a running cluster as kubectl prints it: three control plane nodes and the given number of workers in
// five zones, and as many applications as workers.
func newDump(workers int) object {
	var items []object
	for i := range 3 {
		items = append(items, newNode(fmt.Sprintf("cp-%d", i+1), i, true))
	}
	for i := range workers {
		items = append(items, newNode(fmt.Sprintf("worker-%d", i+1), i, false))
	}
	for i := range workers {
		items = append(items, newApplication(i, workers)...)
	}
	return object{"apiVersion": "v1", "kind": "List", "items": items}
}

func newNode(name string, index int, controlPlane bool) object {
	labels := object{"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": string("abcde"[index%5])}
	spec := object{}
	if controlPlane {
		labels["node-role.kubernetes.io/control-plane"] = ""
		spec["taints"] = []object{{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}}
	}
	capacity := object{"cpu": "32", "memory": "64Gi", "pods": "110"}
	return object{
		"apiVersion": "v1", "kind": "Node", "metadata": object{"name": name, "uid": name, "labels": labels}, "spec": spec,
		"status": object{"capacity": capacity, "allocatable": capacity, "conditions": readyConditions(),
			"nodeInfo": object{"kubeletVersion": "v1.36.0"}},
	}
}

// newApplication returns a Deployment with its ReplicaSet, its Service and its running pods.
func newApplication(index, workers int) []object {
	name := fmt.Sprintf("app-%d", index)
	labels := object{"app": name}
	podLabels := object{"app": name, "pod-template-hash": "x"}
	containers := []object{{
		"name": "app", "image": "nginx:1.28", "ports": []object{{"containerPort": 80}},
		"resources":      object{"requests": object{"cpu": "100m", "memory": "128Mi"}},
		"readinessProbe": object{"httpGet": object{"path": "/", "port": 80}},
	}}
	workloadSpec := func(labels object) object {
		return object{"replicas": podsPerNode, "selector": object{"matchLabels": labels},
			"template": object{"metadata": object{"labels": labels}, "spec": object{"containers": containers}}}
	}
	var tolerations []object
	for _, taint := range []string{"node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"} {
		tolerations = append(tolerations, object{"key": taint, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300})
	}

	deployment := newObject("apps/v1", "Deployment", name, labels, nil, workloadSpec(labels))
	replicaSet := newObject("apps/v1", "ReplicaSet", name+"-x", podLabels, deployment, workloadSpec(podLabels))
	service := newObject("v1", "Service", name, labels, nil, object{
		"selector": labels, "clusterIP": fmt.Sprintf("10.96.%d.%d", 1+index/250, 1+index%250), "ports": []object{{"port": 80}},
	})
	items := []object{deployment, replicaSet, service}
	for i := range podsPerNode {
		node := fmt.Sprintf("worker-%d", (index*podsPerNode+i)%workers+1)
		pod := newObject("v1", "Pod", fmt.Sprintf("%s-x-%d", name, i), podLabels, replicaSet,
			object{"containers": containers, "nodeName": node, "tolerations": tolerations})
		pod["status"] = object{"phase": "Running", "conditions": readyConditions()}
		items = append(items, pod)
	}
	return items
}

// newObject returns an object in the default namespace. The owner may be nil.
func newObject(apiVersion, kind, name string, labels, owner, spec object) object {
	metadata := object{"name": name, "namespace": "default", "uid": kind + "-" + name, "labels": labels,
		"resourceVersion": "1", "creationTimestamp": "2026-01-01T00:00:00Z"}
	if owner != nil {
		ownerMetadata := owner["metadata"].(object)
		metadata["ownerReferences"] = []object{{"apiVersion": owner["apiVersion"], "kind": owner["kind"],
			"name": ownerMetadata["name"], "uid": ownerMetadata["uid"], "controller": true, "blockOwnerDeletion": true}}
	}
	return object{"apiVersion": apiVersion, "kind": kind, "metadata": metadata, "spec": spec}
}

func readyConditions() []object { return []object{{"type": "Ready", "status": "True"}} }
