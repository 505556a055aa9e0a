package kubeapi

import (
	"maps"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/gateway"
)

// rootCAConfigMap is the name of the ConfigMap that holds the cluster's CA certificate in every namespace.
const rootCAConfigMap = "kube-root-ca.crt"

// replaceSimulatedCredentials replaces the simulated CA certificate and ServiceAccount token in obj with ones that work on the host's TCP
// ports. It does nothing if keys is nil. obj must be a shallow copy: its fields are replaced, but what they point to is not modified.
func replaceSimulatedCredentials(obj api.Object, keys *gateway.PortKeys) {
	const caKey, tokenKey = corev1.ServiceAccountRootCAKey, corev1.ServiceAccountTokenKey
	if keys == nil {
		return
	}
	switch o := obj.(type) {
	case *corev1.ConfigMap:
		if o.Name == rootCAConfigMap && o.Data[caKey] != "" {
			o.Data = maps.Clone(o.Data)
			o.Data[caKey] = string(keys.RootCA)
		}
	case *corev1.Secret:
		if o.Type != corev1.SecretTypeServiceAccountToken {
			return
		}
		o.Data = maps.Clone(o.Data)
		if len(o.Data[caKey]) > 0 {
			o.Data[caKey] = keys.RootCA
		}
		if len(o.Data[tokenKey]) > 0 {
			o.Data[tokenKey] = []byte(controlplane.SealToken(string(o.Data[tokenKey]), keys.TokenSealKey))
		}
	case *authenticationv1.TokenRequest:
		o.Status.Token = controlplane.SealToken(o.Status.Token, keys.TokenSealKey)
	}
}
