package controllers

import (
	"fmt"

	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models the keys and CAs that kube-controller-manager reads when it starts its controllers, which a standby does only once it
// has become the leader (cmd/kube-controller-manager/app, v1.34). Leaves out: a separate CA for each signer.

// credentials holds the contents of the files that the controllers use.
type credentials struct {
	tokenKey hardware.KeyID // "" without --service-account-private-key-file
	rootCA   []byte         // the CA bundle with which pods verify the API server
}

// loadCredentials reads the key and CA files named by the flags. An error is fatal to the process.
func (m *manager) loadCredentials() (err error) {
	o := m.options
	if o.TokenKeyFile != "" && o.isControllerEnabled("serviceaccount-token-controller serviceaccount-token") {
		if m.tokenKey, err = controlplane.ReadPrivateKey(m.process, o.TokenKeyFile); err != nil {
			return fmt.Errorf("error reading key for service account token controller: %w", err)
		}
	}
	if o.RootCAFile != "" {
		if m.rootCA, err = m.process.ReadFile(o.RootCAFile); err == nil {
			_, err = hardware.ParseCertificates(m.rootCA)
		}
		if err != nil {
			return fmt.Errorf("error parsing root-ca-file at %s: %w", o.RootCAFile, err)
		}
	}
	if o.ClusterSigningCA.CertFile != "" && o.ClusterSigningCA.KeyFile != "" &&
		o.isControllerEnabled("certificatesigningrequest-signing-controller csrsigning") {
		if err := controlplane.LoadKeyPair(m.process, "csr-controller", &o.ClusterSigningCA); err != nil {
			return fmt.Errorf("failed to start kubernetes.io/kubelet-serving certificate controller: error reading CA cert file %q: %w",
				o.ClusterSigningCA.CertFile, err)
		}
	}
	return nil
}
