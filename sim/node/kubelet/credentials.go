package kubelet

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"time"

	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models the certificates of the kubelet's server (InitializeTLS, BuildAuthn in cmd/kubelet/app, v1.34): a self-signed
// certificate unless one is configured or requested, and the CA of its clients. Leaves out: anonymous access, tokens and
// authorization.

// loadServingCredentials loads the kubelet's serving certificate and client CA. The kubelet prints the returned error and exits
// with status 1.
func (c *config) loadServingCredentials(p *hardware.Process) (*controlplane.SecureServing, error) {
	serving := &controlplane.SecureServing{KeyPair: hardware.KeyPairFiles{CertFile: c.tlsCertFile, KeyFile: c.tlsKeyFile},
		ClientCA: hardware.CAFile{Path: c.clientCAFile}, ReloadsChangedFiles: true}
	serving.SetProcess(p)
	pair := &serving.KeyPair
	if c.requestsServingCertificate() {
		pair.CertFile = path.Join(c.certDir, "kubelet-server-current.pem")
		pair.KeyFile = pair.CertFile
		serving.NoCertificateErr = errors.New("no serving certificate available for the kubelet")
	} else if !pair.IsSet() {
		pair.CertFile, pair.KeyFile = path.Join(c.certDir, "kubelet.crt"), path.Join(c.certDir, "kubelet.key")
		if err := c.ensureSelfSigned(p.Machine(), pair); err != nil {
			return nil, fmt.Errorf("failed to construct kubelet dependencies: %w", err)
		}
	}
	if c.clientCAFile != "" {
		if _, err := serving.ClientCA.Load(p); err != nil {
			if _, ok := errors.AsType[*fs.PathError](err); !ok {
				err = fmt.Errorf("error creating pool from %s: %w", c.clientCAFile, err)
			}
			return nil, fmt.Errorf("failed to construct kubelet dependencies: unable to load client CA file %s: %w", c.clientCAFile, err)
		}
	}
	if _, err := pair.Load(p); err != nil && (serving.NoCertificateErr == nil || p.Machine().Disk().Exists(pair.CertFile)) {
		if serving.NoCertificateErr != nil {
			return nil, fmt.Errorf("failed to run Kubelet: failed to create kubelet: failed to initialize certificate manager: %w", err)
		}
		return nil, fmt.Errorf("Failed to listen and serve: %w", err)
	}
	return serving, nil
}

// ensureSelfSigned generates a self-signed serving certificate, valid for one year, if neither the certificate nor the key file exists.
func (c *config) ensureSelfSigned(m *hardware.Machine, pair *hardware.KeyPairFiles) error {
	const unpaired = "error reading %s, certificate and key must be supplied as a pair"
	switch hasCert, hasKey := m.Disk().Exists(pair.CertFile), m.Disk().Exists(pair.KeyFile); {
	case hasCert && hasKey:
		return nil
	case hasCert:
		return fmt.Errorf(unpaired, pair.KeyFile)
	case hasKey:
		return fmt.Errorf(unpaired, pair.CertFile)
	}
	now := m.Clock().Now()
	ca := hardware.Certificate{Subject: fmt.Sprintf("%s-ca@%d", c.nodeName, now.Unix()), Key: m.NewKey(), IsCA: true,
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(365*24*time.Hour - time.Hour)}
	own := hardware.Certificate{Subject: fmt.Sprintf("%s@%d", c.nodeName, now.Unix()), Key: m.NewKey(), Usage: hardware.ServerAuth,
		AltNames: []string{c.nodeName}, NotBefore: ca.NotBefore, NotAfter: ca.NotAfter}
	defer m.Disk().SetMode(pair.KeyFile, hardware.PrivateFileMode)
	return cmp.Or(m.Disk().WriteSync(pair.CertFile, hardware.FileBytes(hardware.Certificates{ca.Sign(own), ca.Sign(ca)}.PEM())),
		m.Disk().WriteSync(pair.KeyFile, hardware.FileBytes(hardware.PrivateKeyPEM(own.Key))))
}

// bootstrapError returns the fatal error of a kubelet that cannot use its kubeconfig for the given reason. With
// --bootstrap-kubeconfig, a real kubelet would request a new certificate (certificate/bootstrap LoadClientConfig). This one only
// logs the reason, reads that file and reports a notice.
func (kl *Kubelet) bootstrapError(reason error) error {
	file := kl.config.bootstrapKubeconfig
	if file == "" {
		return reason
	}
	controlplane.LogError(kl.process, "Unhandled Error", reason)
	if _, err := controlplane.ReadKubeconfig(kl.process, file); err != nil {
		return fmt.Errorf("unable to load bootstrap kubeconfig: %w", err)
	}
	kl.process.ReportUnmodeled("the kubelet does not use --bootstrap-kubeconfig", "a real kubelet would request a new certificate with it")
	return reason
}

// authenticate reports whether a request is authenticated, by a valid client certificate or by any bearer token. Requests without TLS
// always pass. If it returns false, it has already rejected the call.
func (kl *Kubelet) authenticate(call *hardware.Call, r *api.Request) bool {
	if r.TLS == nil {
		return true
	}
	if err := kl.serving.Handshake(call, r.TLS); err != nil {
		call.Fail(err)
		return false
	}
	certified, err := kl.serving.Authenticate(r.TLS)
	if err != nil {
		controlplane.LogError(kl.process, "Unable to authenticate the request due to an error", err)
	}
	if !certified && r.Token != "" {
		kl.process.ReportUnmodeled("the kubelet accepts any bearer token", "a real kubelet asks the API server whether the token may use it")
		return true
	}
	if !certified {
		call.Reply(&api.Response{Status: statusUnauthorized, Body: "Unauthorized"})
	}
	if name, groups := r.TLS.Chain.First().NameAndOrganizations(); certified && !slices.Contains(groups, "system:masters") &&
		!slices.Contains(groups, "kubeadm:cluster-admins") && name != "kube-apiserver-kubelet-client" {
		kl.process.ReportUnmodeled("the kubelet does not authorize "+name, "a real kubelet refuses users without access to nodes/proxy")
	}
	return certified
}
