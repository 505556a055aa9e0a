# Options of ssh, curl, journalctl, systemctl, crictl, dpkg and openssl that were once accepted and then ignored.
# Source: the manual pages of these programs
ksim: 1
name: host-tools-heed-their-options
cluster: {topology: single, workers: 2}
steps:
  - {at: 1s, run: "ssh worker-1 systemctl is-active nosuch 'kubel*'", output: '\nactive'}
  - {run: ssh worker-1 journalctl kubelet, exit: 1, output: not modelled}
  - {run: "ssh worker-1 dpkg -l 'kube*'", output: kubelet}
  - {run: "ssh worker-1 crictl -r unix:///var/run/crio/crio.sock ps", exit: 1, output: no such file}
  - {run: "ssh worker-1 crictl --runtime-endpoint=unix:///run/containerd/containerd.sock ps"}
  - run: |
      ssh worker-1 reboot || true
      sleep 90
      test $(ssh worker-1 journalctl -b -u kubelet | wc -l) -lt $(ssh worker-1 journalctl -u kubelet | wc -l)
  - run: |
      ssh worker-2 iptables -A INPUT -p tcp --dport 22 -j DROP
      SECONDS=0; ssh -o ConnectTimeout=5 worker-2 true || echo "took $SECONDS s"
    output: took 5 s
  - {run: ssh -o Port=2222 cp-1 true, exit: 255, output: not modelled}
  - {run: 'SECONDS=0; curl -s --retry 2 -m 2 http://worker-2:22 || echo "took $SECONDS s"', output: took 9 s}
  - {run: "curl -s --retry 1 -m 2 -w '[%{http_code}]' http://worker-2:22", exit: 28, output: '^\[000\]$'}
  - {run: "curl -sk -o c -O https://cp-1:6443/version https://cp-1:6443/livez; cat c livez", output: '(?s)gitVersion.*ok'}
  - {run: "echo old > f; curl -skf -o f https://cp-1:6443/api || cat f", output: old}
  - {run: "curl -sk -o a -o b https://cp-1:6443/version https://cp-1:6443/healthz; cat a b", output: '(?s)gitVersion.*ok'}
  - run: |
      openssl req -new -newkey rsa:2048 -nodes -keyout k -subj /CN=x -out r
      echo subjectAltName=DNS.1:x,IP.1:10.0.0.1 > e
      openssl x509 -req -in r -signkey k -extfile e | openssl x509 -noout -text
    output: 'DNS:x, IP Address:10.0.0.1'
  - {run: openssl x509 -req -in r -signkey k -extfile e -extensions v3_req, exit: 1, output: extension section}
  - {run: ssh -o ConectTimeout=3 cp-1 true, exit: 255, output: 'Bad configuration option: conecttimeout'}
  - {run: 'scp -oBachMode=yes r cp-1:', exit: 255, output: Bad configuration option}
  - {run: "! rsync -e 'ssh -o Port=2222' r cp-1:", output: not modelled}
  - {run: "ssh -oBatchMode=yes -o 'StrictHostKeyChecking no' cp-1 true"}
  - {run: ssh worker-1 journalctl -b -1, exit: 1, output: a boot other than the current one}
  - {run: ssh worker-1 apt-get install -y --only-upgrade etcd-client, output: '(?s)Skipping etcd-client.* 0 newly installed'}
  - run: |
      echo subjectAltName=DNS:10.0.0.1 > e
      openssl x509 -req -in r -signkey k -extfile e -set_serial 010 -out c
      test -z "$(openssl x509 -in c -text -out t)"
      grep DNS: t; openssl x509 -in t -noout -serial -checkip 10.0.0.1
    output: '(?s)DNS:10.0.0.1.*serial=0A.*does NOT match'
  - {on: cp-1, run: 'echo garbage > /etc/kubernetes/super-admin.conf; kubeadm certs renew super-admin.conf', exit: 1,
     output: failed to load kubeConfig file}
  - {on: cp-1, run: 'echo x > /etc/kubernetes/pki/apiserver.crt; kubeadm certs check-expiration', exit: 1, output: any valid RSA}
  - {on: cp-1, run: 'rm /etc/kubernetes/super-admin.conf; kubeadm certs renew super-admin.conf', output: MISSING}
  - {run: "ssh -o ConnectTimeout=1m -o ProxyJump=none cp-1 ss -ltn", output: '0.0.0.0:22 '}
  - run: |
      printf 'names=DNS:a\n[empty]\n[v3]\nsubjectAltName=$names\n' > e
      openssl x509 -req -in r -signkey k -extfile e -extensions empty -out c
      openssl x509 -req -in r -signkey k -extfile e -extensions v3 -noout -text
    output: 'DNS:a\b'
  - {run: 'openssl req -in r -noout -verify -out r; openssl req -in r -noout -subject -out /dev/stdout', output: 'subject=CN ?= ?x'}
  - {run: ssh -o UseRoaming=no -o IgnoreUnknown=UseKeychain -o UseKeychain=yes cp-1 true}
