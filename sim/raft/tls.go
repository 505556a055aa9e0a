package raft

import (
	"errors"
	"strings"

	"ksim/sim/hardware"
)

// Models TLS as etcd clients experience it (crypto/tls under gRPC, go1.26): certificate issuers and the errors of
// failed connections. Leaves out: host names in certificates, expiry, revocation, and TLS between members.

// Credentials describes a client's certificate and the CA that it trusts.
type Credentials struct {
	TLS              bool   // the client uses TLS: its first endpoint is https, or it has a certificate and no scheme rules TLS out
	CA               string // the CA trusted for server certificates; "" if it trusts none that signs etcd's
	SkipVerify       bool
	ClientCertIssuer string // the issuer of the client certificate; "" if there is none
}

// AnyCertAuthority, used as CA or ClientCertIssuer, matches the CA of any member. It represents a client whose certificates are
// reissued whenever the CA changes.
const AnyCertAuthority = "*"

// tlsSettings is the TLS configuration of a member's client port.
type tlsSettings struct {
	tls      bool
	signedBy string // issuer of the server certificate; "" if there is no certificate file, which disables all checks
	subject  string // subject of the server certificate, which a client may trust directly instead of the CA
	clientCA string // the CA required for client certificates; "" if none is required
}

// readTLSSettings reads the certificate files named by the member's flags.
func (s *Server) readTLSSettings() tlsSettings {
	c := s.config
	guard := tlsSettings{tls: len(c.ListenClientURLs) > 0 && strings.HasPrefix(c.ListenClientURLs[0], "https://"),
		signedBy: s.certificate(c.CertFile).Issuer, subject: s.certificate(c.CertFile).Subject}
	if c.ClientCertAuth {
		guard.clientCA = s.certificate(c.TrustedCAFile).Subject
	}
	return guard
}

func (s *Server) certificate(path string) hardware.Certificate {
	text, err := s.process.Machine().Disk().ReadFile(path)
	if err != nil {
		return hardware.Certificate{}
	}
	certificate, _ := hardware.ParseCertificate(text)
	return certificate
}

// Connection errors, with gRPC's texts.
var (
	errPlaintextToTLSPort = errors.New("error reading server preface: connection reset by peer")
	errTLSToPlaintextPort = errors.New("transport: authentication handshake failed: tls: first record does not look like a " +
		"TLS handshake")
	errUnknownAuthority = errors.New("transport: authentication handshake failed: tls: failed to verify certificate: " +
		"x509: certificate signed by unknown authority")
	errNoClientCertificate = errors.New("error reading server preface: remote error: tls: certificate required")
	errNotGRPC             = errors.New("error reading server preface: http2: failed reading the frame payload: http2: " +
		"frame too large, note that the frame header looked like an HTTP/1.1 header")
	errBadClientAuthority = errors.New("error reading server preface: remote error: tls: unknown certificate authority")
)

// checkHandshake returns the error with which a client's connection fails, or nil if it succeeds.
func (g tlsSettings) checkHandshake(c *Credentials) error {
	switch {
	case c == nil: // a client whose certificates are not modeled
		return nil
	case !c.TLS && g.tls:
		return errPlaintextToTLSPort
	case c.TLS && !g.tls:
		return errTLSToPlaintextPort
	case !g.tls || g.signedBy == "":
		return nil
	case !c.SkipVerify && c.CA != g.signedBy && c.CA != g.subject && c.CA != AnyCertAuthority:
		return errUnknownAuthority
	case g.clientCA == "":
		return nil
	case c.ClientCertIssuer == "":
		return errNoClientCertificate
	case c.ClientCertIssuer != g.clientCA && c.ClientCertIssuer != AnyCertAuthority:
		return errBadClientAuthority
	}
	return nil
}
