package controlplane

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
)

// Models the TLS files of the servers of Kubernetes' components and how they authenticate client certificates (apiserver
// pkg/server/dynamiccertificates, pkg/authentication/request/x509, v0.36). A changed file is noticed at the next handshake.
// Leaves out: SNI certificates.

// SecureServing is the serving certificate of a component and the CAs of its clients.
type SecureServing struct {
	KeyPair             hardware.KeyPairFiles // without files, the certificate is self-signed
	ClientCA            hardware.CAFile       // without a file, client certificates are ignored
	RequestHeaderCA     hardware.CAFile       // the CA of the front proxy
	ReloadsChangedFiles bool                  // changed files take effect without a restart
	// NoCertificateErr, if set, is what the server logs when it fails a handshake because KeyPair has not been issued yet.
	NoCertificateErr error

	process *hardware.Process
}

// AddFlags declares the flags that name the files.
func (s *SecureServing) AddFlags(f *pflag.FlagSet) {
	f.StringVar(&s.KeyPair.CertFile, "tls-cert-file", "", "")
	f.StringVar(&s.KeyPair.KeyFile, "tls-private-key-file", "", "")
	f.StringVar(&s.ClientCA.Path, "client-ca-file", "", "")
	f.StringVar(&s.RequestHeaderCA.Path, "requestheader-client-ca-file", "", "")
}

// Load reads the serving key pair and the CA bundles when the API server starts in process p. An error is fatal to the process.
func (s *SecureServing) Load(p *hardware.Process) error {
	s.process = p
	return cmp.Or(LoadKeyPair(p, "serving-cert", &s.KeyPair), loadCABundle(p, "client-ca-bundle", &s.ClientCA),
		loadCABundle(p, "request-header", &s.RequestHeaderCA))
}

// LoadDelegating is Load for the controller manager and the scheduler (DelegatingAuthenticationOptions.ApplyTo).
func (s *SecureServing) LoadDelegating(p *hardware.Process) error {
	s.process = p
	if err := LoadKeyPair(p, "serving-cert", &s.KeyPair); err != nil {
		return err
	}
	if err := loadCABundle(p, "client-ca-bundle", &s.ClientCA); err != nil {
		return fmt.Errorf("unable to load client CA provider: %w", err)
	}
	if err := loadCABundle(p, "request-header", &s.RequestHeaderCA); err != nil {
		return fmt.Errorf("unable to create request header authentication config: %w", err)
	}
	return nil
}

// LoadKeyPair loads a key pair, if any file is named, with the errors of NewDynamicServingContentFromFiles.
func LoadKeyPair(p *hardware.Process, purpose string, files *hardware.KeyPairFiles) error {
	if !files.IsSet() {
		return nil
	}
	if files.CertFile == "" || files.KeyFile == "" {
		return errors.New("missing filename for serving cert")
	}
	_, err := files.Load(p)
	if isContentError(err) && (isEmptyFile(p, files.CertFile) || isEmptyFile(p, files.KeyFile)) {
		return fmt.Errorf("missing content for serving cert %q", purpose+"::"+files.CertFile+"::"+files.KeyFile)
	}
	return err
}

// loadCABundle loads a bundle, if a file is named, with the errors of NewDynamicCAContentFromFile.
func loadCABundle(p *hardware.Process, purpose string, file *hardware.CAFile) error {
	if file.Path == "" {
		return nil
	}
	_, err := file.Load(p)
	switch {
	case !isContentError(err):
		return err
	case isEmptyFile(p, file.Path):
		return fmt.Errorf("missing content for CA bundle %q", purpose+"::"+file.Path)
	}
	return fmt.Errorf("error loading CA bundle for %q: %w", purpose+"::"+file.Path, err)
}

// isContentError reports whether err is about the contents of a file that could be opened.
func isContentError(err error) bool {
	var unreadable *fs.PathError
	return err != nil && !errors.As(err, &unreadable)
}

func isEmptyFile(p *hardware.Process, path string) bool {
	text, _ := p.ReadFile(path) // cannot fail: callers have just read the file
	return len(text) == 0
}

// SetProcess sets the process whose files are used, for a server that loads them itself instead of calling Load.
func (s *SecureServing) SetProcess(p *hardware.Process) { s.process = p }

// reload reads changed files. The server keeps what it has if they are invalid.
func (s *SecureServing) reload() {
	if !s.ReloadsChangedFiles {
		return
	}
	if s.KeyPair.IsSet() {
		_, _ = s.KeyPair.Load(s.process)
	}
	if s.ClientCA.Path != "" {
		_, _ = s.ClientCA.Load(s.process)
	}
}

// Handshake returns the error with which a client rejects the server's certificate, and logs the server's side of it. It
// checks each connection once.
func (s *SecureServing) Handshake(call *hardware.Call, client *hardware.TLSClient) error {
	if client == nil {
		return nil
	}
	return call.TLSHandshake(func() error {
		s.reload()
		if s.NoCertificateErr != nil && s.KeyPair.Loaded() == nil {
			s.process.Log(handshakeLogEntry{call.RemoteAddress(), s.NoCertificateErr})
			return &hardware.HandshakeError{ClientErr: errors.New("remote error: tls: internal error"), ServerErr: s.NoCertificateErr}
		}
		failure := hardware.TLSServer{Chain: s.KeyPair.Loaded()}.Handshake(s.process.Machine(), client)
		if failure == nil {
			return nil
		}
		s.process.Log(handshakeLogEntry{call.RemoteAddress(), failure.ServerErr})
		return failure
	})
}

// VerifyCertificates returns why the server's and the client's certificate would be rejected on a new connection. It is for observers
// and has no side effects.
func (s *SecureServing) VerifyCertificates(client *hardware.TLSClient) (serverErr, clientErr error) {
	copied := *s // reload a copy, so that this check does not make the server pick up changed files early
	copied.reload()
	if failure := (hardware.TLSServer{Chain: copied.KeyPair.Loaded()}).Handshake(s.process.Machine(), client); failure != nil {
		return failure, nil
	}
	_, clientErr = copied.Authenticate(client)
	return nil, clientErr
}

// handshakeLogEntry is what net/http's server logs about a failed handshake.
type handshakeLogEntry struct {
	address string
	err     error
}

func (e handshakeLogEntry) String() string {
	return "http: TLS handshake error from " + e.address + ": " + e.err.Error()
}

// Authenticate verifies a client's certificate, which servers do for every request. It returns false and no error if the
// client has none, the server asks for none, or the certificate has no common name.
func (s *SecureServing) Authenticate(client *hardware.TLSClient) (bool, error) {
	if len(client.Chain) == 0 || s.ClientCA.Path == "" {
		return false, nil
	}
	verify := func() error {
		return hardware.TLSServer{ClientCAs: s.ClientCA.Loaded()}.VerifyClient(s.process.Machine(), client)
	}
	subject := client.Chain[0].Subject
	hasCommonName := subject != "" && !strings.HasPrefix(subject, ", ")
	if verify() == nil {
		return hasCommonName, nil
	}
	s.reload()
	if err := verify(); err != nil {
		err = fmt.Errorf("verifying certificate SN=%d, SKID=, AKID=%s failed: %w", client.Chain[0].SerialNumber(),
			client.Chain[0].IssuerKey.ColonSeparatedHex(), err)
		if s.RequestHeaderCA.Path != "" { // the certificate is first tried as that of a front proxy
			if other := (hardware.TLSServer{ClientCAs: s.RequestHeaderCA.Loaded()}).VerifyClient(s.process.Machine(), client); other != nil {
				err = fmt.Errorf("[%w, %w]", other, err)
			}
		}
		return false, err
	}
	return hasCommonName, nil
}

// LogUnauthenticated logs why a request gets 401 Unauthorized.
func LogUnauthenticated(p *hardware.Process, err error) {
	LogError(p, "Unable to authenticate the request", err)
}
