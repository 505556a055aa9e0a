package raft

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
)

// Models TLS in etcd (client/pkg/transport, server/embed, v3.6) for clients and between members. Certificates and keys
// are read again for each handshake, and CA files only at startup. Leaves out: revocation lists, allowed names, and the
// separate client certificate of a member.

// Credentials is the TLS configuration of a client.
type Credentials struct {
	TLS bool // the client uses TLS: its first endpoint is https, or has no scheme and the client has a certificate
	hardware.TLSClient

	files *hardware.KeyPairFiles // if set, Chain is read from these files for each connection
}

// TLSFiles names the files of a client or of a member's port, like etcd's transport.TLSInfo.
type TLSFiles struct {
	KeyPair        hardware.KeyPairFiles
	CA             hardware.CAFile
	clientCertAuth bool
	autoTLS        bool // without files, a self-signed certificate is generated
}

// addFlags declares the flags of a member's client port, or with the prefix "peer-" of its peer port.
func (f *TLSFiles) addFlags(fs *pflag.FlagSet, prefix string) {
	fs.StringVar(&f.KeyPair.CertFile, prefix+"cert-file", "", "")
	fs.StringVar(&f.KeyPair.KeyFile, prefix+"key-file", "", "")
	fs.StringVar(&f.CA.Path, prefix+"trusted-ca-file", "", "")
	fs.BoolVar(&f.clientCertAuth, prefix+"client-cert-auth", false, "")
	fs.BoolVar(&f.autoTLS, prefix+"auto-tls", false, "")
}

// Load reads the files of process p. A CA file without certificates is not an error: it makes every handshake fail.
func (f *TLSFiles) Load(p *hardware.Process) error {
	if pair := &f.KeyPair; pair.IsSet() {
		if pair.CertFile == "" || pair.KeyFile == "" {
			return fmt.Errorf("KeyFile and CertFile must both be present[key: %s, cert: %s]", pair.KeyFile, pair.CertFile)
		}
		if _, err := pair.Load(p); err != nil {
			return err
		}
	}
	if f.CA.Path != "" {
		if _, err := f.CA.Load(p); err != nil && !errors.Is(err, hardware.ErrEmptyBundle) {
			return err
		}
	}
	return nil
}

// Credentials returns the configuration of a client that uses the loaded files.
func (f *TLSFiles) Credentials() *Credentials {
	c := &Credentials{TLS: true, RootCAs: f.CA.Loaded(), SkipVerify: f.autoTLS && !f.KeyPair.IsSet()}
	if f.KeyPair.IsSet() {
		c.files = &f.KeyPair
	}
	return c
}

// loadForListener loads the TLS files if any of the listen URLs uses https.
func (f *TLSFiles) loadForListener(p *hardware.Process, urls []string) error {
	i := slices.IndexFunc(urls, isHTTPS)
	if i < 0 {
		return nil
	}
	if !f.KeyPair.IsSet() && !f.autoTLS {
		return fmt.Errorf("cannot listen on TLS for %s: KeyFile and CertFile are not presented", strings.TrimPrefix(urls[i], "https://"))
	}
	return f.Load(p)
}

func isHTTPS(url string) bool { return strings.HasPrefix(url, "https://") }

// loadTLSFiles reads the member's certificates. If that fails, the member exits and loadTLSFiles returns false.
func (s *Server) loadTLSFiles() bool {
	c := s.config
	err := c.peerTLS.loadForListener(s.process, c.ListenPeerURLs)
	if err == nil {
		err = c.peerTLS.Load(s.process) // the peer TLS files are also needed to dial other members
	}
	if err != nil {
		s.fatal(discoveryFailedMessage, err)
		return false
	}
	if err := c.clientTLS.loadForListener(s.process, c.ListenClientURLs); err != nil {
		s.fatal(listenerFailedMessage, err)
		return false
	}
	s.reportServerOnlyCertificate()
	return true
}

// reportServerOnlyCertificate gives a notice if the member would reject its own gRPC gateway, which presents the server's
// certificate as a client certificate (server/embed/serve.go, v3.5). The gateway is not modeled.
func (s *Server) reportServerOnlyCertificate() {
	files := &s.config.clientTLS
	if !slices.ContainsFunc(s.config.ListenClientURLs, isHTTPS) || !files.KeyPair.IsSet() || !files.clientCertAuth && files.CA.Path == "" {
		return
	}
	if chain, err := files.KeyPair.Load(s.process); err == nil && chain.First().Usage == hardware.ServerAuth {
		s.process.ReportUnmodeled("etcd does not connect to itself with its server certificate, which lacks clientAuth",
			"the real one logs rejected connections from its gRPC gateway, and its JSON API fails")
	}
}

// clientHello is the client's side of a handshake.
type clientHello struct {
	tls *hardware.TLSClient // nil if the client does not use TLS
	err error               // why the client could not load its certificate
}

// hello returns the client's side of a handshake from process p with the server at url.
func (c *Credentials) hello(p *hardware.Process, url string) *clientHello {
	if !c.TLS {
		return &clientHello{}
	}
	hello := &clientHello{tls: c.To(p.Machine(), url)}
	if c.files != nil {
		hello.tls.Chain, hello.err = c.files.Load(p)
	}
	return hello
}

// errNotGRPC is the error of a gRPC client whose server speaks only HTTP/1.1.
var errNotGRPC = errors.New("error reading server preface: http2: failed reading the frame payload: http2: " +
	"frame too large, note that the frame header looked like an HTTP/1.1 header")

// handshake returns the failure of a handshake on a port with the given files and URLs, or nil if it succeeds.
func (s *Server) handshake(files *TLSFiles, urls []string, hello *clientHello) *hardware.HandshakeError {
	switch {
	case hello.tls == nil && slices.ContainsFunc(urls, func(url string) bool { return !isHTTPS(url) }):
		return nil
	case hello.tls == nil:
		return &hardware.HandshakeError{ClientErr: errors.New("connection reset by peer"), ServerErr: hardware.ErrNotTLS}
	case !slices.ContainsFunc(urls, isHTTPS):
		return &hardware.HandshakeError{ClientErr: hardware.ErrNotTLS, RejectedByClient: true}
	}
	server := hardware.TLSServer{ClientCAs: files.CA.Loaded(),
		RequireClientCert: files.KeyPair.IsSet() && (files.clientCertAuth || files.CA.Path != "")}
	if files.KeyPair.IsSet() {
		var err error
		if server.Chain, err = files.KeyPair.Load(s.process); err != nil {
			return &hardware.HandshakeError{ClientErr: errors.New("remote error: tls: internal error"), ServerErr: err, RejectedByClient: true}
		}
	}
	if hello.err != nil && server.RequireClientCert {
		return &hardware.HandshakeError{ClientErr: hello.err, ServerErr: errors.New("remote error: tls: internal error"), RejectedByClient: true}
	}
	return server.Handshake(s.process.Machine(), hello.tls)
}

// logRejected logs the member's side of a failed handshake on its "client" or "peer" port.
func (s *Server) logRejected(port, from string, hello *clientHello, err error) {
	if err == nil {
		return
	}
	message, name := "rejected connection", ""
	if s.config.minorVersion() >= 5 {
		message += " on " + port + " endpoint"
	}
	if hello.tls != nil {
		if _, err := netip.ParseAddr(hello.tls.ServerName); err != nil { // clients do not send an IP address as the SNI server name
			name = hello.tls.ServerName
		}
	}
	s.log.warn("embed/config_logging.go:188", message, "remote-addr", from, "server-name", name, "error", err.Error())
}

// acceptClient performs the TLS handshake with a client. It returns the error that the client's gRPC reports, or nil on success.
func (s *Server) acceptClient(from string, hello *clientHello) error {
	failure := s.handshake(&s.config.clientTLS, s.config.ListenClientURLs, hello)
	if failure == nil || s.kernel.Broken("client certificate") {
		return nil
	}
	s.logRejected("client", from, hello, failure.ServerErr)
	if failure.RejectedByClient {
		return fmt.Errorf("transport: authentication handshake failed: %w", failure)
	}
	// With TLS 1.3, the client finishes its handshake before the server rejects it, so the error appears on the first read.
	return fmt.Errorf("error reading server preface: %w", failure)
}

// peerHello is the first message on a connection between members.
type peerHello struct {
	*clientHello
	request any
}

// handshakeFailure is the response to a client or peer whose handshake has failed.
type handshakeFailure struct{ err error }

// withPeerHello adds the member's side of the handshake to the first request on a connection to url.
func (s *Server) withPeerHello(url string, request any) *peerHello {
	credentials := s.config.peerTLS.Credentials()
	credentials.TLS = isHTTPS(url)
	return &peerHello{credentials.hello(s.process, url), request}
}

// acceptPeer performs the TLS handshake with a peer and reports whether it succeeded. On failure, it sends the error to the peer.
func (s *Server) acceptPeer(c *hardware.Conn, hello *clientHello) bool {
	failure := s.handshake(&s.config.peerTLS, s.config.ListenPeerURLs, hello)
	if failure == nil && hello.tls != nil && s.config.peerTLS.CA.Path != "" && !s.config.skipPeerSANCheck {
		if err := s.checkPeerAddress(hello.tls.Chain.First(), c.RemoteIP()); err != nil {
			failure = &hardware.HandshakeError{ClientErr: hardware.ErrClosed, ServerErr: err}
		}
	}
	if failure == nil {
		return true
	}
	s.logRejected("peer", c.RemoteAddress(), hello, failure.ServerErr)
	c.Send(&handshakeFailure{failure})
	return false
}

func (p *peerTransport) setHandshakeFails(x *peer, fails bool) {
	if x.handshakeFails != fails {
		x.handshakeFails = fails
		p.notifyConnectionChanged()
	}
}

// HandshakeFails reports whether the member's latest TLS handshake with another member has failed. It is for observers.
func (s *Server) HandshakeFails(memberID uint64) bool {
	x := s.peers.find(memberID)
	return x != nil && x.handshakeFails
}

// checkPeerAddress returns an error if a peer's certificate has SANs, but none is the peer's source IP or a name that resolves to it
// (transport/listener_tls.go checkCertSAN).
func (s *Server) checkPeerAddress(c hardware.Certificate, ip string) error {
	if len(c.AltNames) == 0 || slices.Contains(c.AltNames, ip) {
		return nil
	}
	names, _ := c.DNSNamesAndIPs()
	if len(names) == 0 {
		return c.VerifyHostname(ip)
	}
	own := s.process.Machine()
	for _, name := range names {
		host := own.LookupHostsFile(name)
		if m := own.Datacenter().Machine(host); host == ip || m != nil && m.IP() == ip {
			return nil
		}
	}
	return fmt.Errorf("tls: %q does not match any of DNSNames %q", ip, names)
}
