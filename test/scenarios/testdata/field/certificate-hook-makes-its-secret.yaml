# The hook Job of a chart such as ingress-nginx makes the webhook's Secret, and has ended before the pod that mounts it exists.
# Source: ingress-nginx, charts/ingress-nginx/templates/admission-webhooks/job-patch.
ksim: 1
name: certificate-hook-makes-its-secret
duration: 20s
cluster: {workers: 1}
steps:
  - at: 1s
    run: |
      kubectl create serviceaccount hook
      kubectl create role hook --verb get,create --resource secrets
      kubectl create rolebinding hook --role hook --serviceaccount default:hook
      kubectl apply -f - <<'END'
      apiVersion: batch/v1
      kind: Job
      metadata: {name: hook}
      spec:
        template:
          spec:
            restartPolicy: OnFailure
            serviceAccountName: hook
            containers:
              - name: create
                image: registry.k8s.io/ingress-nginx/kube-webhook-certgen:v1.5.2
                args: [create, --host=admission, --namespace=default, --secret-name=admission, --cert-name, tls.crt]
      END
      kubectl wait --for condition=complete job/hook --timeout 2m
      kubectl describe secret admission
    exit: 0
    output: tls.crt
expect: [{name: the steps above hold, finally: 'true', steady: true}]
