package balancer

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// directive is a statement of nginx.conf.
type directive struct {
	words    []string
	position string // the file and line
	isBlock  bool
	body     []directive
}

func (d directive) errorf(format string, args ...any) error {
	return fmt.Errorf("%s in %s", fmt.Sprintf(format, args...), d.position)
}

// nginxToken matches a line break, a comment, a quoted string, a delimiter or a word.
var nginxToken = regexp.MustCompile(`\n|#.*|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|[;{}]|(?:\$\{\w+\}|[^\s;{}])+`)

// splitDirectives parses the syntax of nginx.conf.
func splitDirectives(file, text string) ([]directive, error) {
	open := []directive{{}} // stack of unclosed blocks; the bottom entry is the file itself
	var words []string
	line := 1
	for _, token := range nginxToken.FindAllString(text, -1) {
		d := directive{words: words, position: fmt.Sprintf("%s:%d", file, line)}
		last := len(open) - 1
		switch {
		case token == "\n":
			line++
		case token[0] == '#':
		case token == ";" && len(words) > 0:
			open[last].body, words = append(open[last].body, d), nil
		case token == "{" && len(words) > 0:
			d.isBlock = true
			open, words = append(open, d), nil
		case token == "}" && len(words) == 0 && last > 0:
			open[last-1].body = append(open[last-1].body, open[last])
			open = open[:last]
		case isOneOf(token, "; { }"):
			return nil, d.errorf("unexpected %q", token)
		default:
			words = append(words, strings.Trim(token, `"'`))
		}
	}
	switch {
	case len(words) > 0:
		return nil, fmt.Errorf(`unexpected end of file, expecting ";" or "}" in %s:%d`, file, line)
	case len(open) > 1:
		return nil, fmt.Errorf(`unexpected end of file, expecting "}" in %s:%d`, file, line)
	}
	return open[0].body, nil
}

// nginxParser reads nginx.conf. Its errors are worded like those of nginx 1.22.
type nginxParser struct {
	reportUnmodeled func(what, realEffect string)
	canResolveHost  func(host string) bool
	fileExists      func(file string) bool
	upstreams       map[string]*Config
}

func (n *nginxParser) reportIgnored(words ...string) {
	n.reportUnmodeled(fmt.Sprintf("%q in nginx's configuration has no effect", strings.Join(words, " ")), "a real nginx obeys it, or refuses it")
}

// parse returns a configuration for each server block of the stream module.
func (n *nginxParser) parse(directives []directive) (configs []*Config, err error) {
	if err := checkSyntax("main", directives); err != nil {
		return nil, err
	}
	hasEvents := false
	for _, d := range directives {
		switch d.words[0] {
		case "events":
			hasEvents = true
			err = checkBlock(d, 0)
			for _, inner := range d.body {
				err = cmp.Or(err, n.parseUnmodeledDirective(inner))
			}
		case "stream":
			if n.upstreams != nil {
				return nil, d.errorf(`"stream" directive is duplicate`)
			}
			configs, err = n.parseStream(d)
		default:
			err = n.parseUnmodeledDirective(d)
		}
		if err != nil {
			return nil, err
		}
	}
	if !hasEvents {
		return nil, errors.New(`no "events" section in configuration`)
	}
	return configs, nil
}

// parseUnmodeledDirective handles a directive that is not modeled in its context. The directive has already passed checkSyntax.
func (n *nginxParser) parseUnmodeledDirective(d directive) error {
	switch name := d.words[0]; {
	case isOneOf(name, nginxHarmlessDirectives):
	case name == "load_module":
		return n.loadModule(d)
	case isOneOf(name, "worker_connections worker_rlimit_nofile") && isAmpleConnectionLimit(d.words[1]):
	case isOneOf(name, "events stream upstream server listen least_conn proxy_pass proxy_timeout proxy_connect_timeout"):
		return d.errorf("%q directive is not allowed here", name)
	case isOneOf(name, nginxUnmodeledDirectives) || strings.HasPrefix(name, "ssl_") || strings.HasPrefix(name, "proxy_ssl"):
		n.reportIgnored(d.words...)
	default:
		return d.errorf("unknown directive %q", name)
	}
	return nil
}

func checkBlock(d directive, arguments int) error {
	if !d.isBlock {
		return d.errorf(`directive %q has no opening "{"`, d.words[0])
	}
	if len(d.words) != arguments+1 {
		return d.errorf("invalid number of arguments in %q directive", d.words[0])
	}
	return nil
}

func (n *nginxParser) parseStream(stream directive) (configs []*Config, err error) {
	if err := checkBlock(stream, 0); err != nil {
		return nil, err
	}
	n.upstreams = map[string]*Config{}
	defaults := Config{ConnectTimeout: time.Minute, IdleTimeout: 10 * time.Minute}
	var servers []directive
	for _, d := range stream.body {
		switch d.words[0] {
		case "upstream":
			err = n.parseUpstream(d)
		case "server":
			servers, err = append(servers, d), checkBlock(d, 0)
		default:
			err = n.parseProxySetting(&defaults, d)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, d := range servers {
		c := defaults
		if err := n.parseServer(&c, d); err != nil {
			return nil, err
		}
		configs = append(configs, &c)
	}
	return configs, nil
}

// parseProxySetting parses a directive that a server block inherits from the stream block.
func (n *nginxParser) parseProxySetting(c *Config, d directive) error {
	to := map[string]*time.Duration{"proxy_timeout": &c.IdleTimeout, "proxy_connect_timeout": &c.ConnectTimeout}[d.words[0]]
	if to == nil {
		return n.parseUnmodeledDirective(d)
	}
	if len(d.words) != 2 {
		return d.errorf("invalid number of arguments in %q directive", d.words[0])
	}
	var valid bool
	if *to, valid = parseNginxTime(d.words[1]); !valid {
		return d.errorf("%q directive invalid value", d.words[0])
	}
	if *to == 0 {
		n.reportUnmodeled(d.words[0]+" 0 in nginx's configuration means no timeout", "a real nginx times out at once")
	}
	return nil
}

// parseNginxTime parses a time value. A number without a unit means seconds.
func parseNginxTime(text string) (d time.Duration, valid bool) {
	if strings.ContainsAny(text, ".+-nu") {
		return 0, false
	}
	if days, rest, found := strings.Cut(text, "d"); found {
		hours, err := time.ParseDuration(days + "h")
		d, valid = parseNginxTime(cmp.Or(rest, "0"))
		return 24*hours + d, valid && err == nil && hours < 100_000*time.Hour
	}
	if strings.TrimRight(text, "0123456789") != text {
		text += "s"
	}
	d, err := time.ParseDuration(text)
	return d, err == nil
}

func (n *nginxParser) parseServer(c *Config, server directive) (err error) {
	listens := false
	for _, d := range server.body {
		switch name := d.words[0]; {
		case name == "listen" && len(d.words) > 1:
			listens, err = true, n.parseListen(c, d)
		case name == "proxy_pass" && len(d.words) == 2:
			if upstream := n.upstreams[d.words[1]]; upstream != nil {
				c.Servers, c.LeastConn = upstream.Servers, upstream.LeastConn
			} else {
				err = n.parseUpstreamServer(c, d)
			}
		case name == "listen" || name == "proxy_pass":
			err = d.errorf("invalid number of arguments in %q directive", name)
		default:
			err = n.parseProxySetting(c, d)
		}
		if err != nil {
			return err
		}
	}
	switch {
	case !listens:
		return server.errorf(`no "listen" is defined for server`)
	case len(c.Servers) == 0 && !slices.ContainsFunc(server.body, func(d directive) bool { return d.words[0] == "return" }):
		return server.errorf("no handler for server")
	}
	return nil
}

func (n *nginxParser) parseListen(c *Config, d directive) error {
	for _, parameter := range d.words[2:] {
		switch name, _, _ := strings.Cut(parameter, "="); {
		case isOneOf(name, "bind reuseport backlog rcvbuf sndbuf"):
		case isOneOf(name, "ssl udp proxy_protocol fastopen ipv6only so_keepalive default_server"):
			n.reportIgnored(d.words...)
		default:
			return d.errorf("the invalid %q parameter", parameter)
		}
	}
	address := d.words[1]
	if strings.HasPrefix(address, "unix:") || strings.HasPrefix(address, "[") {
		n.reportIgnored(d.words...)
		return nil
	}
	if !strings.Contains(address, ":") {
		address = ":" + address
	}
	host, port, err := splitHostPort(address)
	switch {
	case err != nil:
		return d.errorf(`invalid port in %q of the "listen" directive`, d.words[1])
	case host != "" && host != "*" && !n.canResolveHost(host):
		return d.errorf(`host not found in %q of the "listen" directive`, d.words[1])
	}
	c.binds = addBind(c.binds, bindAddress{host: host, port: port})
	c.Port, c.LoopbackOnly = c.binds[0].port, c.binds[0].host == loopbackIP
	return nil
}

func (n *nginxParser) parseUpstream(upstream directive) (err error) {
	if err := checkBlock(upstream, 1); err != nil {
		return err
	}
	if n.upstreams[upstream.words[1]] != nil {
		return upstream.errorf("duplicate upstream %q", upstream.words[1])
	}
	c := &Config{}
	for _, d := range upstream.body {
		switch name := d.words[0]; {
		case name == "least_conn" && len(d.words) == 1:
			c.LeastConn = true
		case name == "server" && len(d.words) > 1:
			err = n.parseUpstreamServer(c, d)
		case name == "least_conn" || name == "server":
			err = d.errorf("invalid number of arguments in %q directive", name)
		default:
			err = n.parseUnmodeledDirective(d)
		}
		if err != nil {
			return err
		}
	}
	if len(c.Servers) == 0 {
		return upstream.errorf("no servers are inside upstream")
	}
	if !slices.ContainsFunc(c.Servers, func(s ServerConfig) bool { return !s.backup }) {
		return upstream.errorf("no servers in upstream %q", upstream.words[1])
	}
	n.upstreams[upstream.words[1]] = c
	return nil
}

// parseUpstreamServer adds the server that a server or proxy_pass directive names.
func (n *nginxParser) parseUpstreamServer(c *Config, d directive) error {
	s := ServerConfig{Address: d.words[1]}
	host, _, err := splitHostPort(s.Address)
	switch {
	case strings.HasPrefix(s.Address, "unix:") || strings.Contains(s.Address, "$"):
		n.reportIgnored(d.words...)
	case !strings.Contains(s.Address, ":"):
		return d.errorf("no port in upstream %q", s.Address)
	case err != nil:
		return d.errorf("invalid port in upstream %q", s.Address)
	case !n.canResolveHost(host):
		return d.errorf("host not found in upstream %q", s.Address)
	}
	for _, parameter := range d.words[2:] {
		name, value, _ := strings.Cut(parameter, "=")
		timeout, isTime := parseNginxTime(value)
		_, notNumber := strconv.ParseUint(value, 10, 31)
		switch {
		case parameter == "backup":
			s.backup = true
		case parameter == "down":
			s.disabled = true
		case name == "fail_timeout" && isTime && timeout > 0:
			s.FailTimeout = timeout
		case parameter == "weight=1" || parameter == "max_fails=1" || parameter == "max_conns=0":
		case name == "fail_timeout" && isTime || isOneOf(name, "weight max_fails max_conns") && notNumber == nil:
			n.reportIgnored(parameter)
		default:
			return d.errorf("invalid parameter %q", parameter)
		}
	}
	c.Servers = append(c.Servers, s)
	return nil
}
