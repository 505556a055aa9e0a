ksim: 1
cause: network-policy-blocks-backend
title: The NetworkPolicy of ${backend} admits a label that the pods of ${app} do not have
topics: [services]
level: intermediate
complaint: site-down
touches: [backend, app]
vary: {key: [app.kubernetes.io/name, name, component]}
steps:
  - name: the security team restricts access to the backend
    run: |
      kubectl apply -f - <<END
      apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata: {name: ${backend}-ingress, namespace: ${namespace}}
      spec:
        podSelector: {matchLabels: {app: ${backend}}}
        ingress:
          - from: [{podSelector: {matchLabels: {${key}: ${app}}}}]
            ports: [{port: ${backendPort}}]
      END
evidence:
  - {run: 'kubectl -n ${namespace} logs deployment/${app} --tail=3', shows: i/o timeout}
  - {run: 'kubectl -n ${namespace} describe networkpolicies', shows: '${key}=${app}'}
  - {run: 'kubectl -n ${namespace} get pods --show-labels', shows: 'app=${app},'}
hints:
  - The logs of ${app} show that connections to the backend time out, although its pods are ready.
  - A timeout suggests that packets are dropped. Look at the NetworkPolicies in ${namespace}.
  - >-
    The policy ${backend}-ingress admits ${key}=${app}, but the pods are labelled app=${app}. Correct the podSelector under
    ingress.from, and leave spec.podSelector as it is.
repair: |
  kubectl -n ${namespace} patch networkpolicy ${backend}-ingress --type=json \
    -p '[{"op": "replace", "path": "/spec/ingress/0/from/0/podSelector/matchLabels", "value": {"app": "${app}"}}]'
check:
  - name: ${backend} is still protected from other namespaces
    run: |
      kubectl -n inspection run stranger --image=busybox:1.36 -- sleep infinity
      kubectl -n inspection wait pod stranger --for=condition=Ready --timeout=2m
      if kubectl -n inspection exec stranger -- nc -z -w 3 ${backend}.${namespace} ${backendPort}; then
        echo "a pod in another namespace can connect to it" >&2
        exit 1
      fi
      kubectl -n inspection delete pod stranger --now
explanation: |
  Once an ingress policy selects a pod, only the connections that some policy allows reach it. A selector that matches
  no pod is valid, and allows nothing. The backend stays ready, because a node can always reach its own pods to probe
  them. Test a selector with `kubectl get pods -l` before you apply the policy.

  Deleting the policy or allowing everything is not a repair, because it removes a protection.
wrong:
  - {name: the running pods are labelled, run: 'kubectl -n ${namespace} label pods -l app=${app} ${key}=${app}'}
  - {name: the policy is deleted, run: 'kubectl -n ${namespace} delete networkpolicy ${backend}-ingress'}
  - name: the policy admits everything
    run: |
      kubectl -n ${namespace} patch networkpolicy ${backend}-ingress --type=merge -p '{"spec": {"ingress": [{}]}}'
