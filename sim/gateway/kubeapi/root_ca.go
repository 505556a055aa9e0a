package kubeapi

import (
	"maps"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// rootCAConfigMap is the name of the ConfigMap that holds the cluster's CA certificate in every namespace.
const rootCAConfigMap = "kube-root-ca.crt"

// replaceRootCA puts a real certificate into an object that tells clients how to verify the API server. It does nothing if
// certificate is nil. obj must be a shallow copy: its fields are replaced, but what they point to is not modified.
func replaceRootCA(obj api.Object, certificate []byte) {
	const key = corev1.ServiceAccountRootCAKey
	if certificate == nil {
		return
	}
	switch o := obj.(type) {
	case *corev1.ConfigMap:
		if o.Name == rootCAConfigMap && o.Data[key] != "" {
			o.Data = maps.Clone(o.Data)
			o.Data[key] = string(certificate)
		}
	case *corev1.Secret:
		if o.Type == corev1.SecretTypeServiceAccountToken && len(o.Data[key]) > 0 {
			o.Data = maps.Clone(o.Data)
			o.Data[key] = certificate
		}
	}
}
