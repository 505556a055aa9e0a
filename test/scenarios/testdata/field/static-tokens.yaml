# --token-auth-file names users, and an authorizer that allows everything outvotes RBAC.
ksim: 1
name: static-tokens
cluster:
  topology: single
  install: systemd
  workers: 0
  flags: {kube-apiserver: {token-auth-file: /etc/kubernetes/tokens.csv}}
files:
  cp-1:
    /etc/kubernetes/tokens.csv: |
      first,ann,7,"system:masters,ops"
      second,bob,8
steps:
  - {at: 1s, run: 'curl -sk -H "Authorization: Bearer first" https://cp-1:6443/api/v1/pods', output: PodList}
  - {after: 0s, run: 'curl -sk -H "Authorization: Bearer second" https://cp-1:6443/api/v1/pods', output: 'bob.* cannot list'}
  - {after: 0s, run: 'curl -sk -H "Authorization: Bearer third" https://cp-1:6443/api/v1/pods', output: Unauthorized}
  - after: 0s
    run: |
      ssh cp-1 'sed -i s/Node,RBAC/RBAC,AlwaysAllow/ /etc/systemd/system/kube-apiserver.service
        systemctl daemon-reload; systemctl restart kube-apiserver'
  - {after: 20s, run: 'curl -sk -H "Authorization: Bearer second" https://cp-1:6443/api/v1/pods', output: PodList}
duration: 90s
