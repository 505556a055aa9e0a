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
	"unicode"

	"ksim/sim/hardware"
)

// proxySection is a defaults, frontend, backend or listen section of haproxy.cfg.
type proxySection struct {
	Config
	kind, name, position                        string
	disabled                                    bool
	defaultBackend                              string
	clientTimeout, serverTimeout, tunnelTimeout time.Duration
	defaultServer                               serverLine
	serverLines                                 []serverLine
	checkMethod                                 string
	checkConnectsWithTLS                        bool // http-check connect ssl
}

// serverLine holds the settings of a server or default-server line.
type serverLine struct {
	ServerConfig
	healthCheck
	position            string
	healthCheckEnabled  bool
	verifiesCertificate bool // "verify required" (the default) is in effect
	hasCAFile           bool
	mayStayUnresolved   bool
}

// haproxyParser reads haproxy.cfg. Its errors are worded like those of HAProxy 2.6.
type haproxyParser struct {
	reportUnmodeled func(what, realEffect string)
	canResolveHost  func(host string) bool
	position        string // the current file and line
	section         string // the kind of the current section
	defaults        proxySection
	current         *proxySection
	proxies         []*proxySection
}

func newHAProxyParser(notice func(what, realEffect string), resolves func(host string) bool) *haproxyParser {
	return &haproxyParser{reportUnmodeled: notice, canResolveHost: resolves}
}

// builtInDefaults returns HAProxy's defaults: retries 3, inter 2s, fall 3, rise 2.
func builtInDefaults() proxySection {
	return proxySection{Retries: 3,
		defaultServer: serverLine{healthCheck: healthCheck{interval: 2 * time.Second, fall: 3, rise: 2}, verifiesCertificate: true}}
}

func (h *haproxyParser) reportIgnored(words ...string) {
	h.reportUnmodeled(fmt.Sprintf("%q in HAProxy's configuration has no effect", strings.Join(words, " ")), "a real HAProxy obeys it, or refuses it")
}

// haproxyWord matches a word, which may contain spaces that are quoted or escaped.
var haproxyWord = regexp.MustCompile(`(?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|\S)+`)

// haproxyLineWithoutComment matches a line up to the first # that is neither quoted nor escaped.
var haproxyLineWithoutComment = regexp.MustCompile(`^(?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|[^#])*`)

func (h *haproxyParser) parseFile(file, text string) error {
	if h.section == "" {
		h.defaults = builtInDefaults()
	}
	for i, line := range strings.Split(text, "\n") {
		line = haproxyLineWithoutComment.FindString(line)
		words := haproxyWord.FindAllString(line, -1)
		if len(words) == 0 {
			continue
		}
		for j := range words {
			words[j] = strings.Trim(words[j], `"'`)
		}
		h.position = fmt.Sprintf("%s:%d", file, i+1)
		if strings.Contains(line, `"$`) {
			h.reportUnmodeled("environment variables in HAProxy's configuration are not expanded", "a real HAProxy expands them")
		}
		if err := h.parseLine(words); err != nil {
			return fmt.Errorf("parsing [%s] : %w", h.position, err)
		}
	}
	return nil
}

// argument returns the word at index i, or "" if there is none.
func argument(words []string, i int) string {
	if i < len(words) {
		return words[i]
	}
	return ""
}

func (h *haproxyParser) parseLine(words []string) error {
	switch keyword := words[0]; {
	case isOneOf(keyword, "defaults frontend backend listen"):
		return h.beginProxy(keyword, argument(words, 1))
	case keyword == "global":
		h.section = keyword
	case isOneOf(keyword, haproxyUnmodeledSections):
		h.section = keyword
		h.reportIgnored(words...)
	case isOneOf(keyword, ".if .elif .else .endif .diag .notice .warning .alert"):
		h.reportIgnored(words...)
	case h.section == "":
		return fmt.Errorf("unknown keyword '%s' out of section.", keyword)
	case h.section == "global":
		return cmp.Or(h.parseGlobal(words), h.checkArguments(words))
	case !isOneOf(h.section, haproxyUnmodeledSections):
		return cmp.Or(h.parseProxyLine(words), h.checkArguments(words))
	}
	return nil
}

func (h *haproxyParser) beginProxy(kind, name string) error {
	h.section = kind
	if kind == "defaults" {
		if name != "" {
			h.reportUnmodeled("the names of HAProxy's defaults sections have no effect", "a real HAProxy lets a proxy choose one with \"from\"")
		}
		h.defaults = builtInDefaults()
		h.current = &h.defaults
		return nil
	}
	if name == "" {
		return fmt.Errorf("'%s' expects an <id> argument", kind)
	}
	for _, other := range h.proxies {
		if other.name == name && (other.kind == kind || other.kind == "listen" || kind == "listen") {
			return fmt.Errorf("%s '%s' has the same name as %s '%s' declared at %s.", kind, name, other.kind, name, other.position)
		}
	}
	section := h.defaults
	section.kind = kind
	section.name = name
	section.position = h.position
	h.current = &section
	h.proxies = append(h.proxies, h.current)
	return nil
}

func (h *haproxyParser) unknownKeyword(keyword string) error {
	return fmt.Errorf("unknown keyword '%s' in '%s' section", keyword, h.section)
}

func (h *haproxyParser) parseGlobal(words []string) error {
	switch keyword := words[0]; {
	case isOneOf(keyword, haproxyHarmlessGlobals):
	case keyword == "maxconn" && isAmpleConnectionLimit(argument(words, 1)):
	case isOneOf(keyword, haproxyUnmodeledGlobals) || strings.HasPrefix(keyword, "tune.") || strings.HasPrefix(keyword, "ssl-"):
		h.reportIgnored(words...)
	default:
		return h.unknownKeyword(keyword)
	}
	return nil
}

func (h *haproxyParser) parseProxyLine(words []string) error {
	s, value := h.current, argument(words, 1)
	switch keyword := words[0]; {
	case keyword == "bind":
		return h.parseBind(words)
	case keyword == "server":
		return h.parseServer(words)
	case keyword == "default-server":
		return h.parseServerOptions(&s.defaultServer, words[1:])
	case keyword == "timeout":
		return h.parseTimeout(words)
	case keyword == "option":
		return h.parseOption(words[1:], true)
	case keyword == "no" && value == "option":
		return h.parseOption(words[2:], false)
	case keyword == "http-check":
		h.parseHTTPCheck(words)
	case keyword == "default_backend":
		if value == "" {
			return errors.New("'default_backend' expects a backend name.")
		}
		s.defaultBackend = value
	case keyword == "use_backend" && len(words) == 2:
		s.defaultBackend = value
	case keyword == "mode":
		if value != "tcp" && value != "http" {
			return fmt.Errorf("unknown proxy mode '%s'.", value)
		}
		s.httpMode = value == "http"
	case keyword == "balance":
		return h.parseBalance(words)
	case keyword == "retries":
		var err error
		if s.Retries, err = strconv.Atoi(value); err != nil {
			h.reportIgnored(words...)
		}
	case keyword == "disabled" || keyword == "enabled":
		s.disabled = keyword == "disabled"
	case isOneOf(keyword, haproxyHarmlessKeywords) || keyword == "maxconn" && isAmpleConnectionLimit(value):
	case isOneOf(keyword, haproxyUnmodeledKeywords):
		h.reportIgnored(words...)
	default:
		return h.unknownKeyword(keyword)
	}
	return nil
}

func (h *haproxyParser) parseBalance(words []string) error {
	algorithm, _, _ := strings.Cut(argument(words, 1), "(")
	h.current.LeastConn = algorithm == "leastconn"
	switch {
	case algorithm == "" || isOneOf(algorithm, "roundrobin static-rr leastconn"):
	case isOneOf(algorithm, "first source uri url_param hdr hash random rdp-cookie"):
		h.reportIgnored(words...)
	default:
		return errors.New("balance only supports 'roundrobin', 'static-rr', 'leastconn', 'source', 'uri', 'url_param', 'hdr(name)' and " +
			"'rdp-cookie(name)' options.")
	}
	return nil
}

func (h *haproxyParser) parseBind(words []string) error {
	switch {
	case h.section == "defaults":
		return errors.New("'bind' not allowed in 'defaults' section.")
	case h.section == "backend":
		return fmt.Errorf("'bind' not allowed because backend '%s' has no frontend capability.", h.current.name)
	case len(words) < 2:
		return errors.New("'bind' expects {<path>|[addr1]:port1[-end1]}{,[addr]:port[-end]}... as arguments.")
	}
	for address := range strings.SplitSeq(strings.TrimPrefix(words[1], "ipv4@"), ",") {
		host, port, err := splitHostPort(address)
		switch {
		case strings.ContainsAny(address, "/@") || strings.Contains(address[strings.LastIndex(address, ":")+1:], "-") ||
			strings.Contains(host, ":") && host != "::": // UNIX sockets, port ranges and IPv6 are not modeled
			h.reportIgnored("bind", address)
		case err != nil:
			return fmt.Errorf("'bind' : %w", err)
		case host != "" && host != "*" && !h.canResolveHost(host):
			return fmt.Errorf("'bind' : invalid address: '%s' in '%s'", host, address)
		default:
			h.current.binds = addBind(h.current.binds, bindAddress{host, port, h.position})
		}
	}
	switch option := argument(words, 2); {
	case option == "" || option == "v4v6" && len(words) == 3:
	case isOneOf(option, haproxyBindOptions):
		h.reportIgnored(words...)
	default:
		return fmt.Errorf("'bind %s' in section '%s': unknown keyword '%s'.", words[1], h.section, option)
	}
	return nil
}

// splitHostPort splits HOST:PORT. It removes the brackets around an IPv6 address.
func splitHostPort(address string) (host string, port int, err error) {
	if !strings.Contains(address, ":") {
		return address, 0, fmt.Errorf("missing port specification in '%s'", address)
	}
	host, port, err = hardware.SplitAddress(address)
	if err != nil || port < 1 || port > 65535 {
		return "", 0, fmt.Errorf("invalid port '%s'", address[strings.LastIndex(address, ":")+1:])
	}
	return strings.Trim(host, "[]"), port, nil
}

func (h *haproxyParser) parseTimeout(words []string) error {
	s, name := h.current, argument(words, 1)
	if !isOneOf(name, "client server connect check queue http-keep-alive http-request tunnel tarpit client-fin server-fin") {
		return fmt.Errorf("'timeout' supports 'client', 'server', 'connect', 'check', 'queue', 'http-keep-alive', 'http-request', "+
			"'tunnel', 'tarpit', 'client-fin' and 'server-fin' (got '%s')", name)
	}
	d, err := parseHAProxyTime(argument(words, 2), "timeout "+name)
	switch name { // the other timeouts apply to queues, HTTP mode and half-closed connections, which are not modeled
	case "connect":
		s.ConnectTimeout = d
	case "client":
		s.clientTimeout = d
	case "server":
		s.serverTimeout = d
	case "tunnel":
		s.tunnelTimeout = d
	case "check":
		s.CheckTimeout = d
	}
	return err
}

// parseHAProxyTime parses the time value of a setting. A number without a unit means milliseconds.
func parseHAProxyTime(text, setting string) (time.Duration, error) {
	if text == "" {
		return 0, fmt.Errorf("'%s' expects an integer value (in milliseconds)", setting)
	}
	unitName := strings.TrimLeftFunc(text, unicode.IsDigit)
	unit := map[string]time.Duration{"": time.Millisecond, "us": time.Microsecond, "ms": time.Millisecond, "s": time.Second,
		"m": time.Minute, "h": time.Hour, "d": 24 * time.Hour}[unitName]
	if unit == 0 || unitName == text {
		return 0, fmt.Errorf("unexpected character '%c' in '%s'", unitName[0], setting)
	}
	n, err := strconv.ParseInt(strings.TrimSuffix(text, unitName), 10, 64)
	if err != nil || n > int64((1<<31-1)*time.Millisecond/unit) {
		return 0, fmt.Errorf("timer overflow in argument '%s' to '%s' (maximum value is 2147483647 ms or ~24.8 days)", text, setting)
	}
	return time.Duration(n) * unit, nil
}

// parseOption parses the words after "option" or "no option". If several kinds of health check are configured, the last one wins.
func (h *haproxyParser) parseOption(words []string, on bool) error {
	s := h.current
	switch name := argument(words, 0); {
	case name == "":
		return errors.New("'option' expects an option name.")
	case name == "redispatch":
		s.Redispatch = on && argument(words, 1) != "0"
	case !on && (name == "httpchk" || name == "tcp-check" || name == "ssl-hello-chk"):
		return fmt.Errorf("negation/default is not supported for option '%s'.", name)
	case name == "httpchk" && len(words) > 2:
		s.checkMethod, s.CheckPath = words[1], words[2]
	case name == "httpchk":
		s.checkMethod, s.CheckPath = "OPTIONS", cmp.Or(argument(words, 1), "/")
	case name == "tcp-check" || name == "ssl-hello-chk":
		s.CheckPath = ""
		s.checksTLSHello = name == "ssl-hello-chk"
	case name == "httplog" && len(words) > 1 && words[1] != "clf":
		return errors.New("keyword 'httplog' only supports option 'clf'.")
	case name == "forwardfor" && len(words) > 1 && !isOneOf(words[1], "except header if-none"):
		return errors.New("'option forwardfor' only supports optional values: 'except', 'header' and 'if-none'.")
	case isOneOf(name, haproxyHarmlessOptions):
		if len(words) > 1 && !isOneOf(name, "forwardfor httplog httpslog") {
			return fmt.Errorf("'option %s' cannot handle unexpected argument '%s'.", name, words[1])
		}
	case isOneOf(name, haproxyUnmodeledOptions):
		if on {
			h.reportIgnored("option", name)
		}
	default:
		return fmt.Errorf("unknown option '%s'.", name)
	}
	return nil
}

func (h *haproxyParser) parseHTTPCheck(words []string) {
	s := h.current
	status, err := strconv.Atoi(argument(words, 3))
	switch action := argument(words, 1); {
	case action == "expect" && argument(words, 2) == "status" && err == nil:
		s.expectedStatus = status
	case action == "connect" && argument(words, 2) == "ssl" && len(words) == 3:
		s.checkConnectsWithTLS = true
	case action == "send":
		for i := 2; i < len(words); i += 2 {
			switch words[i] {
			case "meth":
				s.checkMethod = argument(words, i+1)
			case "uri":
				if s.CheckPath != "" {
					s.CheckPath = cmp.Or(argument(words, i+1), "/")
				}
			case "ver":
			default:
				h.reportIgnored(append(words[:2:2], words[i:]...)...)
				return
			}
		}
	default:
		h.reportIgnored(words...)
	}
}

func (h *haproxyParser) parseServer(words []string) error {
	s := h.current
	switch {
	case h.section == "defaults":
		return errors.New("'server' not allowed in 'defaults' section.")
	case h.section == "frontend":
		return fmt.Errorf("'server' not allowed because frontend '%s' has no backend capability.", s.name)
	case len(words) < 3:
		return errors.New("'server' expects <name> and <addr>[:<port>] as arguments.")
	case slices.ContainsFunc(s.serverLines, func(other serverLine) bool { return other.Name == words[1] }):
		return fmt.Errorf("backend '%s', another server named '%s' was already defined, please use distinct names.", s.name, words[1])
	}
	line := s.defaultServer
	line.Name = words[1]
	line.Address = words[2]
	line.position = h.position
	host, _, err := splitHostPort(line.Address)
	if host != line.Address && err != nil {
		return fmt.Errorf("'server %s/%s' : %w", s.name, line.Name, err)
	}
	if err := h.parseServerOptions(&line, words[3:]); err != nil {
		return fmt.Errorf("'server %s/%s' : %w", s.name, line.Name, err)
	}
	if !line.mayStayUnresolved && !h.canResolveHost(host) {
		return fmt.Errorf("'server %s/%s' : could not resolve address '%s'.", s.name, line.Name, host)
	}
	s.serverLines = append(s.serverLines, line)
	return nil
}

func (h *haproxyParser) parseServerOptions(line *serverLine, words []string) error {
	for len(words) > 0 {
		n := 1
		switch {
		case isOneOf(words[0], haproxyServerFlags):
		case !isOneOf(words[0], haproxyServerSettings):
			return fmt.Errorf("unknown keyword '%s'.", words[0])
		case len(words) < 2:
			return fmt.Errorf("'%s' expects an argument.", words[0])
		default:
			n = 2
		}
		if err := h.parseServerOption(line, words[:n]); err != nil {
			return err
		}
		words = words[n:]
	}
	return nil
}

func (h *haproxyParser) parseServerOption(line *serverLine, words []string) (err error) {
	name, value := words[0], argument(words, 1)
	positive := func(to *int) {
		if *to, _ = strconv.Atoi(value); *to <= 0 { // HAProxy reads anything but a number as 0
			err = fmt.Errorf("'%s' has to be > 0.", name)
		}
	}
	switch name {
	case "check", "no-check":
		line.healthCheckEnabled = name == "check"
	case "check-ssl", "no-check-ssl":
		line.usesTLS = name == "check-ssl"
	case "backup", "no-backup":
		line.backup = name == "backup"
	case "disabled", "enabled":
		line.disabled = name == "disabled"
	case "inter":
		if line.interval, err = parseHAProxyTime(value, name); err == nil && line.interval < time.Millisecond {
			err = errors.New("invalid value 0 for argument 'inter'.")
		}
	case "fall":
		positive(&line.fall)
	case "rise":
		positive(&line.rise)
	case "port":
		positive(&line.port)
	case "verify":
		if value != "none" && value != "required" {
			return fmt.Errorf("'verify' : unknown verify method '%s', only 'none' and 'required' are supported", value)
		}
		line.verifiesCertificate = value == "required"
	case "id":
	default:
		line.hasCAFile = line.hasCAFile || name == "ca-file"
		line.mayStayUnresolved = line.mayStayUnresolved || name == "init-addr" || name == "resolvers"
		if !(name == "maxconn" && isAmpleConnectionLimit(value) || name == "weight" && value == "1") {
			h.reportIgnored(words...)
		}
	}
	return err
}

// frontends returns one Config for each frontend or listen section that binds an address, merged with its backend's settings.
func (h *haproxyParser) frontends() (configs []*Config, err error) {
	for _, s := range h.proxies {
		if err := h.finishServers(s); err != nil {
			return nil, err
		}
	}
	for _, front := range h.proxies {
		if front.kind == "backend" || front.disabled || len(front.binds) == 0 {
			continue
		}
		back, err := h.backendOf(front)
		if err != nil {
			return nil, err
		}
		c := back.Config
		c.binds = front.binds
		c.backend = back.name
		c.httpMode = front.httpMode || back.httpMode
		c.frontend = strings.Replace(front.kind, "listen", "proxy", 1) + " " + front.name
		c.Port, c.LoopbackOnly = c.binds[0].port, c.binds[0].host == loopbackIP
		shorter := min(cmp.Or(front.clientTimeout, back.serverTimeout), cmp.Or(back.serverTimeout, front.clientTimeout))
		c.IdleTimeout = cmp.Or(back.tunnelTimeout, shorter)
		c.Servers = slices.Clone(c.Servers)
		for i := range c.Servers {
			s := &c.Servers[i]
			s.disabled = s.disabled || back.disabled
			if !strings.Contains(s.Address, ":") { // a server without a port uses the port that the client connected to
				s.Address += ":" + strconv.Itoa(c.Port)
			}
		}
		configs = append(configs, &c)
	}
	return configs, nil
}

// backendOf returns the section whose servers get the connections of front.
func (h *haproxyParser) backendOf(front *proxySection) (*proxySection, error) {
	if front.defaultBackend == "" {
		return front, nil
	}
	i := slices.IndexFunc(h.proxies, func(s *proxySection) bool { return s.kind != "frontend" && s.name == front.defaultBackend })
	if i < 0 {
		return nil, fmt.Errorf("Proxy '%s': unable to find required default_backend: '%s'.", front.name, front.defaultBackend)
	}
	back := h.proxies[i]
	if front.httpMode && !back.httpMode {
		return nil, fmt.Errorf("http frontend '%s' (%s) tries to use incompatible tcp backend '%s' (%s) as its default backend "+
			"(see 'mode').", front.name, front.position, back.name, back.position)
	}
	return back, nil
}

// finishServers validates a section's server lines against its other settings, and fills in its Servers.
func (h *haproxyParser) finishServers(s *proxySection) error {
	for _, line := range s.serverLines {
		check := line.healthCheck
		check.usesTLS = check.usesTLS || s.checkConnectsWithTLS
		switch {
		case !line.healthCheckEnabled:
			check.interval = 0
		case !strings.Contains(line.Address, ":") && check.port == 0:
			return fmt.Errorf("backend '%s': server '%s' has neither service port nor check port.", s.name, line.Name)
		case check.usesTLS && line.verifiesCertificate && !line.hasCAFile:
			return fmt.Errorf("[%s] : 'server %s/%s' : verify is enabled by default but no CA file specified. If you're running on a "+
				"LAN where you're certain to trust the server's certificate, please set an explicit 'verify none' statement on the "+
				"'server' line", line.position, s.name, line.Name)
		case s.CheckPath != "" && s.checkMethod != "GET":
			h.reportUnmodeled("HAProxy's health checks use GET instead of "+s.checkMethod, "a real API server may refuse other methods")
		}
		server := line.ServerConfig
		server.check = &check
		s.Servers = append(s.Servers, server)
	}
	return nil
}
