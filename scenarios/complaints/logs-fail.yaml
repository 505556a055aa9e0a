ksim: 1
complaint: logs-fail
reports:
  - 'A developer: "kubectl logs gives me an error for a pod, although the pod is running."'
  - 'A developer: "I need the logs of all pods of ${app} for a bug report, but I get errors. kubectl get works."'
goal: kubectl logs works for pods on every node, through every API server
stage: control-plane
symptom:
  - name: a pod's log cannot be read
    run: |
      pod=$(kubectl get pods -n kube-system -l k8s-app=kube-proxy --field-selector spec.nodeName=${worker} -o name)
      kubectl logs -n kube-system $pod --tail=1
    exit: 1
check:
  - name: logs can be read from every node
    run: |
      for node in ${controlPlanes} ${workers}; do
        pod=$(kubectl get pods -n kube-system --field-selector spec.nodeName=$node,status.phase=Running -o name | tail -1)
        for server in ${controlPlanes}; do kubectl --server https://$server:6443 logs -n kube-system $pod --tail=1; done
      done
