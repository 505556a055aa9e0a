ksim: 1
name: kubectl-files
title: What kubectl makes of its files, of its standard input and of $KUBECONFIG
cluster: {kubernetes: v1.36, topology: single, workers: 1}
files:
  admin:
    /root/two/a.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: one, labels: {a: b}}
      ---
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: two, labels: {a: c}}
    /root/typeless/a.yaml: "{apiVersion: v1, kind: ConfigMap, metadata: {name: one}}"
    /root/typeless/b.yaml: "metadata: {name: typeless}"
    /root/here.yaml: "{apiVersion: v1, kind: ConfigMap, metadata: {name: here, namespace: default}}"
    /root/bad.yaml: "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: x\n data: {}\n"
    /root/unknown.yaml: "{apiVersion: v1, kind: ConfigMap, metadata: {name: unknown}, colour: red}"
steps:
  - {name: a selector chooses among the objects of files, at: 5s, run: kubectl apply -l a=b -f two && kubectl create -l a=c -f two, output: "^configmap/one created\nconfigmap/two created$"}
  - {name: one file without a type costs only itself, after: 1s, run: kubectl label -f typeless x=y, exit: 1, output: "(?s)configmap/one labeled.*unable to decode \"typeless/b.yaml\": Object 'Kind' is missing"}
  - {name: so it is for get, after: 1s, run: kubectl get -f typeless, exit: 1, output: "(?s)one .*Object 'Kind' is missing"}
  - {name: several JSON documents, after: 1s, run: "kubectl get cm one two -o json | jq -c '.items[] | del(.metadata.uid, .metadata.resourceVersion) | .data = {k: \"v\"}' | kubectl apply -f - 2>/dev/null", output: "^configmap/one configured\nconfigmap/two configured$"}
  - {name: another namespace, after: 1s, run: kubectl apply -n kube-public -f here.yaml, exit: 1, output: "the namespace from the provided object \"default\" does not match the namespace \"kube-public\". You must pass '--namespace=default'"}
  - {name: the line that is wrong, after: 1s, run: kubectl apply -f bad.yaml, exit: 1, output: "error parsing bad.yaml: error converting YAML to JSON: yaml: line 4: did not find expected key"}
  - {name: an unknown field, after: 1s, run: kubectl create -f unknown.yaml, exit: 1, output: "unknown field \"colour\""}
  - {name: with a warning, after: 1s, run: kubectl create --validate=warn -f unknown.yaml && kubectl delete cm unknown, output: "(?s)configmap/unknown created.*Warning: unknown field \"colour\""}
  - {name: without, after: 1s, run: kubectl create --validate=false -f unknown.yaml, output: "^configmap/unknown created$"}
  - {name: a kubeconfig that is not there, after: 1s, run: "KUBECONFIG=~/.kube/config:/nowhere kubectl get ns default", output: default}
  - {name: a ReplicaSet is exposed, after: 1s, run: "kubectl create deployment web --image=nginx && sleep 3 && kubectl expose $(kubectl get rs -o name) --name=web --port=80", output: service/web exposed}
duration: 30s
