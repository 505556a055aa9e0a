package apiserver

import (
	"slices"
	"strings"

	certificatesv1 "k8s.io/api/certificates/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models what an API server sets and checks in CertificateSigningRequests
// (pkg/registry/certificates/certificates/strategy.go and plugin/pkg/admission/certificates, v1.36): the requester's
// identity, the timestamps of conditions, the ban on system:masters, and the permission to approve or sign for a signer.

// setCSRRequester overwrites the requester fields of a CSR with the authenticated user.
func (q *request) setCSRRequester(r *certificatesv1.CertificateSigningRequest) {
	who := userOf(q.Request, q.server.release)
	r.Spec.Username = who.Username
	r.Spec.UID = who.UID
	r.Spec.Groups = who.Groups
	r.Spec.Extra = convertUserExtra[certificatesv1.ExtraValue](who.Extra)
}

// checkCSRSubject refuses a request for a client certificate in the group system:masters, which could never be revoked
// (plugin/pkg/admission/certificates/subjectrestriction, v1.36).
func (q *request) checkCSRSubject(r *certificatesv1.CertificateSigningRequest) error {
	if r.Spec.SignerName != certificatesv1.KubeAPIServerClientSignerName || !q.pluginEnabled("CertificateSubjectRestriction") {
		return nil
	}
	requested, _ := hardware.ParseCertificateRequest(r.Spec.Request) // validation reports a malformed request
	if _, groups := requested.NameAndOrganizations(); slices.Contains(groups, mastersGroup) {
		return q.forbiddenError("use of %s signer with %s group is not allowed", r.Spec.SignerName, mastersGroup)
	}
	return nil
}

// admitCSRDecision refuses to approve or sign a request unless the user may do so for its signer, or for all signers of that domain
// (plugin/pkg/admission/certificates/approval and signing, v1.36).
func (q *request) admitCSRDecision(p *sim.Proc, obj, old api.Object) error {
	was, isCSR := old.(*certificatesv1.CertificateSigningRequest)
	if !isCSR || !q.server.release.AuthorizesSigners {
		return nil
	}
	var verb string
	switch changesStatus := !equality.Semantic.DeepEqual(was.Status, obj.(*certificatesv1.CertificateSigningRequest).Status); {
	case q.Subresource == "approval" && q.pluginEnabled("CertificateApproval"):
		verb = "approve"
	case q.Subresource == "status" && q.pluginEnabled("CertificateSigning") && changesStatus:
		verb = "sign"
	default:
		return nil
	}
	who, needsCheck := q.server.subjectToAuthorize(q.Request)
	if !needsCheck || q.server.isSentAsControllerAccount(p, who, q.Request) {
		return nil
	}
	domain, _, _ := strings.Cut(was.Spec.SignerName, "/")
	for _, name := range []string{was.Spec.SignerName, domain + "/*"} {
		action := rbacAction{verb: verb, group: certificatesv1.GroupName, resource: "signers", name: name}
		if allowed, _ := q.server.isAllowed(p, who, action); allowed {
			return nil
		}
	}
	return q.forbiddenError("user not permitted to %s requests with signerName %q", verb, was.Spec.SignerName)
}

// defaultCSRConditionTimes fills in missing timestamps in a CSR's conditions.
func (q *request) defaultCSRConditionTimes(obj, old api.Object) {
	r, ok := obj.(*certificatesv1.CertificateSigningRequest)
	if !ok {
		return
	}
	was := old.(*certificatesv1.CertificateSigningRequest)
	for i := range r.Status.Conditions {
		c := &r.Status.Conditions[i]
		if c.LastUpdateTime.IsZero() {
			c.LastUpdateTime = q.server.now()
		}
		if !c.LastTransitionTime.IsZero() {
			continue
		}
		c.LastTransitionTime = q.server.now()
		for _, before := range was.Status.Conditions {
			if before.Type == c.Type && before.Status == c.Status && !before.LastTransitionTime.IsZero() {
				c.LastTransitionTime = before.LastTransitionTime
			}
		}
	}
}
