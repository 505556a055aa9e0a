ksim: 1
cause: kubelet-port-blocked
title: A firewall rule on ${worker} drops connections to the kubelet's port
topics: [nodes]
level: intermediate
source: https://kubernetes.io/docs/reference/networking/ports-and-protocols/
complaint: logs-fail
touches: ["${worker}"]
steps:
  - name: somebody closes a port that a security scan has found
    on: ${worker}
    run: |
      cat > /etc/systemd/system/hardening.service <<END
      [Unit]
      Description=Close the ports from the security scan

      [Service]
      Type=oneshot
      RemainAfterExit=yes
      ExecStart=/usr/sbin/iptables -A INPUT -p tcp --dport 10250 -j DROP

      [Install]
      WantedBy=multi-user.target
      END
      systemctl daemon-reload
      systemctl enable --now hardening
evidence:
  - run: kubectl logs -n ${namespace} $(kubectl get pods -n ${namespace} --field-selector spec.nodeName=${worker} -o name | head -1)
    shows: ":10250: i/o timeout"
  - {run: 'ssh ${worker} iptables -S INPUT', shows: 10250 -j DROP}
  - {run: 'ssh ${worker} grep -r 10250 /etc/systemd/system', shows: hardening.service}
hints:
  - Try the logs of pods on different nodes. Who connects to whom when you ask for a log, and on which port?
  - The kubelet on ${worker} listens on port 10250, but connections time out. Look at iptables -S, and for what sets the rule at boot.
  - On ${worker}, disable hardening.service, and run iptables -D INPUT -p tcp --dport 10250 -j DROP.
repair: |
  ssh ${worker} "systemctl disable --now hardening; iptables -D INPUT -p tcp --dport 10250 -j DROP"
explanation: |
  Heartbeats go from the kubelet to the API server, but for `logs`, `exec` and `port-forward` the API server connects to port 10250 of the
  kubelet. So a node can be Ready while these commands time out. The port must be open to the control plane nodes. A rule that you delete
  with `iptables` comes back at the next boot, unless you also change what has added it.
wrong:
  - {name: only the rule is deleted, run: 'ssh ${worker} iptables -D INPUT -p tcp --dport 10250 -j DROP'}
