package apiserver

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models the certificates and keys of kube-apiserver (cmd/kube-apiserver/app, pkg/kubeapiserver/options, v1.34): loading
// them at startup, verifying clients, and its own client certificates for etcd, kubelets and aggregated servers. Leaves out:
// the kubelet's authorization of the API server.

// credentialFiles holds the flags that name the files of the server's client certificates and service account keys.
type credentialFiles struct {
	etcdTLS           raft.TLSFiles
	kubeletClient     hardware.KeyPairFiles
	kubeletCA         hardware.CAFile
	proxyClient       hardware.KeyPairFiles
	allowedProxyNames []string
	tokenKeyFiles     []string
	signingKeyFile    string
}

func (c *credentialFiles) addFlags(f *pflag.FlagSet) {
	f.StringVar(&c.etcdTLS.CA.Path, "etcd-cafile", "", "")
	f.StringVar(&c.etcdTLS.KeyPair.CertFile, "etcd-certfile", "", "")
	f.StringVar(&c.etcdTLS.KeyPair.KeyFile, "etcd-keyfile", "", "")
	f.StringVar(&c.kubeletClient.CertFile, "kubelet-client-certificate", "", "")
	f.StringVar(&c.kubeletClient.KeyFile, "kubelet-client-key", "", "")
	f.StringVar(&c.kubeletCA.Path, "kubelet-certificate-authority", "", "")
	f.StringVar(&c.proxyClient.CertFile, "proxy-client-cert-file", "", "")
	f.StringVar(&c.proxyClient.KeyFile, "proxy-client-key-file", "", "")
	f.StringSliceVar(&c.allowedProxyNames, "requestheader-allowed-names", nil, "")
	f.StringArrayVar(&c.tokenKeyFiles, "service-account-key-file", nil, "")
	f.StringVar(&c.signingKeyFile, "service-account-signing-key-file", "", "")
}

// credentials holds what the server has read from its credentialFiles.
type credentials struct {
	etcdCredentials *raft.Credentials
	signingKey      hardware.KeyID   // signs service account tokens; "" if the server issues none
	tokenKeys       []hardware.KeyID // the keys whose tokens the server accepts
	verifiedTokens  map[string]*tokenClaims
}

// loadCredentials reads the files that the flags name, in upstream's order. If that fails, the process exits and
// loadCredentials returns false.
func (s *Server) loadCredentials() bool {
	o, p := &s.options, s.process
	o.serving.ReloadsChangedFiles = s.release.ReloadsCertificates
	err := cmp.Or(s.loadSigningKey(), o.serving.Load(p), s.loadTokenKeys())
	if err == nil && o.tokenAuthFile != "" {
		_, err = p.ReadFile(o.tokenAuthFile)
	}
	if err != nil {
		p.Exit(1, err.Error())
		return false
	}
	if err := o.etcdTLS.Load(p); err != nil {
		s.exitWithoutStorage(err.Error())
		return false
	}
	s.etcdCredentials = o.etcdTLS.Credentials()
	s.etcdCredentials.TLS = !strings.HasPrefix(o.etcdServers[0], "http://") &&
		(strings.HasPrefix(o.etcdServers[0], "https://") || o.etcdTLS.KeyPair.IsSet() || o.etcdTLS.CA.Path != "")
	if err = s.loadKubeletCredentials(); err != nil {
		err = fmt.Errorf("problem initializing API group \"\": %w", err)
	} else if o.proxyClient.CertFile != "" && o.proxyClient.KeyFile != "" {
		err = controlplane.LoadKeyPair(p, "aggregator-proxy-cert", &o.proxyClient)
	}
	if err != nil {
		p.Exit(1, err.Error())
		return false
	}
	if s.signingKey != "" && !slices.Contains(s.tokenKeys, s.signingKey) {
		p.ReportUnmodeled("controllers keep working although --service-account-key-file lacks the API server's signing key",
			"with --use-service-account-credentials, every controller gets 401 Unauthorized")
	}
	return true
}

func (s *Server) loadSigningKey() (err error) {
	o := &s.options
	if o.signingKeyFile != "" {
		if s.signingKey, err = controlplane.ReadPrivateKey(s.process, o.signingKeyFile); err != nil {
			return fmt.Errorf("failed to parse service-account-issuer-key-file: %w", err)
		}
	}
	required := s.release.RequiresTokenIssuer
	switch {
	case (o.signingKeyFile != "") != (len(o.serviceAccountIssuers) > 0):
		return errors.New("--service-account-signing-key-file, --service-account-issuer, and --api-audiences should be specified together")
	case required && o.signingKeyFile == "":
		return errors.New("[service-account-issuer is a required flag, --service-account-signing-key-file and --service-account-issuer " +
			"are required flags]")
	case required && len(o.tokenKeyFiles) == 0:
		return errors.New("either `--service-account-key-file` or `--service-account-signing-endpoint` must be set")
	}
	return nil
}

func (s *Server) loadTokenKeys() error {
	for _, path := range s.options.tokenKeyFiles {
		text, err := s.process.ReadFile(path)
		if err != nil {
			return err
		}
		keys, err := hardware.ParsePublicKeys(text)
		if err != nil {
			return fmt.Errorf("error reading public key file %s: %w", path, err)
		}
		s.tokenKeys = append(s.tokenKeys, keys...)
	}
	return nil
}

// loadKubeletCredentials reads the files for connections to kubelets. A client certificate that exists but is unusable does not
// keep the server from starting, because client-go loads it for each connection.
func (s *Server) loadKubeletCredentials() error {
	var unreadable *fs.PathError
	if ca := &s.options.kubeletCA; ca.Path != "" {
		if _, err := ca.Load(s.process); errors.As(err, &unreadable) {
			return err
		} else if err != nil {
			return errors.New("unable to load root certificates: unable to parse bytes as PEM block")
		}
	}
	if _, err := s.kubeletTLS(""); errors.As(err, &unreadable) {
		return err
	} else if err != nil {
		controlplane.LogError(s.process, "Loading client cert failed", err)
	}
	return nil
}

// kubeletTLS returns the configuration for a connection to the kubelet at address. Without --kubelet-certificate-authority,
// the kubelet's certificate is not verified.
func (s *Server) kubeletTLS(address string) (*hardware.TLSClient, error) {
	o := &s.options
	client := &hardware.TLSClient{RootCAs: o.kubeletCA.Loaded(), SkipVerify: o.kubeletCA.Path == ""}
	if o.kubeletClient.CertFile != "" && o.kubeletClient.KeyFile != "" {
		var err error
		if client.Chain, err = o.kubeletClient.Load(s.process); err != nil {
			return nil, err
		}
	}
	return client.To(s.process.Machine(), address), nil
}

// frontProxyTLS returns the configuration for a connection to an aggregated server.
func (s *Server) frontProxyTLS(address string) *hardware.TLSClient {
	pair := &s.options.proxyClient
	if s.options.serving.ReloadsChangedFiles && pair.IsSet() {
		_, _ = pair.Load(s.process) // the server keeps its certificate if the files have become invalid
	}
	return (&hardware.TLSClient{SkipVerify: true, Chain: pair.Loaded()}).To(s.process.Machine(), address)
}

// checkCertificates does the handshake of a new connection and authenticates the client's certificate. It returns the request
// without the credentials that do not count: a valid certificate overrides a token, and an unverified certificate is ignored.
func (s *Server) checkCertificates(call *hardware.Call, r *api.Request) (*api.Request, error) {
	if r.TLS == nil {
		return r, nil
	}
	serving := &s.options.serving
	if s.initialCert == nil {
		s.initialCert = serving.KeyPair.Loaded()
	}
	err := serving.Handshake(call, r.TLS)
	if err != nil {
		s.traceReplacedCert(r)
	}
	if errors.Is(err, hardware.ErrCertificateExpired) || s.certExpired {
		if client := s.process.Machine().Datacenter().MachineIncludingUnaddressable(r.Machine); client != nil {
			s.recordCertExpiry(serving.KeyPair.Loaded().First(), client, errors.Is(err, hardware.ErrCertificateExpired))
		}
	}
	if err != nil {
		return nil, err
	}
	s.traceCertRepair(r.Machine)
	certified, err := serving.Authenticate(r.TLS)
	switch {
	case err != nil && r.Token == "":
		controlplane.LogUnauthenticated(s.process, err)
		if errors.Is(err, hardware.ErrCertificateExpired) {
			s.traceExpiredClientCert(r.TLS.Chain.First(), r.Machine)
		}
		return nil, apierrors.NewUnauthorized("Unauthorized")
	case certified && r.Token != "":
		own := *r // copy the request, because the client may resend it
		own.Token = ""
		return &own, nil
	case !certified && len(r.TLS.Chain) > 0:
		own := *r
		own.User, own.Groups = anonymousUser, nil
		return &own, nil
	}
	return r, nil
}

// VerifyCertificates returns the errors, if any, with which the server's and the client's certificates would be rejected on a new
// connection.
func (o *ObservableState) VerifyCertificates(client *hardware.TLSClient) (serverErr, clientErr error) {
	return o.server.options.serving.VerifyCertificates(client)
}

// recordCertExpiry records whether the serving certificate has expired, both in true time and by the client's clock. If the client
// rejected the certificate, it sets the trace cause to an event that says why.
func (s *Server) recordCertExpiry(cert hardware.Certificate, client *hardware.Machine, rejected bool) {
	now, clock := s.kernel.WallClockTime(s.kernel.Now()), client.Clock()
	if expired := cert.Expired(clock.Now()) && cert.Expired(now); expired != s.certExpired {
		s.certExpired = expired
		s.process.NotifyObservableStateChanged()
	}
	if !rejected {
		return
	}
	e := sim.Event{Level: sim.LevelSignificant, Reason: "CertificateRejected", Cause: clock.LastJumpCause(),
		Name: client.Name}
	switch {
	case s.certExpired:
		e = sim.Event{Level: sim.LevelSignificant, Reason: "CertificateExpired",
			Message: "the certificate of the API server has expired: clients refuse to connect"}
	case cert.Expired(clock.Now()):
		e.Message = "a client rejects the API server's certificate as expired; the clock is ahead on " + client.Name
	case clock.Now().Before(cert.NotBefore) && !now.Before(cert.NotBefore):
		e.Message = "a client rejects the API server's certificate as not yet valid; the clock is behind on " + client.Name
	default:
		return
	}
	s.traceServingCertRejection(e, client.Name)
}

// traceReplacedCert is called when a request's client rejects the serving certificate. If a command has replaced the certificate, and the
// client would accept the one with which the server started, that command becomes the trace cause.
func (s *Server) traceReplacedCert(r *api.Request) {
	change := s.servingCertChange()
	if isCommand := change != 0 && s.kernel.Trace().OriginOf(change) == change; !isCommand {
		return
	}
	client := *r.TLS
	client.OnServerCertificate = nil
	if (hardware.TLSServer{Chain: s.initialCert}).Handshake(s.process.Machine(), &client) != nil {
		return
	}
	s.traceServingCertRejection(sim.Event{Level: sim.LevelDetail, Reason: "NewCertificateRejected", Cause: change,
		Message: "a client on " + r.Machine + " rejects the API server's new certificate"}, r.Machine)
}

// servingCertChange returns the trace event that last changed the file of the serving certificate, or 0.
func (s *Server) servingCertChange() sim.EventID {
	return s.process.Machine().Disk().ChangeCause(s.process.HostPath(s.options.serving.KeyPair.CertFile))
}

// traceServingCertRejection is like traceCertRejection, and remembers the event for traceCertRepair.
func (s *Server) traceServingCertRejection(e sim.Event, clientName string) {
	s.traceCertRejection(e)
	if s.unrepairedCertRejections == nil {
		s.unrepairedCertRejections = map[string]sim.EventID{}
	}
	s.unrepairedCertRejections[clientName] = s.kernel.Cause()
}

// traceCertRepair is called when a client machine accepts the serving certificate. If that client rejected it earlier, the trace records
// what fixed the problem: a new certificate, or a jump of the client's clock.
func (s *Server) traceCertRepair(clientName string) {
	rejection := s.unrepairedCertRejections[clientName]
	if rejection == 0 {
		return
	}
	repair := s.servingCertChange()
	if client := s.process.Machine().Datacenter().MachineIncludingUnaddressable(clientName); client != nil {
		repair = max(repair, client.Clock().LastJumpCause())
	}
	if repair > rejection {
		s.kernel.Trace().RecordRecovery(rejection, repair, clientName)
		delete(s.unrepairedCertRejections, clientName)
	}
}

// traceExpiredClientCert sets the trace cause for a client certificate that is outside its validity period: either it has really
// expired, or the server's clock is wrong.
func (s *Server) traceExpiredClientCert(cert hardware.Certificate, client string) {
	now, clock := s.kernel.WallClockTime(s.kernel.Now()), s.process.Machine().Clock()
	switch {
	case cert.Expired(now):
		name, _ := cert.NameAndOrganizations()
		s.traceCertRejection(sim.Event{Level: sim.LevelDetail, Reason: "ClientCertificateExpired",
			Message: "the client certificate of " + name + " on " + client + " has expired: the API server rejects it"})
	case cert.CheckValidityPeriod(now) == nil && cert.CheckValidityPeriod(clock.Now()) != nil:
		s.kernel.SetCause(clock.LastJumpCause())
	}
}

// certRejection identifies a trace event about a rejected certificate.
type certRejection struct {
	message string
	cause   sim.EventID
}

// traceCertRejection emits e unless it has been emitted before, and makes it the cause of what follows. The request that happens to
// notice an invalid certificate first is not its cause.
func (s *Server) traceCertRejection(e sim.Event) {
	key := certRejection{e.Message, e.Cause}
	if s.certRejections[key] == 0 {
		if s.certRejections == nil {
			s.certRejections = map[certRejection]sim.EventID{}
		}
		e.Object = "machine/" + s.machineName
		s.kernel.ClearCause()
		s.certRejections[key] = s.scope.Emit(e)
	}
	s.kernel.SetCause(s.certRejections[key])
}
