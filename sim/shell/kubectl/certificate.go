package kubectl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// Models kubectl certificate (pkg/cmd/certificates/certificates.go, v0.36).

func runCertificateApprove(k *kubectl, args []string) error {
	return k.setCSRConditions(args, "approved", certificatesv1.CertificateSigningRequestCondition{
		Type: certificatesv1.CertificateApproved, Reason: "KubectlApprove",
		Message: "This CSR was approved by kubectl certificate approve."}, certificatesv1.CertificateDenied)
}

func runCertificateDeny(k *kubectl, args []string) error {
	return k.setCSRConditions(args, "denied", certificatesv1.CertificateSigningRequestCondition{
		Type: certificatesv1.CertificateDenied, Reason: "KubectlDeny",
		Message: "This CSR was denied by kubectl certificate deny."}, certificatesv1.CertificateApproved)
}

// setCSRConditions adds a condition to each named CertificateSigningRequest, unless it already has the opposite one.
func (k *kubectl) setCSRConditions(names []string, done string, verdict certificatesv1.CertificateSigningRequestCondition,
	opposite certificatesv1.RequestConditionType) error {
	if len(names) == 0 && !k.hasFlag("filename") && !k.hasFlag("kustomize") {
		return errors.New("one or more CSRs must be specified as <name> or -f <filename>")
	}
	var found []*resourceInfo
	if len(names) == 0 {
		var err error
		if found, err = k.resourceInfosFromFiles(); err != nil {
			return err
		}
	}
	for _, name := range names {
		kind, rest, _ := strings.Cut(name, "/")
		kind = strings.TrimSuffix(kind, ".certificates.k8s.io")
		if rest != "" && (kind == "csr" || strings.HasPrefix(kind, "certificatesigningrequest")) {
			name = rest // accept TYPE/NAME, as printed by kubectl get -o name
		}
		found = append(found, &resourceInfo{resource: api.CertificateSigningRequests, name: name})
	}
	count, err := k.visitResourceInfos(found, func(at *resourceInfo) error {
		if at.resource != api.CertificateSigningRequests {
			return fmt.Errorf("can only handle CertificateSigningRequest.certificates.k8s.io objects, got %s",
				at.resource.GVK.GroupKind())
		}
		if err := k.setCSRCondition(at, verdict, opposite); err != nil {
			return err
		}
		return k.printResult(at.object, done, dryRunNone)
	})
	if count == 0 && err == nil {
		k.Printf("No resources found\n")
	}
	return err
}

// maxCSRRetries is how often an update of a CertificateSigningRequest is retried after a conflict.
const maxCSRRetries = 10

func (k *kubectl) setCSRCondition(at *resourceInfo, verdict certificatesv1.CertificateSigningRequestCondition,
	opposite certificatesv1.RequestConditionType) error {
	for try := 0; ; try++ {
		request := at.object.DeepCopyObject().(*certificatesv1.CertificateSigningRequest)
		has := func(kind certificatesv1.RequestConditionType) bool {
			return slices.ContainsFunc(request.Status.Conditions,
				func(c certificatesv1.CertificateSigningRequestCondition) bool { return c.Type == kind })
		}
		switch {
		case has(opposite):
			return fmt.Errorf("certificate signing request %q is already %s", request.Name, opposite)
		case has(verdict.Type) && !k.boolFlag("force"):
			return nil
		case !has(verdict.Type):
			verdict.Status, verdict.LastUpdateTime = corev1.ConditionTrue, metav1.NewTime(k.Env.Machine.Clock().Now())
			request.Status.Conditions = append(request.Status.Conditions, verdict)
		}
		_, err := k.sendRequest(&api.Request{Verb: api.Update, Resource: at.resource, Subresource: "approval", Name: at.name,
			Object: request})
		if !apierrors.IsConflict(err) || try == maxCSRRetries {
			return err
		}
		at.object = nil
		if err := k.loadObject(at); err != nil {
			return err
		}
	}
}
