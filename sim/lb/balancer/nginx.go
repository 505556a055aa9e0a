package balancer

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"ksim/sim/hardware"
)

// Models nginx as the TCP proxy that kubespray installs on each worker (ngx_stream_upstream_module and
// ngx_stream_proxy_module, nginx 1.27; kubespray's nginx.conf.j2, v2.28). It has no health checks: after a failed
// connection, a server is skipped for its fail_timeout. Leaves out: weights, max_fails, include, HTTP, multiple worker
// processes, and checking that the users, log files, log formats and zones in its configuration exist. kubespray runs nginx as a
// static pod; ksim runs it as a service.

// NginxConfigPath is nginx's configuration file.
const NginxConfigPath = "/etc/nginx/nginx.conf"

// DefaultFailTimeout is nginx's default for fail_timeout. max_fails is always 1.
const DefaultFailTimeout = 10 * time.Second

// NginxText renders the configuration as nginx.conf.
func (c *Config) NginxText() string {
	var b strings.Builder
	b.WriteString("events {}\n\nstream {\n  upstream kube_apiserver {\n    least_conn;\n")
	for _, s := range c.Servers {
		parameter := ""
		if s.FailTimeout > 0 {
			parameter = " fail_timeout=" + formatDuration(s.FailTimeout)
		}
		fmt.Fprintf(&b, "    server %s%s;\n", s.Address, parameter)
	}
	fmt.Fprintf(&b, "  }\n\n  server {\n    listen %s:%d;\n    proxy_pass kube_apiserver;\n    proxy_timeout %s;\n"+
		"    proxy_connect_timeout %s;\n  }\n}\n", loopbackIP, c.Port, formatDuration(c.IdleTimeout), formatDuration(c.ConnectTimeout))
	return b.String()
}

// RunNginx runs nginx. It exits with status 1 if the arguments or the configuration are invalid, or if it cannot bind an
// address.
func RunNginx(p *hardware.Process, argv []string) {
	options, err := parseNginxArguments(argv, p.ReportUnmodeled)
	if err != nil {
		p.Exit(1, "nginx: "+err.Error())
		return
	}
	if err := startNginx(p, options); err != nil {
		p.Exit(1, "nginx: [emerg] "+err.Error())
	}
}

// CheckNginxConfig does the work of nginx -t. It returns nginx's output, as an error if the configuration is invalid. For any other use of
// nginx, or an option that ksim does not model, it returns ErrNotConfigCheck. resolve turns the file name on the command line into an
// absolute path.
func CheckNginxConfig(m *hardware.Machine, argv []string, resolve func(string) string) (string, error) {
	isModeled := true
	options, err := parseNginxArguments(argv, func(string, string) { isModeled = false })
	if err != nil {
		return "", fmt.Errorf("nginx: %w", err)
	}
	if !options.checkOnly || !isModeled {
		return "", ErrNotConfigCheck
	}
	options.file = resolve(options.file)
	if _, err := readNginxConfig(m, options, m.ReportUnmodeled); err != nil {
		return "", fmt.Errorf("nginx: [emerg] %w\nnginx: configuration file %s test failed", err, options.file)
	}
	if options.quiet {
		return "", nil
	}
	return fmt.Sprintf("nginx: the configuration file %[1]s syntax is ok\nnginx: configuration file %[1]s test is successful",
		options.file), nil
}

// nginxOptions holds nginx's command line.
type nginxOptions struct {
	file       string
	directives string
	checkOnly  bool
	quiet      bool // a successful check prints nothing
}

func parseNginxArguments(argv []string, notice func(what, realEffect string)) (nginxOptions, error) {
	options := nginxOptions{file: NginxConfigPath}
	for len(argv) > 0 {
		flag, value := argv[0], ""
		argv = argv[1:]
		if len(flag) > 2 && isOneOf(flag[:2], "-t -T -q") { // split combined short options, such as -tq
			flag, argv = flag[:2], append([]string{"-" + flag[2:]}, argv...)
		}
		if len(flag) > 2 && isOneOf(flag[:2], "-c -g -e -p -s") {
			flag, value = flag[:2], flag[2:]
		} else if isOneOf(flag, "-c -g -e -p -s") {
			if len(argv) == 0 {
				return options, fmt.Errorf("option %q requires parameter", flag)
			}
			value, argv = argv[0], argv[1:]
		}
		switch flag {
		case "-c":
			options.file = path.Clean(value)
		case "-g":
			options.directives = value
		case "-t":
			options.checkOnly = true
		case "-T":
			options.checkOnly = true
			notice("nginx -T does not print the configuration", "a real nginx does")
		case "-q":
			options.quiet = true
		case "-e":
		case "-p", "-s", "-v", "-V", "-h", "-?":
			notice("nginx "+flag+" has no effect", "a real nginx obeys it")
		default:
			if len(flag) > 1 && flag[0] == '-' {
				flag = flag[1:2]
			}
			return options, fmt.Errorf("invalid option: %q", flag)
		}
	}
	return options, nil
}

// readNginxConfig returns a configuration for each server block in nginx's file and command line.
func readNginxConfig(m *hardware.Machine, options nginxOptions, notice func(what, realEffect string)) ([]*Config, error) {
	text, err := m.Disk().ReadFile(options.file)
	if err != nil {
		return nil, fmt.Errorf("open() %q failed (2: No such file or directory)", options.file)
	}
	fromArguments, err := splitDirectives("command line", options.directives)
	if err != nil {
		return nil, err
	}
	fromFile, err := splitDirectives(options.file, string(text))
	if err != nil {
		return nil, err
	}
	parser := &nginxParser{reportUnmodeled: notice,
		canResolveHost: func(host string) bool { return canResolveHost(m, host) }, fileExists: m.Disk().Exists}
	return parser.parse(append(fromArguments, fromFile...))
}

func startNginx(p *hardware.Process, options nginxOptions) error {
	configs, err := readNginxConfig(p.Machine(), options, p.ReportUnmodeled)
	if err != nil {
		return err
	}
	if options.checkOnly {
		p.Exit(0, "checked")
		return nil
	}
	for _, config := range configs {
		var servers []ServerConfig
		for _, s := range config.Servers {
			servers = append(servers, s.resolve(p.Machine())...)
		}
		config.Servers = servers
		b := newNodeLocalProxy(p, config, balancerBehavior{failTimeout: DefaultFailTimeout, usesAllBackups: true,
			failureDetectionMethod: "ConnectionFailed"})
		if failed, err := b.listen(); err != nil {
			errno := 99
			if errors.Is(err, hardware.ErrAddressInUse) {
				errno = 98
			}
			return fmt.Errorf("bind() to %s failed (%d: %s)", failed, errno, bindErrorText(err))
		}
	}
	return nil
}

// newNodeLocalProxy returns a node-local proxy. Its configuration lists servers by address only, and each connection tries
// every server before failing.
func newNodeLocalProxy(p *hardware.Process, config *Config, policy balancerBehavior) *balancer {
	config.Retries, config.Redispatch = len(config.Servers)-1, true
	b := newBalancer(p, config, policy)
	for _, s := range b.servers {
		s.name = s.address
		if s.machine() != nil {
			s.name = s.machine().Name
		}
	}
	return b
}

// recordDialResult updates the server's state after a connection attempt, if the policy skips failed servers. A sole
// server is never skipped.
func (s *server) recordDialResult(err error) {
	b := s.balancer
	if b.failTimeout == 0 || len(b.servers) == 1 {
		return
	}
	s.retryAt = b.process.Scope().Now().Add(s.failTimeout)
	if s.up != (err == nil) {
		s.setHealth(err, "fail_timeout "+formatDuration(s.failTimeout))
	}
}
