ksim: 1
complaint: changes-fail
reports:
  - 'A developer: "I can list everything in ${namespace}, but I get an error when I create a ConfigMap or a pod there."'
  - 'The deployment pipeline: "Creating objects in the namespace ${namespace} failed."'
goal: objects can be created in ${namespace}
stage: control-plane
symptom:
  - name: reading works
    after: 20s
    run: kubectl get pods -n ${namespace}
  - name: creating fails
    run: kubectl create configmap release-notes -n ${namespace} && kubectl run migration -n ${namespace} --image=nginx:1.28
    exit: 1
check:
  - name: a ConfigMap and a pod can be created
    after: 20s
    run: |
      kubectl create configmap inspection -n ${namespace}
      kubectl run inspection -n ${namespace} --image=nginx:1.28
      kubectl delete configmap/inspection pod/inspection -n ${namespace} --timeout=2m
