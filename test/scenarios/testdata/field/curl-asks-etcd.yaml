# etcd serves HTTP on its client and peer ports, too. Compared with etcd v3.4.16 and curl 7.88; the alerts are those of Go 1.21 and later.
ksim: 1
name: curl-asks-etcd
cluster: {controlPlanes: 3, workers: 0}
duration: 6m
steps:
  - name: a client with a certificate gets the member's health
    on: cp-1
    run: |
      export PKI=/etc/kubernetes/pki
      export CURL="curl -sS -m 20 --cacert $PKI/etcd/ca.crt --cert $PKI/etcd/peer.crt --key $PKI/etcd/peer.key"
      $CURL https://127.0.0.1:2379/health
    output: '"health":"true"'
  - {name: the client port has the version, on: cp-1, run: "$CURL https://cp-2:2379/version", output: '"etcdserver":"3\.'}
  - {name: so has the peer port, on: cp-1, run: "$CURL 'https://cp-2:2380/version?x=1'", output: '"etcdserver":"3\.'}
  - {name: the peer port has no health, on: cp-1, run: "$CURL https://cp-2:2380/health", output: 404 page not found}
  - {name: the port for metrics has no version, on: cp-1, run: "curl -s http://127.0.0.1:2381/version", output: 404 page not found}
  - {name: the server is verified, run: "curl -sS -m 20 https://cp-1:2379/health", exit: 60}
  - {name: a certificate is required, run: "curl -sSk -m 20 https://cp-1:2379/health", exit: 56, output: alert certificate required}
  - {name: also by the peer port, run: "curl -sSk -m 20 https://cp-1:2380/version", exit: 56, output: alert certificate required}
  - {name: wget is refused likewise, run: "wget --no-check-certificate https://cp-1:2379/health", exit: 4, output: certificate required}
  - name: a certificate of another CA is refused
    on: cp-1
    run: curl -sSk --cert $PKI/front-proxy-client.crt --key $PKI/front-proxy-client.key https://127.0.0.1:2379/health
    exit: 56
    output: alert unknown ca
  - {name: plain HTTP gets no answer, run: "curl -sS -m 20 http://cp-1:2379/health", exit: 52}
  - name: the member logs these rejections
    run: kubectl -n kube-system logs etcd-cp-1 | grep 'rejected connection'
    output: (?s)didn't provide a certificate.*unknown authority.*does not look like a TLS handshake
  - name: a member without TLS answers plain HTTP
    on: cp-3
    run: |
      sed -i 's#listen-client-urls=.*#listen-client-urls=http://127.0.0.1:2379#' /etc/kubernetes/manifests/etcd.yaml; sleep 60
      curl -sS -m 20 http://127.0.0.1:2379/health
    output: '"health":"true"'
  - {name: and refuses TLS, on: cp-3, run: "curl -sSk -m 20 https://127.0.0.1:2379/health", exit: 35}
  - {name: the kubelet's health port is not open to other machines, on: cp-1, run: "curl -sS http://cp-2:10248/healthz", exit: 7}
  - {name: the quorum is lost, run: fault crash cp-2 cp-3}
  - {name: the member says so, after: 20s, on: cp-1, run: "$CURL https://127.0.0.1:2379/health", output: RAFT NO LEADER}
  - name: a member that restarts without a quorum does not answer
    on: cp-1
    run: pkill -9 etcd; sleep 20; $CURL https://127.0.0.1:2379/version
    exit: 28
  - name: it answers a waiting request when the quorum is back
    on: cp-1
    run: fault start cp-2; $CURL -m 120 https://127.0.0.1:2379/version
    output: '"etcdserver"'
