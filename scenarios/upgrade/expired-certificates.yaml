ksim: 1
name: expired-certificates
title: A year after kubeadm init, kubectl suddenly stops working
level: intermediate
lesson: |
  The control plane certificates that kubeadm issues are valid for one year. (Here that year has only five minutes
  left.) `kubeadm upgrade` renews them, so this happens to clusters that nobody has upgraded for a year.

  `kubeadm certs check-expiration` on a control plane node shows what has expired, and `kubeadm certs renew all` creates
  new ones. It does not need the API. Then restart the static pods: move their manifests out of the directory, wait
  until they have stopped, and move them back. Do this on every control plane node.

  Your own kubeconfig contains one of these certificates, too. So copy the new `/etc/kubernetes/admin.conf` to every
  place where the old one was used.

  The kubelets renew their own certificates automatically, as long as they can reach the API. Meanwhile applications
  keep running.
duration: 14m

cluster: {workers: 2, certificateAge: 8759h54m}
vary: {shop: [shop, store, tickets]}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: "${shop}"}
    spec:
      replicas: 2
      selector: {matchLabels: {app: "${shop}"}}
      template:
        metadata: {labels: {app: "${shop}"}}
        spec: {containers: [{name: web, image: "nginx:1.28", ports: [{containerPort: 80}]}]}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: "${shop}"}
    spec: {selector: {app: "${shop}"}, ports: [{port: 80}]}
traffic:
  - {name: users, service: "${shop}", every: 500ms, timeout: 2s}

steps:
  - name: the certificates have expired
    at: 7m
    run: kubectl get nodes
    exit: 1
    output: certificate has expired

expect:
  - name: no controller manager is active any more
    always: leaders("kube-controller-manager").size() == 0
    between: [5m45s, 9m]
    steady: true # the certificates expire without any step
  - name: the application stays available to users
    always: traffic["users"].up
    between: [10s, 9m]
    steady: true

questions:
  - before: the certificates have expired
    ask: The control plane certificates have expired. What do the application's users notice?
    choices: [nothing, "no responses, since no connection is trusted any more", no responses after five minutes]
    answer: 1
    shown: the application stays available to users
    at: 6m
    holds:
      - traffic["users"].up
      - '!traffic["users"].up'
      - '!traffic["users"].up'
    because: Their requests go to the containers on the workers, which do not use the cluster's certificates.

stage:
  steps:
    - {step: normal/leases, lesson: true}
    - {step: event/certificateexpired, lesson: true}
    - {step: gives-up/controller-manager, lesson: false}
    - {step: gives-up/scheduler, lesson: false}
    - {step: normal/write, lesson: false}
    - {step: normal/traffic, lesson: false}
    - step: normal/heartbeats
      lesson: true
      sentence: The kubelets still send their heartbeats.
      reason: They are already connected, and a client checks the server's certificate only when it connects.

task: |
  kubectl no longer works: read its error message. Repair the control plane, and make kubectl work on this machine
  again, also in a new shell. Users of ${shop} must not notice.
timeLimit: 30m
hints:
  - when: 'leaders("kube-controller-manager").size() == 0'
    say: 'kubeadm certs check-expiration, on cp-1, lists the control plane certificates.'
  - when: 'leaders("kube-controller-manager").size() == 0'
    say: 'kubeadm certs renew all creates new ones. What does the last line of its output ask you to do?'
  - when: 'leaders("kube-controller-manager").size() > 0'
    say: 'The control plane works again. If kubectl does not, this machine still uses the old certificate: compare ~/.kube/config with /etc/kubernetes/admin.conf on cp-1.'
grade:
  - name: kubectl scales the application from this machine, and the new pods run
    points: 3
    steps: [more pods are needed]
    finally: podsOf("${shop}").serving("nginx").size() >= 4
  - {name: all nodes are Ready, points: 1, finally: 'nodes.all(n, nodes[n].ready == "True")'}
harm:
  - {name: the application stays available, points: 1, always: 'traffic["users"].longestOutage < duration("2s")'}
pass: 80% # an outage does not pass
then:
  - {name: all clocks are set to the true time, run: fault heal}
  - name: more pods are needed
    after: 1m30s
    on: admin
    run: |
      replicas=$(kubectl get deployment ${shop} -o jsonpath='{.spec.replicas}')
      kubectl scale deployment ${shop} --replicas=$((replicas + 2))
      kubectl rollout status deployment ${shop} --timeout=2m
      kubectl logs -l app=${shop} > /dev/null

causes:
  - name: certificates-expired
    title: The control plane's certificates have expired, a year after kubeadm init
    explanation: |
      kubeadm renews them only during an upgrade. Now the components reject each other, and kubectl rejects the API
      server. The certificate in the kubeconfig has expired, too.
    evidence:
      - {run: 'kubectl get nodes', shows: 'certificate has expired'}
      - {run: 'ssh cp-1 kubeadm certs check-expiration', shows: '<invalid>'}

solutions:
  - name: renewed, restarted, and copied
    run: |
      ssh cp-1
      kubeadm certs renew all
      mkdir /root/off
      mv /etc/kubernetes/manifests/*.yaml /root/off/
      sleep 30
      mv /root/off/*.yaml /etc/kubernetes/manifests/
      exit
      scp cp-1:/etc/kubernetes/admin.conf ~/.kube/config
      until kubectl get nodes; do sleep 5; done
  - name: recreated, and the control plane node rebooted
    run: |
      ssh cp-1
      cd /etc/kubernetes
      rm pki/apiserver* pki/front-proxy-client.* pki/etcd/{server,peer,healthcheck-client}.*
      rm admin.conf controller-manager.conf scheduler.conf
      kubeadm init phase certs all
      for part in admin controller-manager scheduler; do kubeadm init phase kubeconfig $part; done
      exit
      ssh cp-1 reboot
      sleep 90
      scp cp-1:/etc/kubernetes/admin.conf ~/.kube/config
      until kubectl get nodes; do sleep 5; done
wrong:
  - name: the control plane node is rebooted
    run: |
      fault reboot cp-1 --for 10s
      sleep 120
    fails: kubectl scales the application from this machine, and the new pods run
  - name: only the API server certificate
    run: |
      ssh cp-1 kubeadm certs renew apiserver
      sleep 60
    fails: kubectl scales the application from this machine, and the new pods run
  - name: the kubeconfig is forgotten
    run: |
      ssh cp-1 "kubeadm certs renew all; mkdir off; mv /etc/kubernetes/manifests/*.yaml off/; sleep 30; mv off/*.yaml /etc/kubernetes/manifests/"
      sleep 60
    fails: kubectl scales the application from this machine, and the new pods run
  - name: all machines are rebooted at once
    run: |
      ssh cp-1 kubeadm certs renew all
      scp cp-1:/etc/kubernetes/admin.conf ~/.kube/config
      for node in cp-1 worker-1 worker-2; do ssh $node reboot; done
    fails: the application stays available
