ksim: 1
name: init-after-reset
title: All machines are reset, and a new cluster is made of them as the documentation prints it
params: {kubernetes: v1.36, upload: upload-certs}
cluster: {kubernetes: "${kubernetes}", controlPlanes: 3, workers: 1}
manifests: [dep.yaml]
steps:
  - name: what is there is in the way
    on: cp-1
    run: kubeadm init
    exit: any
    output: 'ERROR FileAvailable--etc-kubernetes-manifests-kube-apiserver.yaml\]: \S+ already exists'
  - name: nothing is left of the old cluster
    run: for NODE in worker-1 cp-3 cp-2 cp-1; do ssh $NODE kubeadm reset -f; done
  - name: the first master
    on: cp-1
    run: |
      kubeadm init --control-plane-endpoint=lb-1:6443 --${upload} --pod-network-cidr=10.244.0.0/16 | tee init.txt
      mkdir -p $HOME/.kube
      sudo cp -i /etc/kubernetes/admin.conf $HOME/.kube/config
      sudo chown $(id -u):$(id -g) $HOME/.kube/config
      kubectl get nodes
    output: 'initialized successfully!(?s:.*)cp-1 +(Not)?Ready'
  - name: who has the certificate of the old cluster is a stranger
    run: kubectl get nodes
    exit: 1
    output: 'x509: certificate signed by unknown authority'
  - name: the others join with the commands that it has printed
    run: |
      scp cp-1:/etc/kubernetes/admin.conf .kube/config
      scp cp-1:init.txt .
      for NODE in cp-2 cp-3; do
        ssh $NODE "$(grep -A 2 'kubeadm join' init.txt | head -3)"
      done
      ssh worker-1 "$(grep -A 1 'kubeadm join' init.txt | tail -2)"
    output: 'This node has joined the cluster:'
  - name: the new cluster works and is empty
    after: 30s
    run: kubectl get nodes && kubectl get deployments && kubectl create deployment web --image nginx
    output: 'No resources found'
expect:
  - {name: three masters, finally: 'api.ready["cp-1"] && api.ready["cp-2"] && api.ready["cp-3"] && etcd.members.size() == 3'}
  - {name: all nodes are ready, finally: 'nodes.size() == 4 && nodes.all(n, nodes[n].ready == "True")'}
  - {name: pods run there, finally: 'podsOf("web").ready().size() == 1'}
