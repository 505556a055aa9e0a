# One control plane node, which runs the only etcd member. There is no load balancer: clients connect to the node directly.
title: One control plane node
cluster: {topology: single, workers: 3}
