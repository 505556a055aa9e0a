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
  - name: the copy of a directory has what is on the volumes below it, and nothing that they hide
    run: kubectl exec p -- sh -c 'cp -r /data /tmp/all; ls /tmp/all/ro; cat /tmp/all/rw/f'
    output: '^b\s*$'
  - name: a link below the destination does not make a read-only mount writable
    run: kubectl exec p -- sh -c 'mkdir /tmp/d; ln -s /data/ro/f /tmp/d/f; cp -r /tmp/s/rw/. /tmp/d 2>/dev/null; ls /data/ro; echo end'
    output: '^end\s*$'
  - name: cp -f replaces a link that it cannot write through
    run: kubectl exec p -- sh -c 'cp -f /tmp/s/ro/f /tmp/d/f && ls /data/ro && cat /tmp/d/f'
    output: '^a\s*$'
  - name: a relative link leads to another mount
    run: kubectl exec p -- sh -c 'ln -s ../data/rw/f /tmp/relative; cp /tmp/s/ro/f /tmp/relative; cat /data/rw/f'
    output: '^a\s*$'
