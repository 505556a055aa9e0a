// Package pki models the public key infrastructure that kubeadm creates: the certificates of a control plane, their
// files, which of the three CAs signs each one, and when they expire.
//
// It uses no cryptography: a certificate names its subject and issuer, and verification compares names. A regenerated
// CA always gets a different name, so clients that trust one CA reject certificates signed by the other.
//
// Start reading at Certificates.
package pki
