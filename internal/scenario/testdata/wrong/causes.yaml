ksim: 1
name: causes
causes:
  - name: Kubelet Stopped
    title: |
      The kubelet is stopped.
      It is also disabled.
    evidence:
      - {run: kubectl get nodes, shows: "Not(Ready"}
      - {run: kubectl get nodes, shows: "NotReady|"}
      - {run: kubctl get nodes}
  - {name: twice, title: One}
  - {name: twice}
