# A read-only mount cannot be written through a symbolic link, or by copying a directory over its parent.
# Source: symlink(7), and EROFS in open(2).
ksim: 1
name: read-only-mounts
cluster: {topology: single, workers: 1}
steps:
  - run: |
      kubectl apply -f - <<EOF
      apiVersion: v1
      kind: Pod
      metadata: {name: p}
      spec:
        volumes: [{name: a, emptyDir: {}}, {name: b, emptyDir: {}}]
        containers:
          - name: c
            image: busybox
            command: [sleep, "3600"]
            volumeMounts: [{name: a, mountPath: /data/ro, readOnly: true}, {name: b, mountPath: /data/rw}]
      EOF
      kubectl wait --for=condition=Ready pod/p --timeout=2m
  - run: kubectl exec p -- sh -c 'ln -s ../data/ro/f /tmp/link; echo x > /tmp/link'
    exit: 1
    output: Read-only file system
  - run: kubectl exec p -- sh -c 'rm /tmp/link; mkdir -p /tmp/s/ro /tmp/s/rw; echo a > /tmp/s/ro/f; echo b > /tmp/s/rw/f'
  - run: kubectl exec p -- cp -r /tmp/s/. /data
    exit: 1
    output: "'/data/ro/f': Read-only file system"
  - {run: kubectl exec p -- sh -c 'ls /data/ro; cat /data/rw/f', output: '^b\s*$'}
  - name: the copy of a mount point has the name of the mount point, not that of the volume
    run: kubectl exec p -- sh -c 'mkdir /tmp/copy; cp -r /data/rw /tmp/copy/; ls /tmp/copy'
    output: '^rw\s*$'
