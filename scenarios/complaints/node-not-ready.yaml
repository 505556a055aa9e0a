ksim: 1
complaint: node-not-ready
reports:
  - 'Monitoring: "A node is NotReady."'
  - 'A colleague: "One of the nodes has dropped out of the cluster. Can you have a look?"'
  - 'The night shift: "A node went NotReady, and it has not come back."'
goal: all nodes are Ready
stage: nodes
open: nodes.exists(n, nodes[n].ready != "True")
symptom:
  - name: a node is NotReady
    when: nodes.exists(n, nodes[n].ready != "True")
    timeout: 8m
    run: sleep 30
check:
  - name: all nodes are Ready
    when: (${controlPlaneList} + ${workerList}).all(n, n in nodes && nodes[n].ready == "True")
    timeout: 3m
    run: ":"
