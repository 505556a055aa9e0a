# Try it: ksim drill my-drill.yaml. Test it: ksim check my-drill.yaml.
ksim: 1
name: my-drill
cluster: {workers: 3}
vary: {victim: [worker-1, worker-2, worker-3]}  # the seed picks one for each learner
steps:  # before the prompt opens
  - run: ssh ${victim} "systemctl disable --now kubelet"
  - {when: 'nodes["${victim}"].ready == "Unknown"', run: kubectl get nodes}
task: A worker is NotReady. Make it Ready again, and make sure that it also comes back after a reboot.
then:  # after the learner has typed done
  - {after: 1m, run: "fault reboot ${victim}"}
grade:
  - {name: the worker is Ready in the end, points: 3, finally: 'nodes["${victim}"].ready == "True"'}
solutions:  # for ksim check: each must pass
  - {name: enabled and started, run: 'ssh ${victim} "systemctl enable --now kubelet"'}

# Optional parts. To use one, remove the "# " before its lines.
# title: A worker is NotReady, although its machine is running
# timeLimit: 30m
# hints: [Log in to the worker with ssh., What does systemctl status kubelet show?]
# harm:  # what must not break while the learner works
#   - {name: no node is deleted, fatal: true, always: nodes.size() == 4}
# wrong:  # for ksim check: each must fail
#   - name: only started
#     run: ssh ${victim} "systemctl start kubelet"
#     fails: the worker is Ready in the end
