ksim: 1
cause: leader-election-off
title: Leader election is switched off, so all controller managers are active at once
topics: [control-plane]
level: intermediate
complaint: lease-not-renewed
clusters: [stacked, external]
touches: [controller-manager]
steps:
  - name: a setting from a cluster with one control plane node is rolled out
    run: |
      for node in ${controlPlanes}; do
        ssh $node sed -i s/leader-elect=true/leader-elect=false/ /etc/kubernetes/manifests/kube-controller-manager.yaml
      done
      sleep 90
evidence:
  - {run: 'kubectl describe lease -n kube-system kube-controller-manager | grep Renew; date', shows: Renew Time}
  - {run: kubectl get pods -n kube-system -l component=kube-controller-manager, shows: kube-controller-manager.*Running}
  - {run: 'ssh ${controlPlane} grep leader-elect /etc/kubernetes/manifests/*', shows: leader-elect=false}
hints:
  - kubectl describe lease -n kube-system shows when each Lease was last renewed. Is the component behind the old one running?
  - The controller managers run, but none asks for the Lease. Compare their flags with those of the scheduler.
  - Set --leader-elect=true in /etc/kubernetes/manifests/kube-controller-manager.yaml, on every control plane node.
repair: |
  for node in ${controlPlanes}; do
    ssh $node sed -i s/leader-elect=false/leader-elect=true/ /etc/kubernetes/manifests/kube-controller-manager.yaml
  done
  sleep 60
explanation: |
  Of several controller managers, only the one that holds the Lease should act. With `--leader-elect=false` they ignore the Lease and all
  act: each sees that pods are missing and creates them, and then each deletes the surplus. One that you miss stays active beside the
  holder, although the Lease then looks healthy.
wrong:
  - name: only one node is corrected
    run: |
      ssh ${controlPlane} sed -i s/leader-elect=false/leader-elect=true/ /etc/kubernetes/manifests/kube-controller-manager.yaml
      sleep 60
