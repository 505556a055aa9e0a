package controllers

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kube-controller-manager's signer and cleaner of CertificateSigningRequests (pkg/controller/certificates/signer
// and cleaner, v1.36): approved requests get a certificate signed by the cluster CA, and old requests are deleted.
// Leaves out: the approver, which lets kubelets renew their certificates, and the check of the key usages that kubelets request.

// signerNames lists the built-in signers.
var signerNames = []string{certificatesv1.KubeAPIServerClientSignerName,
	certificatesv1.KubeAPIServerClientKubeletSignerName, certificatesv1.KubeletServingSignerName,
	"kubernetes.io/legacy-unknown"}

const (
	minCertDuration      = 10 * time.Minute // minimum validity of a certificate (signer.go duration)
	csrCleanupInterval   = time.Hour        // interval between cleanups (cleaner.go pollingInterval)
	decidedCSRExpiration = time.Hour        // retention of approved or denied CSRs (approvedExpiration, deniedExpiration)
	pendingCSRExpiration = 24 * time.Hour   // retention of pending CSRs (pendingExpiration)
)

// certificateSigner is the csrsigning controller, which issues certificates for approved CertificateSigningRequests.
type certificateSigner struct {
	*manager
	requests *controlplane.Informer[*certificatesv1.CertificateSigningRequest]
	queue    *controlplane.WorkQueue[string]
}

func newCertificateSigner(m *manager) *certificateSigner {
	c := &certificateSigner{manager: m,
		queue:    controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits()),
		requests: informerFor[*certificatesv1.CertificateSigningRequest](m, api.CertificateSigningRequests)}
	enqueue := func(r *certificatesv1.CertificateSigningRequest) { c.queue.Add(r.Name) }
	c.requests.AddHandler(controlplane.InformerHandler[*certificatesv1.CertificateSigningRequest]{OnAdd: enqueue,
		OnUpdate: func(_, r *certificatesv1.CertificateSigningRequest) { enqueue(r) }})
	return c
}

func (c *certificateSigner) run() {
	if c.options.ClusterSigningCA.Loaded() == nil { // the controller is disabled without a signing certificate (app/certificates.go)
		return
	}
	c.whenSynced("csr-signing", func(*sim.Proc) { c.queue.RunRetrying("csr-signing", 5, 0, c.sync) }, c.requests)
}

func hasCSRCondition(r *certificatesv1.CertificateSigningRequest, kind certificatesv1.RequestConditionType) bool {
	return slices.ContainsFunc(r.Status.Conditions, func(c certificatesv1.CertificateSigningRequestCondition) bool {
		return c.Type == kind
	})
}

func (c *certificateSigner) sync(p *sim.Proc, name string) error {
	r, exists := c.requests.GetByName("", name)
	if !exists || len(r.Status.Certificate) > 0 || !slices.Contains(signerNames, r.Spec.SignerName) ||
		!hasCSRCondition(r, certificatesv1.CertificateApproved) || hasCSRCondition(r, certificatesv1.CertificateDenied) ||
		hasCSRCondition(r, certificatesv1.CertificateFailed) {
		return nil
	}
	next := r.DeepCopy()
	if err := cmp.Or(checkKeyUsages(r), checkKubeletSubject(r)); err != nil {
		next.Status.Conditions = append(next.Status.Conditions, certificatesv1.CertificateSigningRequestCondition{
			Type: certificatesv1.CertificateFailed, Status: corev1.ConditionTrue, Reason: "SignerValidationFailure",
			Message: err.Error(), LastUpdateTime: c.now()})
	} else {
		certificate, err := hardware.ParseCertificateRequest(r.Spec.Request)
		if err != nil {
			return fmt.Errorf("unable to parse csr %q: %w", name, err)
		}
		_, _ = c.options.ClusterSigningCA.Load(c.process) // the signer keeps its CA if the files have become invalid
		authority := c.options.ClusterSigningCA.Loaded()[0]
		certificate.NotBefore = c.wallClockNow().Add(-5 * time.Minute) // backdated, as in signer.go
		certificate.NotAfter = c.wallClockNow().Add(c.certDuration(r)).Truncate(time.Second)
		if slices.Contains(r.Spec.Usages, certificatesv1.UsageServerAuth) {
			certificate.Usage |= hardware.ServerAuth
		}
		if slices.Contains(r.Spec.Usages, certificatesv1.UsageClientAuth) {
			certificate.Usage |= hardware.ClientAuth
		}
		next.Status.Certificate = authority.Sign(certificate).PEM()
	}
	_, err := api.UpdateStatus(p, c.client, next)
	return err
}

// certDuration returns the validity of the certificate for r: the requested duration, but at least minCertDuration and
// at most the configured signing duration.
func (c *certificateSigner) certDuration(r *certificatesv1.CertificateSigningRequest) time.Duration {
	if r.Spec.ExpirationSeconds == nil || !c.release.CSRDuration {
		return c.options.SigningDuration
	}
	return min(max(time.Duration(*r.Spec.ExpirationSeconds)*time.Second, minCertDuration), c.options.SigningDuration)
}

// checkKeyUsages returns an error if the signer does not allow the requested key usages (signer.go
// validAPIServerClientUsages).
func checkKeyUsages(r *certificatesv1.CertificateSigningRequest) error {
	if r.Spec.SignerName != certificatesv1.KubeAPIServerClientSignerName {
		return nil
	}
	for _, usage := range r.Spec.Usages {
		switch usage {
		case certificatesv1.UsageDigitalSignature, certificatesv1.UsageKeyEncipherment, certificatesv1.UsageClientAuth:
		default:
			return fmt.Errorf("invalid usage for client certificate: %s", usage)
		}
	}
	if !slices.Contains(r.Spec.Usages, certificatesv1.UsageClientAuth) {
		return fmt.Errorf("missing required usage for client certificate: %s", certificatesv1.UsageClientAuth)
	}
	return nil
}

// checkKubeletSubject returns an error if a request to one of the two signers for kubelets does not describe a node
// (pkg/apis/certificates/helpers.go).
func checkKubeletSubject(r *certificatesv1.CertificateSigningRequest) error {
	isServing := r.Spec.SignerName == certificatesv1.KubeletServingSignerName
	if !isServing && r.Spec.SignerName != certificatesv1.KubeAPIServerClientKubeletSignerName {
		return nil
	}
	requested, _ := hardware.ParseCertificateRequest(r.Spec.Request) // cannot fail: the API server has validated it
	switch name, groups := requested.NameAndOrganizations(); {
	case !slices.Equal(groups, []string{"system:nodes"}):
		return errors.New("subject organization is not system:nodes")
	case isServing && len(requested.AltNames) == 0:
		return errors.New("DNS or IP subjectAltName is required")
	case !strings.HasPrefix(name, "system:node:"):
		return errors.New("subject common name does not begin with system:node:")
	}
	return nil
}

// certificateCleaner is the csrcleaner controller, which deletes old CertificateSigningRequests.
type certificateCleaner struct {
	*manager
	requests  *controlplane.Informer[*certificatesv1.CertificateSigningRequest]
	startedAt sim.Time
	timer     sim.Timer
}

func newCertificateCleaner(m *manager) *certificateCleaner {
	c := &certificateCleaner{manager: m, startedAt: m.kernel.Now(),
		requests: informerFor[*certificatesv1.CertificateSigningRequest](m, api.CertificateSigningRequests)}
	c.requests.AddHandler(controlplane.InformerHandler[*certificatesv1.CertificateSigningRequest]{
		OnAdd: func(*certificatesv1.CertificateSigningRequest) { c.scheduleCleanup() }})
	return c
}

func (c *certificateCleaner) run() {}

// scheduleCleanup schedules the next hourly cleanup, unless there are no requests.
func (c *certificateCleaner) scheduleCleanup() {
	if c.timer.Pending() || c.requests.Len() == 0 {
		return
	}
	periods := c.kernel.Now().Sub(c.startedAt)/csrCleanupInterval + 1
	c.timer = c.scope.At(c.startedAt.Add(periods*csrCleanupInterval), "csr-cleaner", func() {
		c.scope.GoInline("csr-cleaner", func(p *sim.Proc) {
			for _, r := range c.requests.List() {
				if c.isExpired(r) {
					_ = api.DeleteObject[*certificatesv1.CertificateSigningRequest](p, c.client, api.KeyOf(r),
						api.DeleteOptions{}) // a failed deletion is retried in an hour
				}
			}
			c.scheduleCleanup()
		})
	})
}

// isExpired reports whether r should be deleted because it was approved or denied long ago, has been pending for too
// long, or has an expired certificate.
func (c *certificateCleaner) isExpired(r *certificatesv1.CertificateSigningRequest) bool {
	now := c.wallClockNow()
	if own, err := hardware.ParseCertificate(r.Status.Certificate); err == nil && now.After(own.NotAfter) {
		return true
	}
	for _, condition := range r.Status.Conditions {
		if now.After(condition.LastUpdateTime.Add(decidedCSRExpiration)) {
			return true
		}
	}
	return len(r.Status.Conditions) == 0 && now.After(r.CreationTimestamp.Add(pendingCSRExpiration))
}
