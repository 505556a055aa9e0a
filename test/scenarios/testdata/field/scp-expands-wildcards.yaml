# scp expands wildcards in a remote path.
ksim: 1
name: scp-expands-wildcards
cluster: {topology: single, workers: 0}
steps:
  - {at: 1s, run: "scp cp-1:/etc/kubernetes/pki/etcd/peer.* .; ls", output: '^peer.crt\npeer.key$'}
  - {run: "scp cp-1:/etc/kubernetes/pki/etcd/nothing.* .", exit: 1, output: No such file or directory}
