ksim: 1
name: hands-on-machines
title: What administrators type on machines does what it does on real ones
cluster: {controlPlanes: 1, workers: 1}
steps:
  - name: a stopped kubelet is inactive, and the status command says so
    run: |
      ssh worker-1
      systemctl stop kubelet
      systemctl is-active kubelet || systemctl status kubelet
    exit: 3
    output: 'Active: inactive \(dead\) since'
  - name: the journal tells the story
    after: 1m
    run: |
      systemctl start kubelet && sleep 2
      journalctl -u kubelet --since "2 min ago" | grep -c "systemd\[1\]: Stopped kubelet.service"
      exit
    output: ^1$
  - name: a manifest that is moved away takes its container along
    run: |
      ssh cp-1
      mkdir -p /root/aside && mv /etc/kubernetes/manifests/kube-scheduler.yaml /root/aside
      sleep 5; crictl ps --name kube-scheduler -q | wc -l
    output: ^0$
  - name: and back again
    run: |
      mv /root/aside/*.yaml /etc/kubernetes/manifests/
      sleep 5; crictl ps --name kube-scheduler | grep -o Running
    output: Running
  - name: a flag in a manifest is changed with sed, and the new process has it
    run: |
      sed -i 's/^\( *\)- --leader-elect=true$/&\n\1- --v=2/' /etc/kubernetes/manifests/kube-scheduler.yaml
      sleep 20; crictl inspect $(crictl ps -q --name kube-scheduler) | grep -- --v=2
      exit
    output: --v=2
  - name: a changed unit file counts after daemon-reload
    run: |
      ssh worker-1
      sed -i 's/--kubeconfig/--node-status-update-frequency=5s &/' /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf
      systemctl restart kubelet; systemctl status kubelet | grep -c frequency=5s
      systemctl daemon-reload; service kubelet restart; systemctl status kubelet | grep -c frequency=5s
      exit
    output: |-
      0
      1
  - name: a machine that is told to reboot comes back
    run: ssh worker-1 reboot
    exit: any
  - name: nobody gets in while it boots
    after: 20s
    run: ssh worker-1 systemctl restart kubelet
    exit: 255
    output: "port 22: Connection refused"
  - name: and is ready again
    after: 30s
    run: kubectl wait --for=condition=Ready node/worker-1
  - name: with a kubelet that this boot has started
    when: nodes["worker-1"].ready == "True" && machines["worker-1"].up
    run: ssh worker-1 journalctl -u kubelet | grep -c Started
    output: ^5$
