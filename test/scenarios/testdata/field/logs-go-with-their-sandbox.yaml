ksim: 1
name: logs-go-with-their-sandbox
title: After several reboots, a node has the logs of the containers that it still knows, and no others
cluster: {controlPlanes: 1, workers: 1}
steps:
  - run: for i in 1 2 3 4; do fault crash cp-1; sleep 10; fault start cp-1; sleep 150; done
  - run: ssh cp-1 'ls /var/log/containers | grep -c ^etcd; crictl ps -a | grep -c " etcd "'
    output: '\A2\n2\n'
