package hardware

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Models the checks of a TLS handshake (crypto/tls, crypto/x509, go1.26), for every connection in the cluster: dates by the
// verifier's clock, host names, the chain of issuers and key usage, with the errors that each side sees. Leaves out:
// protocol versions, cipher suites, public CAs, and the round trips of a handshake.

// TLSClient is the TLS configuration of a client. Where a nil *TLSClient is allowed, it stands for a client that verifies
// nothing and that servers trust, such as a probe or a part of the simulator.
type TLSClient struct {
	RootCAs    Certificates // the CAs that may sign the server's certificate
	SkipVerify bool
	ServerName string       // the name that the server's certificate must have; TLSClient.To defaults it to the dialed host
	Chain      Certificates // the client's certificate; empty if it has none
	// AcceptAnyIssuer makes both sides accept any issuer. It models a client that is always given new credentials when a CA is replaced.
	// The server's name is still verified.
	AcceptAnyIssuer bool
	// OnServerCertificate, if set, is called with what the server presents, before it is verified.
	OnServerCertificate func(Certificates)

	machine *Machine // the client's machine, whose clock it uses
}

// To returns the configuration for connections from machine m to an address or URL. It returns nil if c is nil.
func (c *TLSClient) To(m *Machine, address string) *TLSClient {
	if c == nil {
		return nil
	}
	bound := *c
	bound.machine = m
	if bound.ServerName == "" {
		if _, rest, found := strings.Cut(address, "://"); found {
			address = rest
		}
		address, _, _ = strings.Cut(address, "/")
		if i := strings.LastIndexByte(address, ':'); i > strings.LastIndexByte(address, ']') {
			address = address[:i]
		}
		bound.ServerName = strings.Trim(address, "[]")
	}
	return &bound
}

// TLSServer is the TLS configuration of a server.
type TLSServer struct {
	Chain Certificates // the server's certificate; empty stands for a generated, self-signed one
	// RequireClientCert makes the handshake fail without a client certificate signed by ClientCAs, as in etcd. Kubernetes'
	// servers accept any client, and call VerifyClient for each request.
	RequireClientCert bool
	ClientCAs         Certificates
}

// ErrNotTLS is the error of a handshake with a peer that does not use TLS.
var ErrNotTLS = errors.New("tls: first record does not look like a TLS handshake")

// HandshakeError is a failed handshake. Its text is the error that the client sees.
type HandshakeError struct {
	ClientErr, ServerErr error // the error on each side
	RejectedByClient     bool  // the client rejected the server
}

func (e *HandshakeError) Error() string { return e.ClientErr.Error() }

// Unwrap returns the client's error.
func (e *HandshakeError) Unwrap() error { return e.ClientErr }

// Handshake simulates a TLS handshake with a server on machine m, and returns nil if it succeeds. client must come from TLSClient.To.
func (s TLSServer) Handshake(m *Machine, client *TLSClient) *HandshakeError {
	if client == nil {
		return nil
	}
	if client.OnServerCertificate != nil {
		client.OnServerCertificate(s.Chain)
	}
	if !client.SkipVerify {
		err := s.Chain.Verify(VerifyOptions{Roots: client.RootCAs, Now: client.machine.Clock().Now(), Host: client.ServerName,
			Usage: ServerAuth, acceptAnyIssuer: client.AcceptAnyIssuer})
		if err != nil {
			return &HandshakeError{ClientErr: fmt.Errorf("tls: failed to verify certificate: %w", err),
				ServerErr: errors.New("remote error: tls: bad certificate"), RejectedByClient: true}
		}
	}
	if !s.RequireClientCert {
		return nil
	}
	if len(client.Chain) == 0 {
		return &HandshakeError{ClientErr: errors.New("remote error: tls: certificate required"),
			ServerErr: errors.New("tls: client didn't provide a certificate")}
	}
	err := s.VerifyClient(m, client)
	if err == nil {
		return nil
	}
	alert := "bad certificate"
	if errors.Is(err, ErrUnknownAuthority) {
		alert = "unknown certificate authority"
	} else if errors.Is(err, ErrCertificateExpired) {
		alert = "expired certificate"
	}
	return &HandshakeError{ClientErr: errors.New("remote error: tls: " + alert), ServerErr: fmt.Errorf("tls: failed to verify certificate: %w", err)}
}

// VerifyClient verifies a client's certificate for a server on machine m.
func (s TLSServer) VerifyClient(m *Machine, client *TLSClient) error {
	return client.Chain.Verify(VerifyOptions{Roots: s.ClientCAs, Now: m.Clock().Now(), Usage: ClientAuth, acceptAnyIssuer: client.AcceptAnyIssuer})
}

// VerifyOptions is what a certificate is verified against.
type VerifyOptions struct {
	Roots Certificates
	Now   time.Time
	Host  string   // "" accepts any name
	Usage KeyUsage // 0 accepts any usage

	acceptAnyIssuer bool
}

// The kinds of errors that Verify returns, with the texts of crypto/x509.
var (
	ErrCertificateExpired = errors.New("x509: certificate has expired or is not yet valid")
	ErrUnknownAuthority   = errors.New("x509: certificate signed by unknown authority")
	ErrIncompatibleUsage  = errors.New("x509: certificate specifies an incompatible key usage")

	// ErrCertificateNotYetValid wraps ErrCertificateExpired and has the same text, because crypto/x509 has one error for both.
	ErrCertificateNotYetValid = fmt.Errorf("%w", ErrCertificateExpired)
)

// Verify checks a certificate and its intermediate CAs in the order of x509's Certificate.Verify. The error wraps
// ErrCertificateExpired, ErrUnknownAuthority or ErrIncompatibleUsage, or else is about the host name.
func (list Certificates) Verify(o VerifyOptions) error {
	if len(list) == 0 {
		if o.acceptAnyIssuer {
			return nil
		}
		return ErrUnknownAuthority
	}
	leaf := &list[0]
	if !o.acceptAnyIssuer || o.Usage == ServerAuth { // with AcceptAnyIssuer, a client's certificate never expires
		if err := leaf.CheckValidityPeriod(o.Now); err != nil {
			return err
		}
	}
	if o.Host != "" {
		if err := leaf.VerifyHostname(o.Host); err != nil {
			return err
		}
	}
	if o.acceptAnyIssuer {
		return o.Roots.First().CheckValidityPeriod(o.Now)
	}
	if err := leaf.verifyIssuer(o.Roots, list[1:], o.Now); err != nil {
		return err
	}
	if leaf.Usage != 0 && leaf.Usage&o.Usage != o.Usage {
		return ErrIncompatibleUsage
	}
	return nil
}

// verifyIssuer looks for a chain of valid CAs from c to one of the roots.
func (c *Certificate) verifyIssuer(roots, intermediates Certificates, now time.Time) error {
	err := ErrUnknownAuthority
	for i := range roots {
		switch root := &roots[i]; {
		case root.Key == c.Key && root.Subject == c.Subject && root.NotAfter.Equal(c.NotAfter): // the certificate itself is trusted
			return nil
		case root.Subject != c.Issuer:
		case root.Key == c.IssuerKey && root.IsCA:
			if err = root.CheckValidityPeriod(now); err == nil {
				return nil
			}
		case !errors.Is(err, ErrCertificateExpired):
			why := "crypto/rsa: verification error"
			if !root.IsCA {
				why = "x509: invalid signature: parent certificate cannot sign this kind of certificate"
			}
			name, _ := root.NameAndOrganizations()
			err = fmt.Errorf("%w (possibly because of %q while trying to verify candidate authority certificate %q)",
				ErrUnknownAuthority, why, name)
		}
	}
	for i := range intermediates {
		if ca := &intermediates[i]; ca.IsCA && ca.Subject == c.Issuer && ca.Key == c.IssuerKey {
			if err := ca.CheckValidityPeriod(now); err != nil {
				return err
			}
			return ca.verifyIssuer(roots, slices.Concat(intermediates[:i], intermediates[i+1:]), now)
		}
	}
	return err
}

// VerifyHostname returns crypto/x509's error if the certificate is not valid for a DNS name or IP address.
func (c Certificate) VerifyHostname(host string) error {
	if slices.Contains(c.AltNames, host) {
		return nil
	}
	valid, ips := c.DNSNamesAndIPs()
	if ip, err := netip.ParseAddr(host); err == nil {
		if len(ips) == 0 {
			return fmt.Errorf("x509: cannot validate certificate for %s because it doesn't contain any IP SANs", host)
		}
		if slices.ContainsFunc(ips, func(other string) bool { return netip.MustParseAddr(other) == ip }) {
			return nil
		}
		return fmt.Errorf("x509: certificate is valid for %s, not %s", strings.Join(ips, ", "), host)
	}
	name := strings.TrimSuffix(host, ".")
	_, domain, _ := strings.Cut(name, ".")
	commonName, _ := c.NameAndOrganizations()
	switch {
	case slices.ContainsFunc(valid, func(other string) bool {
		return strings.EqualFold(other, name) || strings.EqualFold(other, "*."+domain)
	}):
		return nil
	case len(c.AltNames) == 0 && commonName == host:
		return errors.New("x509: certificate relies on legacy Common Name field, use SANs instead")
	case len(valid) == 0:
		return fmt.Errorf("x509: certificate is not valid for any names, but wanted to match %s", host)
	}
	return fmt.Errorf("x509: certificate is valid for %s, not %s", strings.Join(valid, ", "), host)
}

// KeyPairFiles names the certificate and key files that a process loads. The zero value names no files.
type KeyPairFiles struct {
	CertFile, KeyFile string

	certText, keyText []byte
	chain             Certificates
}

// IsSet reports whether either file is named.
func (f *KeyPairFiles) IsSet() bool { return f.CertFile != "" || f.KeyFile != "" }

// Load reads the files like tls.LoadX509KeyPair. They are parsed again only if they have changed.
func (f *KeyPairFiles) Load(p *Process) (Certificates, error) {
	certText, err := p.ReadFile(f.CertFile)
	if err != nil {
		return nil, err
	}
	keyText, err := p.ReadFile(f.KeyFile)
	if err != nil {
		return nil, err
	}
	if f.chain == nil || !bytes.Equal(certText, f.certText) || !bytes.Equal(keyText, f.keyText) {
		chain, err := ParseKeyPair(certText, keyText)
		if err != nil {
			return nil, err
		}
		f.certText = certText
		f.keyText = keyText
		f.chain = chain
	}
	return f.chain, nil
}

// Loaded returns the last certificate that Load has read successfully, or nil.
func (f *KeyPairFiles) Loaded() Certificates { return f.chain }

// CAFile names the CA bundle that a process loads. The zero value names no file.
type CAFile struct {
	Path string

	text   []byte
	bundle Certificates
}

// Load reads the file, and parses it if it has changed. It fails with the errors of Process.ReadFile and ParseCertificates.
func (f *CAFile) Load(p *Process) (Certificates, error) {
	text, err := p.ReadFile(f.Path)
	if err != nil {
		return nil, err
	}
	if f.bundle == nil || !bytes.Equal(text, f.text) {
		bundle, err := ParseCertificates(text)
		if err != nil {
			return nil, err
		}
		f.text, f.bundle = text, bundle
	}
	return f.bundle, nil
}

// Loaded returns the last bundle that Load has read successfully, or nil.
func (f *CAFile) Loaded() Certificates { return f.bundle }

// LocalAddress returns the address and port of this end.
func (c *Conn) LocalAddress() string {
	p := c.packet()
	return fmt.Sprintf("%s:%d", p.Source, p.SourcePort)
}

// RemoteAddress returns the address and port of the other end.
func (c *Conn) RemoteAddress() string {
	p := c.packet()
	return fmt.Sprintf("%s:%d", p.Destination, p.DestinationPort)
}

// RemoteAddress returns the client's address and port.
func (c *Call) RemoteAddress() string { return c.conn.conn.RemoteAddress() }

// LocalPort returns the port on which the request arrived.
func (c *Call) LocalPort() int { return c.conn.conn.ServerPort() }
