ksim: 1
name: steps
params: {pod: nginx-1, word: "hi there", n: 3}
cluster: {topology: single, workers: 2}
files:
  admin:
    pod.yaml: |
      apiVersion: v1
      kind: Pod
      metadata: {name: ${pod}}
      spec:
        containers: [{name: c, image: nginx}]
    sub/dir/dep.yaml: {from: dep.yaml}
  worker-1:
    /etc/motd: "welcome\n"
steps:
  - name: several lines
    at: 5s
    run: |
      # a comment
      export X="${word}"
      echo "$X" > out.txt
      echo second >> out.txt
      cat out.txt | grep -c hi
      false || echo fallback && true; echo done
    output: "(?s)1\nfallback\ndone"
  - {name: home persists, after: 1s, run: cat out.txt, output: "hi there\nsecond"}
  - {name: create, after: 1s, run: kubectl create -f pod.yaml, output: 'pod/nginx-1 created'}
  - {name: create again, after: 1s, run: kubectl create -f pod.yaml, exit: 1, output: 'Error from server \(AlreadyExists\)'}
  - {name: any, after: 0s, run: kubectl get pod nope, exit: any, output: 'NotFound'}
  - {name: dep, after: 1s, run: kubectl apply -f sub/dir/dep.yaml, output: created}
  - {name: when ready, when: 'podsOf("dep").ready().size() == 3', timeout: 30s, run: kubectl get deploy dep -o name, output: deployment.apps/dep}
  - {name: scale, after: 1s, run: 'kubectl scale deployment dep --replicas=${n}2'}
  - {name: on worker, after: 1s, on: worker-1, run: cat /etc/motd, output: welcome}
  - {name: sleeper, after: 0s, run: sleep 30, background: true}
  - {name: right after, after: 0s, run: echo quick}
  - {name: cordon, after: 1s, run: kubectl cordon worker-1, output: node/worker-1 cordoned}
  - {name: uncordon, after: 1s, run: kubectl uncordon worker-1, output: uncordoned}
  - {name: delete, after: 1s, run: "kubectl delete pod ${pod}", output: 'pod "nginx-1" deleted'}
  - {name: two, after: 1s, run: "date && hostname", exit: any}
  - {name: the prompt moves, after: 1s, run: ssh worker-1}
  - {name: and stays there, run: hostname, output: ^worker-1$}
  - {name: unless a step says where, on: admin, run: hostname, output: ^admin$}
  - {name: and the next goes on there, run: hostname, output: ^admin$}
expect:
  - {name: scaled, eventually: 'podsOf("dep").size() == 32'}
  - {name: cordon seen, eventually: 'nodes["worker-1"].spec.unschedulable'}
