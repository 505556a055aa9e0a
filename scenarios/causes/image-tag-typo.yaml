ksim: 1
cause: image-tag-typo
title: The new pods of ${app} use an image tag that does not exist
topics: [upgrades]
level: beginner
complaint: rollout-stuck
touches: [app]
steps:
  - name: somebody writes a v before the version, which the registry's tags do not have
    run: |
      kubectl -n ${namespace} get deployment ${app} -o json | jq '
        .spec.template.spec.containers[0].image |= sub(":"; ":v")
        | .spec.template.metadata.annotations["container.ksim.dev/${app}"] += " pulls=fail::v"' | kubectl replace -f -
evidence:
  - {run: 'kubectl -n ${namespace} get pods', shows: ImagePull}
  - {run: 'kubectl -n ${namespace} get events --field-selector reason=Failed', shows: 'Failed to pull image.*not found'}
  - {run: 'kubectl -n ${namespace} get replicasets -o wide', shows: '${image}'}
hints:
  - A new pod does not start. kubectl describe pod says why.
  - The registry does not have that image. Which image do the old pods run?
  - Set the image back to ${image}, with kubectl set image or kubectl rollout undo --to-revision.
repair: |
  kubectl -n ${namespace} set image deployment ${app} ${app}=${image}
  kubectl -n ${namespace} rollout status deployment ${app}
explanation: |
  The API server does not check that an image exists. The kubelet finds out, and retries with growing pauses, which
  shows as `ImagePullBackOff`. The rolling update waits, and the old pods keep serving users. End every rollout with
  `kubectl rollout status`, which fails if the rollout does.
wrong:
  - {name: the pending pods are deleted, run: 'kubectl -n ${namespace} delete pods --field-selector status.phase=Pending'}
