package balancer

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"ksim/sim/hardware"
)

// Models nginx as the TCP proxy that kubespray installs on each worker (ngx_stream_upstream_module and
// ngx_stream_proxy_module, nginx 1.27; kubespray's nginx.conf.j2, v2.28). It has no health checks: after a failed
// connection, a server is skipped for its fail_timeout. Leaves out: other server parameters, HTTP, and multiple worker
// processes. kubespray runs nginx as a static pod; ksim runs it as a service.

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

// parseNginx parses nginx.conf, which must have one directive per line. It applies nginx's defaults.
func parseNginx(text []byte) (*Config, error) {
	c := &Config{ConnectTimeout: time.Minute, IdleTimeout: 10 * time.Minute}
	for i, line := range strings.Split(string(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		line, isDirective := strings.CutSuffix(strings.TrimSpace(line), ";")
		if !isDirective {
			continue
		}
		if err := c.parseNginxDirective(line); err != nil {
			return nil, fmt.Errorf("%w in %s:%d", err, NginxConfigPath, i+1)
		}
	}
	if c.Port == 0 {
		return nil, errors.New(`no "listen" is defined for server in ` + NginxConfigPath)
	}
	return c, nil
}

func (c *Config) parseNginxDirective(line string) (err error) {
	name, value, _ := strings.Cut(strings.Join(strings.Fields(line), " "), " ")
	if address, timeout, found := strings.Cut(value, " fail_timeout="); found && name == "server" &&
		!strings.Contains(address+timeout, " ") {
		return c.addServerWithFailTimeout(address, timeout)
	}
	if strings.Contains(value, " ") {
		return fmt.Errorf("ksim does not model the parameters of %q", line)
	}
	if name != "listen" && strings.Trim(value, "0123456789") == "" {
		value += "s" // a number without a unit means seconds
	}
	switch name {
	case "least_conn":
		c.LeastConn = true
	case "server":
		c.Servers = append(c.Servers, ServerConfig{Address: value})
	case "listen":
		err = c.parseBind(value)
	case "proxy_timeout":
		c.IdleTimeout, err = parseDuration(value)
	case "proxy_connect_timeout":
		c.ConnectTimeout, err = parseDuration(value)
	case "proxy_pass": // ignored, since there is only one upstream
	default:
		err = fmt.Errorf("ksim does not model the directive %q", name)
	}
	return err
}

// addServerWithFailTimeout adds an upstream server that has a fail_timeout parameter.
func (c *Config) addServerWithFailTimeout(address, timeout string) error {
	if strings.Trim(timeout, "0123456789") == "" {
		timeout += "s" // a number without a unit means seconds
	}
	d, err := parseDuration(timeout)
	if err != nil {
		return err
	}
	if d == 0 {
		return errors.New("ksim does not model fail_timeout=0")
	}
	c.Servers = append(c.Servers, ServerConfig{Address: address, FailTimeout: d})
	return nil
}

// RunNginx runs nginx. It exits with status 1 if the configuration is invalid or the port is in use.
func RunNginx(p *hardware.Process, _ []string) {
	nginxPolicy := balancerBehavior{failTimeout: DefaultFailTimeout, failureDetectionMethod: "ConnectionFailed"}
	if _, err := startNodeLocalProxy(p, NginxConfigPath, parseNginx, nginxPolicy); err != nil {
		p.Exit(1, "nginx: [emerg] "+err.Error())
	}
}

// startNodeLocalProxy starts a node-local proxy. Its configuration lists servers by address only, and each connection tries
// every server before failing.
func startNodeLocalProxy(p *hardware.Process, path string, parse func([]byte) (*Config, error), lbPolicy balancerBehavior) (*balancer, error) {
	text, err := p.Machine().Disk().ReadFile(path)
	if err != nil {
		return nil, err
	}
	config, err := parse(text)
	if err != nil {
		return nil, err
	}
	config.Retries, config.Redispatch = len(config.Servers)-1, true
	b := newBalancer(p, config, lbPolicy)
	for _, s := range b.servers {
		s.name = s.address
		if s.machine() != nil {
			s.name = s.machine().Name
		}
	}
	_, err = p.Listen(config.Port, b.accept)
	return b, err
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
