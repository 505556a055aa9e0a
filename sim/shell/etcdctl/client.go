package etcdctl

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/cluster/pki"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models how etcdctl creates its client (ctlv3/command/global.go, pkg/flags/flag.go, client/v3/config.go,
// client/pkg/transport/listener.go, v3.6). Leaves out: message size limits.

// globalFlags holds the flags shared by all etcdctl commands.
type globalFlags struct {
	endpoints                           []string
	output                              string
	hex, debug                          bool
	dialTimeout, commandTimeout         time.Duration
	keepAliveTime, keepAliveTimeout     time.Duration
	insecure, skipVerify                bool
	cert, key, caCertFile               string
	user, password, token, discoverySRV string
}

func (g *globalFlags) define(f *pflag.FlagSet, minor int) {
	f.StringSliceVar(&g.endpoints, "endpoints", []string{"127.0.0.1:2379"}, "gRPC endpoints")
	f.BoolVar(&g.debug, "debug", false, "enable client-side debug logging")
	f.StringVarP(&g.output, "write-out", "w", "simple", "set the output format (fields, json, protobuf, simple, table)")
	f.BoolVar(&g.hex, "hex", false, "print byte strings as hex encoded strings")
	f.DurationVar(&g.dialTimeout, "dial-timeout", 2*time.Second, "dial timeout for client connections")
	f.DurationVar(&g.commandTimeout, "command-timeout", 5*time.Second,
		"timeout for short running command (excluding dial timeout)")
	timeout := f.Lookup("command-timeout")
	timeout.Value = timeoutValue{timeout.Value, &g.commandTimeout}
	f.DurationVar(&g.keepAliveTime, "keepalive-time", 2*time.Second, "keepalive time for client connections")
	f.DurationVar(&g.keepAliveTimeout, "keepalive-timeout", 6*time.Second, "keepalive timeout for client connections")
	if minor >= 6 {
		f.Int("max-request-bytes", 0,
			"client-side request send limit in bytes (if 0, it defaults to 2.0 MiB (2 * 1024 * 1024).)")
		f.Int("max-recv-bytes", 0,
			"client-side response receive limit in bytes (if 0, it defaults to \"math.MaxInt32\")")
	}
	f.BoolVar(&g.insecure, "insecure-transport", true, "disable transport security for client connections")
	f.Bool("insecure-discovery", true, "accept insecure SRV records describing cluster endpoints")
	f.BoolVar(&g.skipVerify, "insecure-skip-tls-verify", false, "skip server certificate verification (CAUTION: this "+
		"option should be enabled only for testing purposes)")
	f.StringVar(&g.cert, "cert", "", "identify secure client using this TLS certificate file")
	f.StringVar(&g.key, "key", "", "identify secure client using this TLS key file")
	f.StringVar(&g.caCertFile, "cacert", "", "verify certificates of TLS-enabled secure servers using this CA bundle")
	f.StringVar(&g.user, "user", "", "username[:password] for authentication (prompt if password is not supplied)")
	f.StringVar(&g.password, "password", "", "password for authentication (if this option is used, --user option "+
		"shouldn't include password)")
	if minor >= 7 {
		f.StringVar(&g.token, "auth-jwt-token", "", "JWT token used for authentication")
	}
	f.StringVarP(&g.discoverySRV, "discovery-srv", "d", "",
		"domain name to query for SRV records describing cluster endpoints")
	f.String("discovery-srv-name", "", "service name to query when using DNS discovery")
}

// applyEnvVars sets flags that were not given on the command line from the ETCDCTL_* environment variables. As in the real
// program, an invalid value is not reported, and leaves its flag at zero.
func (c *invocation) applyEnvVars(cmd *command) error {
	const prefix = "ETCDCTL_"
	shadowed, used := map[string]bool{}, map[string]bool{}
	cmd.InheritedFlags().VisitAll(func(f *pflag.Flag) {
		name := prefix + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		shadowed[name] = f.Changed
		if value, _ := c.Env.Getenv(name); value != "" && !f.Changed {
			used[name] = true
			f.Changed = f.Value.Set(value) == nil
			if !f.Changed {
				_ = f.Value.Set("0") // cannot fail: "0" is a valid duration, number and boolean
			}
		}
	})
	for _, name := range c.Env.ExportedNames() {
		switch {
		case !strings.HasPrefix(name, prefix) || used[name]:
		case shadowed[name] && c.etcdMinorVersion < 4:
			level := "W"
			if c.etcdMinorVersion < 3 {
				level = "I"
			}
			c.logPlain(level, "pkg/flags", "recognized environment variable "+name+", but unused: shadowed by corresponding flag")
		case shadowed[name] && c.etcdMinorVersion == 4:
			c.logPlain("C", "pkg/flags", fmt.Sprintf("conflicting environment variable %q is shadowed by corresponding "+
				"command-line flag (either unset environment variable or disable flag)", name))
			return &statusError{exitError, nil}
		case shadowed[name]:
			c.log("fatal", "", "flags/flag.go:86", "conflicting environment variable is shadowed by corresponding "+
				"command-line flag (either unset environment variable or disable flag))", "environment-variable", name)
			return &statusError{exitError, nil}
		case name == "ETCDCTL_API" && c.etcdMinorVersion < 6:
		case (name == "ETCDCTL_WATCH_KEY" || name == "ETCDCTL_WATCH_RANGE_END") && cmd.Name() == "watch":
		case c.etcdMinorVersion < 5:
			c.logPlain("W", "pkg/flags", "unrecognized environment variable "+name+"="+c.Env.VarValue(name))
		default:
			value, _ := c.Env.Getenv(name)
			c.log("warn", "", "flags/flag.go:94", "unrecognized environment variable", "environment-variable",
				name+"="+value)
		}
	}
	return nil
}

// clientSpec holds the endpoints and credentials selected by flags and environment variables.
type clientSpec struct {
	endpoints   []string
	credentials raft.Credentials
	loggerName  string
}

// buildClientSpec builds the client configuration from flags and environment variables, like etcdctl's clientConfigFromCmd
// and NewClientConfig.
func (c *invocation) buildClientSpec(cmd *command) (*clientSpec, error) {
	if err := c.applyEnvVars(cmd); err != nil {
		return nil, err
	}
	g := &c.globalFlags
	if g.debug {
		cmd.InheritedFlags().VisitAll(func(f *pflag.Flag) {
			c.Failf(0, "ETCDCTL_%s=%v", strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_")), f.Value)
		})
	}
	for _, name := range [...]string{"max-request-bytes", "max-recv-bytes"} {
		if f := cmd.Flags().Lookup(name); f != nil && f.Value.String() != "0" {
			c.process.ReportUnmodeled("etcdctl --"+name+" has no effect", "the real one rejects larger messages")
		}
	}
	for _, f := range [...]string{"cert", "key", "cacert"} {
		if flag := cmd.Flags().Lookup(f); flag.Changed && flag.Value.String() == "" {
			return nil, exitErrorf(exitBadArgs, "empty string is passed to --%s option", f)
		}
	}
	switch {
	case g.discoverySRV != "":
		return nil, sim.Refusalf("--discovery-srv is not modelled by ksim")
	case g.user != "":
		return nil, sim.Refusalf("--user is not modelled by ksim: use only --cacert, --cert and --key")
	case g.token != "":
		return nil, sim.Refusalf("--auth-jwt-token is not modelled by ksim: use only --cacert, --cert and --key")
	case g.password != "":
		return nil, sim.Refusalf("--password is not modelled by ksim: use only --cacert, --cert and --key")
	case !slices.Contains([]string{"simple", "fields", "json", "protobuf", "table"}, g.output):
		return nil, exitErrorf(exitBadFeature, "unsupported output format")
	}
	s := &clientSpec{loggerName: "etcd-client"}
	for _, e := range g.endpoints {
		s.endpoints = append(s.endpoints, strings.TrimSpace(e))
	}
	if err := c.readCertificates(s); err != nil {
		if c.toAdviceEtcdCall().LacksCertificates() {
			c.advice = c.toAdviceEtcdCall().AdviseOnClientError("etcd's own flags say where its certificates are", nil)
		}
		return nil, &statusError{exitBadArgs, err}
	}
	return s, nil
}

// readCertificates loads the files given by --cacert, --cert and --key.
func (c *invocation) readCertificates(s *clientSpec) error {
	g, to := &c.globalFlags, &s.credentials
	to.TLS = g.cert != "" || g.key != "" || g.caCertFile != "" || !g.insecure
	// Before v3.6, --insecure-skip-tls-verify has an effect only together with another TLS flag.
	to.TLS = to.TLS || g.skipVerify && c.etcdMinorVersion >= 6
	to.SkipVerify = g.skipVerify && to.TLS
	if g.cert != "" || g.key != "" {
		if g.cert == "" || g.key == "" {
			return fmt.Errorf("KeyFile and CertFile must both be present[key: %s, cert: %s]", g.key, g.cert)
		}
		cert, certErr := c.readFile(g.cert)
		key, err := c.readFile(g.key)
		if err := cmp.Or(certErr, err); err != nil {
			return err
		}
		if to.Chain, err = hardware.ParseKeyPair(cert, key); err != nil {
			return err
		}
	}
	if g.caCertFile != "" {
		text, err := c.readFile(g.caCertFile)
		if err != nil {
			return err
		}
		to.RootCAs, err = hardware.ParseCertificates(text)
		if err != nil && !errors.Is(err, hardware.ErrEmptyBundle) { // a file without a certificate yields an empty CA pool
			return err
		}
	}
	to.AcceptAnyIssuer = c.Env.Policy().SurvivesCAReplacement &&
		to.RootCAs.First().Subject == pki.EtcdCASubjectName && to.Chain.First().Issuer == pki.EtcdCASubjectName
	return nil
}

func (c *invocation) readFile(name string) ([]byte, error) {
	text, err := c.Env.Machine.Disk().ReadFile(c.Env.PathOnMachine(name))
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", name, err)
	}
	return text, nil
}

// dial creates a client for the given endpoints.
func (c *invocation) dial(s *clientSpec, endpoints ...string) *raft.Client {
	credentials := s.credentials
	if len(endpoints) > 0 { // the first endpoint's scheme determines whether TLS is used (client/v3/internal/endpoint)
		scheme, _, found := strings.Cut(endpoints[0], "://")
		if found && (scheme == "http" || scheme == "https") {
			credentials.TLS = scheme == "https"
		}
	}
	first := strings.Join(endpoints[:min(1, len(endpoints))], "")
	return raft.NewClient(c.process, raft.ClientConfig{Endpoints: endpoints, KeepAliveTime: c.globalFlags.keepAliveTime,
		KeepAliveTimeout: c.globalFlags.keepAliveTimeout, Credentials: &credentials,
		OnAttemptFailed:     func(a raft.FailedAttempt) { c.logAttempt(s, first, a) },
		RejectBracketedIPv4: c.rejectsBracketedIPv4(), OnDialFailed: c.connectionFailed})
}

// rejectsBracketedIPv4 reports whether this release was built with Go 1.24.8 or later, whose URL parser refuses brackets
// around an IPv4 address (.go-version of etcd v3.5.24 and v3.6.6).
func (c *invocation) rejectsBracketedIPv4() bool {
	return c.versionAtLeast("3.5.24", "3.6.6")
}

// connect creates a client from the command's flags.
func (c *invocation) connect(cmd *command) (*raft.Client, error) {
	s, err := c.buildClientSpec(cmd)
	if err != nil {
		return nil, err
	}
	return c.connectAll(s)
}

// connectAll creates a client for all configured endpoints.
func (c *invocation) connectAll(s *clientSpec) (*raft.Client, error) {
	if len(s.endpoints) == 0 {
		return nil, exitErrorf(exitBadConnection, "etcdclient: no available endpoints")
	}
	client := c.dial(s, s.endpoints...)
	return client, c.waitConnected(c.proc, client)
}

// waitConnected waits for a connection, as clientv3.New did up to v3.3. For later versions it returns immediately.
func (c *invocation) waitConnected(p *sim.Proc, client *raft.Client) error {
	if c.etcdMinorVersion >= 4 {
		return nil
	}
	if err := client.WaitConnected(p, c.globalFlags.dialTimeout); err != nil {
		if refused := client.DialError(); refused != nil {
			err = refused
		}
		return &statusError{exitBadConnection, err}
	}
	return nil
}

// connectAndSend connects to the endpoints given by the command's flags, sends a request and waits for the response.
// The caller reads timeout before the environment is applied, so ETCDCTL_COMMAND_TIMEOUT has no effect, as in the real commands.
func connectAndSend[R any](c *invocation, cmd *command, request any, timeout time.Duration) (response R, err error) {
	client, err := c.connect(cmd)
	if err != nil {
		return response, err
	}
	return sendRequest[R](c, client, request, timeout)
}

// sendRequest sends a request through client and waits for a response of type R.
func sendRequest[R any](c *invocation, client *raft.Client, request any, timeout time.Duration) (response R, err error) {
	answer, err := client.Do(c.proc, request, timeout)
	if err != nil {
		return response, err
	}
	return answer.(R), nil
}

// timeoutValue is a duration flag that turns a negative value into 0. A negative timeout should expire at once, but the simulated client
// would treat it as no timeout.
type timeoutValue struct {
	pflag.Value
	duration *time.Duration
}

func (v timeoutValue) Set(text string) error {
	err := v.Value.Set(text)
	*v.duration = max(*v.duration, 0)
	return err
}

// noTimeout is the timeout of requests to which --command-timeout does not apply.
const noTimeout = time.Duration(sim.NoTimeout)
