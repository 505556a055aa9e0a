ksim: 1
name: 00-detection
title: How long a dead node is believed to live
# Recorded: 36 deaths; Unknown 43.1 to 53.0 s after the crash, 50.3 to 55.1 s (median 53.2) after the last renewal.
duration: 2m
cluster: {topology: single, install: systemd, workers: 6}
steps:
  - {name: a node loses power, at: 30s, run: fault crash worker-1}
expect:
  - name: Unknown after the 50 s of grace, 0 to 10 s since the last renewal, and two looks every 5 s (43.1 to 53.0)
    eventually: nodes["worker-1"].ready == "Unknown"
    between: [69s600ms, 85s200ms]
  - name: at once all that a kubelet reports is Unknown, and the node takes no new pods
    eventually: >-
      nodes["worker-1"].status.conditions.filter(c, c.status == "Unknown").size() == 4 &&
      nodes["worker-1"].spec.taints.exists(t, t.key == "node.kubernetes.io/unreachable" && t.effect == "NoSchedule")
    between: [69s600ms, 85s400ms]
  - name: and then no old pods (0.04 to 0.25 s later)
    eventually: nodes["worker-1"].spec.taints.exists(t, t.effect == "NoExecute")
    between: [69s600ms, 85s500ms]
  - name: counted from the last renewal that arrived it is 50.3 to 55.1 s; the taint's time is in whole seconds
    finally: >-
      leases.filter(l, l.metadata.name == "worker-1").all(l, nodes["worker-1"].spec.taints.all(t,
      timestamp(t.timeAdded) - timestamp(l.spec.renewTime) > duration("49s") &&
      timestamp(t.timeAdded) - timestamp(l.spec.renewTime) < duration("55.3s")))
  - name: nobody else is suspected
    never: nodes.exists(n, n != "worker-1" && nodes[n].ready != "True")
