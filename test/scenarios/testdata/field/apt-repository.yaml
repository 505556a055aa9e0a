# pkgs.k8s.io has one repository for each minor release, and apt knows only the lists that it has fetched. apt used to
# install any release on any machine.
ksim: 1
name: apt-repository
duration: 1m
cluster: {kubernetes: v1.35, workers: 1, topology: single}
steps:
  - {at: 1s, on: cp-1, run: cat /etc/apt/sources.list.d/kubernetes.list, output: v1.35}
  - on: cp-1
    run: apt-get update && apt-get install -y kubeadm=1.36.0-1.1
    exit: 100
    output: "E: Version '1.36.0-1.1' for 'kubeadm' was not found"
  - {on: cp-1, run: apt-get upgrade -y, output: "0 upgraded"}
  - {on: cp-1, run: apt-cache madison kubeadm, output: '^ +kubeadm \| 1.35.0-1.1 \| \S+/v1.35/deb  Packages$'}
  - name: the file alone is not enough
    on: cp-1
    run: sed -i s/v1.35/v1.36/ /etc/apt/sources.list.d/kubernetes.list; apt-get install -y kubeadm=1.36.0-1.1
    exit: 100
  - {on: cp-1, run: apt-get update && apt-cache policy kubeadm, output: 'Installed: 1.35.0-1.1\n +Candidate: 1.36.0-1.1'}
  - {on: cp-1, run: apt-get install -y kubeadm=1.36.0-00, exit: 100, output: was not found}
  - {on: cp-1, run: apt-get install -y kubeadm=1.36.0-1.1 && kubeadm version -o short, output: 'v1.36.0$'}
  - name: a repository needs its key
    on: worker-1
    run: rm /etc/apt/keyrings/*; apt-get update
    exit: 100
    output: NO_PUBKEY
  - on: worker-1
    run: |
      curl -fsSL https://pkgs.k8s.io/core:/stable:/v1.35/deb/Release.key |
        sudo gpg --dearmor -o /etc/apt/keyrings/kubernetes-apt-keyring.gpg
      apt-get update
    output: Hit:1
  - on: worker-1
    run: sed -i s/v1.35/v1.99/ /etc/apt/sources.list.d/kubernetes.list; apt-get update
    exit: 100
    output: 403 +Forbidden
