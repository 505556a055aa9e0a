# An upgrade compares the Pods in the old and new manifests, so an added comment does not count as a change.
# Source: ManifestFilesAreEqual in cmd/kubeadm/app/util/staticpod/utils.go, v1.34
ksim: 1
name: upgrade-ignores-comments
cluster: {kubernetes: v1.34.0, topology: single, workers: 0}
steps:
  - on: cp-1
    run: echo '# checked' >> /etc/kubernetes/manifests/kube-scheduler.yaml; sleep 30; kubeadm upgrade apply -y v1.34.0
    output: '(?s)manifests of kube-scheduler are equal.*SUCCESS'
  - name: a manifest under another name
    on: cp-1
    run: |
      cd /etc/kubernetes/manifests; mv kube-scheduler.yaml scheduler.yaml; sleep 60
      kubeadm upgrade apply -y v1.34.0 --ignore-preflight-errors=StaticPodManifest
    exit: 1
    output: 'static pod upgrade: failed to read manifest for "/etc/kubernetes/manifests/kube-scheduler.yaml"'
