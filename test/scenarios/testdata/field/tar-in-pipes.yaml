# tar reads and writes real archives in pipes, as kubectl cp needs it to.
ksim: 1
name: tar-in-pipes
cluster: {topology: single, workers: 1}
manifests:
  - |
    {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: c, image: nginx}]}}
steps:
  - name: files go into a container and out again
    at: 1s
    run: |
      mkdir -p in/deep out; echo one > in/deep/a; echo 'echo two' > in/b; chmod +x in/b
      tar cf - in | kubectl exec -i web -- tar xmf - -C /tmp
      kubectl exec web -- sh -c 'tar czf - -C /tmp in | tar xzf - -C /var; cat /var/in/deep/a; /var/in/b'
    output: "^one\ntwo$"
  - {name: kubectl cp asks this first, after: 0s, run: 'kubectl exec web -- test -d /tmp/in'}
  - {after: 0s, run: 'kubectl exec web -- test -d /tmp/in/b', exit: 1}
  - {after: 0s, run: 'tar cf - in > real.tar; tar tf real.tar', output: "^in/\nin/b\nin/deep/\nin/deep/a$"}
  - {after: 0s, run: 'tar cf - in', exit: 2, output: Refusing to write archive contents to terminal}
  - {name: a file does not replace a directory, after: 0s, run: 'mkdir -p out/b/c; tar cf - -C in b | tar xf - -C out', exit: 2, output: File exists}
  - {after: 0s, run: 'echo nonsense | tar xf -', exit: 2}
duration: 5s
