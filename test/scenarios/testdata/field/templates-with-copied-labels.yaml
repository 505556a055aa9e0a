# A pod-template-hash label in a Deployment's template does not restart its rollout. A key in both matchLabelKeys and the selector makes
# every pod invalid.
# Source: EqualIgnoreHash in pkg/controller/deployment/util, ValidateMatchLabelKeysAndMismatchLabelKeys in pkg/apis/core/validation
ksim: 1
name: templates-with-copied-labels
cluster: {topology: single, workers: 1}
steps:
  - at: 1s
    run: |
      kubectl create deployment web --image nginx
      kubectl patch deployment web -p 'spec: {template: {metadata: {labels: {pod-template-hash: abc}}}}'
      spread() {
        kubectl patch deployment $1 -p "spec: {template: {spec: {topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone,
          whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: $1}}, matchLabelKeys: [$2]}]}}}"
      }
      kubectl create deployment twice --image nginx; spread twice app
      kubectl create deployment once --image nginx; spread once pod-template-hash
  - {at: 30s, run: kubectl get replicasets -l app=web -o name | wc -l, output: '^1\s*$'}
  - {run: kubectl get events, output: exists in both matchLabelKeys and labelSelector}
  - {run: kubectl rollout status deployment once --timeout 1s}
