package apiserver

import (
	"slices"

	certificatesv1 "k8s.io/api/certificates/v1"

	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models the fields that an API server sets in CertificateSigningRequests
// (pkg/registry/certificates/certificates/strategy.go, v1.36): the requester's identity and the timestamps of
// conditions.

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
