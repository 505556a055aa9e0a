package kubelet

import (
	"errors"
	"time"

	certificatesv1 "k8s.io/api/certificates/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models serverTLSBootstrap (pkg/kubelet/certificate/kubelet.go, v1.36; client-go util/certificate, v0.36): the kubelet
// requests its serving certificate from the cluster, where nothing approves such requests by itself. Leaves out: the dated
// files beside kubelet-server-current.pem, and new requests when the node's addresses change.

const (
	certificateWaitTimeout = 15 * time.Minute // how long to wait for a CSR to be signed before creating a new one (certificate_manager.go)
	// csrPollInterval is how often the CertificateSigningRequest is polled. A heuristic: the real kubelet watches it.
	csrPollInterval = 2 * time.Second
	// csrRetryInterval is the pause after a failed request. It is the longest delay of upstream's backoff (certificate_manager.go).
	csrRetryInterval = 32 * time.Second
)

// requestsServingCertificate reports whether the serving certificate comes from the cluster. Configured files take precedence.
func (c *config) requestsServingCertificate() bool {
	return c.serverTLSBootstrap && c.tlsCertFile == "" && c.tlsKeyFile == ""
}

// rotateServingCertificate requests a certificate whenever there is none, or 80% of its lifetime has passed.
func (kl *Kubelet) rotateServingCertificate(p *sim.Proc) {
	for {
		if chain := kl.serving.KeyPair.Loaded(); chain != nil {
			own := chain.First()
			deadline := own.NotAfter.Add(-own.NotAfter.Sub(own.NotBefore) / 5)
			p.Sleep(max(deadline.Sub(kl.machine.Clock().Now()), csrPollInterval))
		}
		if err := kl.requestServingCertificate(p); err != nil {
			kl.logError("Certificate request was not signed", err)
			p.Sleep(csrRetryInterval)
		}
	}
}

// requestServingCertificate creates a CertificateSigningRequest, waits until it is signed, and stores the certificate.
func (kl *Kubelet) requestServingCertificate(p *sim.Proc) error {
	wanted := hardware.Certificate{Subject: hardware.CertificateSubject("system:node:"+kl.config.nodeName, []string{"system:nodes"}),
		Key: kl.machine.NewKey(), AltNames: []string{kl.config.nodeName, kl.hostIP()}}
	request := &certificatesv1.CertificateSigningRequest{Spec: certificatesv1.CertificateSigningRequestSpec{
		Request: wanted.RequestPEM(), SignerName: certificatesv1.KubeletServingSignerName,
		Usages: []certificatesv1.KeyUsage{certificatesv1.UsageDigitalSignature, certificatesv1.UsageServerAuth}}}
	request.GenerateName = "csr-"
	created, err := api.CreateObject(p, kl.client, request)
	if err != nil {
		return err
	}
	for began := p.Now(); p.Now().Sub(began) < certificateWaitTimeout; p.Sleep(csrPollInterval) {
		current, err := api.GetObject[*certificatesv1.CertificateSigningRequest](p, kl.client, "", created.Name)
		if api.IsNotFound(err) {
			return err
		}
		if err != nil {
			continue
		}
		for _, c := range current.Status.Conditions {
			if c.Type == certificatesv1.CertificateDenied || c.Type == certificatesv1.CertificateFailed {
				return errors.New("certificate signing request is denied or failed, reason: " + c.Reason + ", message: " + c.Message)
			}
		}
		if issued := current.Status.Certificate; len(issued) > 0 {
			return kl.storeServingCertificate(string(issued) + string(hardware.PrivateKeyPEM(wanted.Key)))
		}
	}
	return errors.New("timed out waiting for the condition")
}

func (kl *Kubelet) storeServingCertificate(text string) error {
	if _, err := hardware.ParseKeyPair([]byte(text), []byte(text)); err != nil {
		return err
	}
	if err := kl.machine.Disk().WriteSync(kl.serving.KeyPair.CertFile, hardware.FileBytes(text)); err != nil {
		return err
	}
	_, err := kl.serving.KeyPair.Load(kl.process)
	return err
}
