# Where a zone's evictions slow down or stop: 2 of 3 nodes lost, 3 of 4, 11 of 20 (55 %), 10 of 20, all 4, and 12 of 21
# where a zone of more than 20 nodes is large.
ksim: 1
name: zone-borders
duration: 4m30s
cluster:
  install: systemd
  topology: single
  flags: {kube-controller-manager: {large-cluster-size-threshold: 20}}
  workers: [
    {name: a1, zone: a}, {name: a2, zone: a}, {name: a3, zone: a}, {name: b1, zone: b}, {name: b2, zone: b}, 
    {name: b3, zone: b}, {name: b4, zone: b}, {name: c1, zone: c}, {name: c2, zone: c}, {name: c3, zone: c}, 
    {name: c4, zone: c}, {name: c5, zone: c}, {name: c6, zone: c}, {name: c7, zone: c}, {name: c8, zone: c}, 
    {name: c9, zone: c}, {name: c10, zone: c}, {name: c11, zone: c}, {name: c12, zone: c}, 
    {name: c13, zone: c}, {name: c14, zone: c}, {name: c15, zone: c}, {name: c16, zone: c}, 
    {name: c17, zone: c}, {name: c18, zone: c}, {name: c19, zone: c}, {name: c20, zone: c}, 
    {name: d1, zone: d}, {name: d2, zone: d}, {name: d3, zone: d}, {name: d4, zone: d}, {name: d5, zone: d}, 
    {name: d6, zone: d}, {name: d7, zone: d}, {name: d8, zone: d}, {name: d9, zone: d}, {name: d10, zone: d}, 
    {name: d11, zone: d}, {name: d12, zone: d}, {name: d13, zone: d}, {name: d14, zone: d}, 
    {name: d15, zone: d}, {name: d16, zone: d}, {name: d17, zone: d}, {name: d18, zone: d}, 
    {name: d19, zone: d}, {name: d20, zone: d}, {name: e1, zone: e}, {name: e2, zone: e}, {name: e3, zone: e}, 
    {name: e4, zone: e}, {name: f1, zone: f}, {name: f2, zone: f}, {name: f3, zone: f}, {name: f4, zone: f}, 
    {name: f5, zone: f}, {name: f6, zone: f}, {name: f7, zone: f}, {name: f8, zone: f}, {name: f9, zone: f}, 
    {name: f10, zone: f}, {name: f11, zone: f}, {name: f12, zone: f}, {name: f13, zone: f}, 
    {name: f14, zone: f}, {name: f15, zone: f}, {name: f16, zone: f}, {name: f17, zone: f}, 
    {name: f18, zone: f}, {name: f19, zone: f}, {name: f20, zone: f}, {name: f21, zone: f}]
steps:
  - {name: crash, at: 1m, run: fault crash a1 a2 b1 b2 b3 c1 c2 c3 c4 c5 c6 c7 c8 c9 c10 c11 d1 d2 d3 d4 d5 d6 d7 d8 d9 d10 e1 e2 e3 e4 f1 f2 f3 f4 f5 f6 f7 f8 f9 f10 f11 f12}
expect:
  - {name: two lost nodes are never most of a zone, eventually: 'nodes.filter(n, n.startsWith("a") && has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() == 2', between: [1m50s, 2m15s]}
  - {name: three of four are, always: 'nodes.filter(n, n.startsWith("b") && has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() < 3'}
  - {name: exactly 55 per cent are, always: 'nodes.filter(n, n.startsWith("c") && has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() < 4'}
  - {name: half is not, eventually: 'nodes.filter(n, n.startsWith("d") && has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() == 10', between: [3m10s, 3m45s]}
  - {name: a zone that is lost whole is emptied, eventually: 'nodes.filter(n, n.startsWith("e") && has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() == 4', between: [2m10s, 2m45s]}
  - {name: a large zone waits, always: 'nodes.filter(n, n.startsWith("f") && has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() < 2', between: [1m, 3m20s]}
  - {name: 100 s for the next node, eventually: 'nodes.filter(n, n.startsWith("f") && has(nodes[n].spec.taints) && nodes[n].spec.taints.exists(t, t.effect == "NoExecute")).size() == 2', between: [3m20s, 3m50s]}
