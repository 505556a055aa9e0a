# With an expired token, `kubeadm join` hung after its preflight line without a word; only -v 3 showed that the token was invalid or had
# expired (the release is my choice, by the date).
# Source: https://github.com/kubernetes/kubernetes/issues/86936
# differs: The join hangs as reported, but -v 3 does not show why. A notice says that --v has no effect.
ksim: 1
name: expired-token-hangs-quietly
cluster: {kubernetes: v1.17.0, topology: single, workers: 1}
duration: 20m
steps:
  - name: a token expires
    on: admin
    run: |
      ssh worker-1 kubeadm reset -f; kubectl delete node worker-1
      ssh cp-1 kubeadm token create --ttl 1m --print-join-command | tail -1 > join; sleep 180
  - name: the join hangs and says nothing
    on: admin
    run: ssh worker-1 "timeout 120 $(cat join)" > out 2>&1; echo "status $?"; cat out; ! grep -qi 'token' out
    output: '(?s)status 124.*Running pre-flight checks'
  - name: more verbosity shows why
    on: admin
    run: ssh worker-1 "timeout 60 $(cat join) -v 3"
    exit: 124
    output: 'is invalid for this cluster or it has expired'
