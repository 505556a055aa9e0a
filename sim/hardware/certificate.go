package hardware

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Certificate is a simplified X.509 certificate: its subject, issuer and validity period.
type Certificate struct {
	Subject, Issuer string
	NotBefore       time.Time // zero means no start date
	NotAfter        time.Time // zero means the certificate never expires
}

const (
	certificatePEMHeader = "-----BEGIN CERTIFICATE-----\n"
	certNotBeforePrefix  = "Not Before: "
	certNotAfterPrefix   = "Not After: "
)

// PEM returns the contents of the certificate file. In place of signed data, the file lists the fields as plain text.
func (c Certificate) PEM() []byte {
	end := ""
	if !c.NotBefore.IsZero() {
		end = certNotBeforePrefix + c.NotBefore.UTC().Format(time.RFC3339) + "\n"
	}
	if !c.NotAfter.IsZero() {
		end += certNotAfterPrefix + c.NotAfter.UTC().Format(time.RFC3339) + "\n"
	}
	return fmt.Appendf(nil, "%sIssuer: CN=%s\n%sSubject: CN=%s\n-----END CERTIFICATE-----\n", certificatePEMHeader, c.Issuer,
		end, c.Subject)
}

// Expired reports whether the certificate has expired at the given time.
func (c Certificate) Expired(now time.Time) bool {
	return !c.NotAfter.IsZero() && now.After(c.NotAfter)
}

// CheckValidityPeriod returns crypto/x509's error if the certificate is not valid at the given time, and nil otherwise.
func (c Certificate) CheckValidityPeriod(now time.Time) error {
	side, limit := "before", c.NotBefore
	if c.Expired(now) {
		side, limit = "after", c.NotAfter
	} else if !now.Before(c.NotBefore) {
		return nil
	}
	return fmt.Errorf("x509: certificate has expired or is not yet valid: current time %s is %s %s",
		now.UTC().Format(time.RFC3339), side, limit.UTC().Format(time.RFC3339))
}

// PrivateKeyPEM returns the contents of the key file for a certificate with the given subject.
func PrivateKeyPEM(subject string) []byte {
	return fmt.Appendf(nil, "-----BEGIN RSA PRIVATE KEY-----\nCN=%s\n-----END RSA PRIVATE KEY-----\n", subject)
}

// ErrNoCertificate is returned for a file that contains no certificate. The text is that of crypto/tls.
var ErrNoCertificate = errors.New("tls: failed to find any PEM data in certificate input")

// ParseCertificate parses a certificate file. It returns ErrNoCertificate if the file contains none.
func ParseCertificate(file []byte) (c Certificate, err error) {
	text := string(file)
	if !strings.Contains(text, certificatePEMHeader) {
		return c, ErrNoCertificate
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		if issuer, found := strings.CutPrefix(line, "Issuer: CN="); found {
			c.Issuer = issuer
		}
		if begin, found := strings.CutPrefix(line, certNotBeforePrefix); found {
			c.NotBefore, _ = time.Parse(time.RFC3339, begin) // an invalid date is ignored
		}
		if end, found := strings.CutPrefix(line, certNotAfterPrefix); found {
			c.NotAfter, _ = time.Parse(time.RFC3339, end) // an invalid date is ignored
		}
		if subject, found := strings.CutPrefix(line, "Subject: CN="); found {
			c.Subject = subject
		}
	}
	return c, nil
}

// Models certificate signing requests (PKCS #10, RFC 2986) as created by openssl req. Leaves out: all fields except the
// subject.

const csrPEMHeader = "-----BEGIN CERTIFICATE REQUEST-----\n"

// CertificateRequestPEM returns the contents of a CSR file. subject has the same format as Certificate.Subject.
func CertificateRequestPEM(subject string) []byte {
	return []byte(csrPEMHeader + "Subject: CN=" + subject + "\n-----END CERTIFICATE REQUEST-----\n")
}

// ErrNoCertificateRequest is returned for a file that contains no certificate signing request (client-go util/certificate/csr
// ParseCSR, v0.36).
var ErrNoCertificateRequest = errors.New("PEM block type must be CERTIFICATE REQUEST")

// ParseCertificateRequest returns the subject of a CSR created by CertificateRequestPEM or by the real openssl. It returns
// ErrNoCertificateRequest if the file contains no CSR, or a parse error if the CSR is malformed.
func ParseCertificateRequest(file []byte) (subject string, err error) {
	text := string(file)
	if _, rest, plain := strings.Cut(text, csrPEMHeader+"Subject: CN="); plain {
		subject, _, _ = strings.Cut(rest, "\n")
		return subject, nil
	}
	block, _ := pem.Decode(file)
	if block == nil || block.Type != "CERTIFICATE REQUEST" {
		return "", ErrNoCertificateRequest
	}
	var request struct {
		Info struct {
			Version    int
			Subject    pkix.RDNSequence
			Key        asn1.RawValue
			Attributes asn1.RawValue `asn1:"optional,tag:0"`
		}
		Algorithm asn1.RawValue
		Signature asn1.BitString
	}
	if _, err := asn1.Unmarshal(block.Bytes, &request); err != nil {
		return "", err
	}
	var name pkix.Name
	name.FillFromRDNSequence(&request.Info.Subject)
	return CertificateSubject(name.CommonName, name.Organization), nil
}

// CertificateSubject returns the certificate subject for a user name and organizations, which Kubernetes treats as the user's
// groups.
func CertificateSubject(name string, organizations []string) string {
	return strings.Join(append([]string{name}, organizations...), ", O=")
}

// NameAndOrganizations returns the common name and organizations in the certificate's subject.
func (c Certificate) NameAndOrganizations() (name string, organizations []string) {
	parts := strings.Split(c.Subject, ", ")
	for _, part := range parts[1:] {
		if group, is := strings.CutPrefix(part, "O="); is && !slices.Contains(organizations, group) {
			organizations = append(organizations, group)
		}
	}
	return parts[0], organizations
}
