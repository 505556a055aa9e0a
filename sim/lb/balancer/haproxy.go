package balancer

import (
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// HAProxyConfigPath is the configuration file named on the HAProxy service's command line.
const HAProxyConfigPath = "/etc/haproxy/haproxy.cfg"

// RunHAProxy runs haproxy -f FILE. It listens, health-checks its servers and proxies connections. It exits with status 1
// if the arguments or the configuration are invalid, or if it cannot bind an address.
func RunHAProxy(p *hardware.Process, argv []string) { runHAProxy(p, argv, true) }

// RunHAProxyWithNewCluster is RunHAProxy for the process that starts while the cluster is being built. That process represents one that
// has been running for a long time. Its first health checks run before the API servers are up, so a failed first check does not mark a
// server DOWN at once; the "fall" threshold applies.
func RunHAProxyWithNewCluster(p *hardware.Process, argv []string) { runHAProxy(p, argv, false) }

func runHAProxy(p *hardware.Process, argv []string, trustsFirstCheck bool) {
	if err := startHAProxy(p, argv, trustsFirstCheck); err != nil {
		p.Log(logLine(err.Error()))
		p.Exit(1, err.Error())
	}
}

// ErrNotConfigCheck is returned by CheckHAProxyConfig and CheckNginxConfig for a command line that does anything other than check the
// configuration.
var ErrNotConfigCheck = errors.New("the command line is not a check")

// CheckHAProxyConfig does the work of haproxy -c -f FILE, and returns HAProxy's error if the configuration is invalid. resolve turns the
// file names on the command line into absolute paths.
func CheckHAProxyConfig(m *hardware.Machine, argv []string, resolve func(string) string) error {
	paths, checkOnly, err := parseHAProxyArguments(m, argv, resolve)
	if err != nil {
		return err
	}
	if !checkOnly {
		return ErrNotConfigCheck
	}
	_, err = readHAProxyConfig(m, paths, func(string, string) {}) // unmodeled settings matter only once HAProxy runs
	return err
}

// readHAProxyConfig returns the frontends that the files describe.
func readHAProxyConfig(m *hardware.Machine, paths []string, reportUnmodeled func(what, realEffect string)) ([]*Config, error) {
	parser := newHAProxyParser(reportUnmodeled, func(host string) bool { return canResolveHost(m, host) })
	for _, file := range paths {
		text, err := m.Disk().ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("[ALERT] config : Cannot open configuration file/directory %s : No such file or directory", file)
		}
		if err := parser.parseFile(file, string(text)); err != nil {
			return nil, fmt.Errorf("[ALERT] config : %w", err)
		}
	}
	configs, err := parser.frontends()
	if err != nil {
		return nil, fmt.Errorf("[ALERT] config : %w", err)
	}
	if len(configs) == 0 {
		return nil, errors.New("[ALERT] [/usr/sbin/haproxy.main()] No enabled listener found (check for 'bind' directives) ! Exiting.")
	}
	return configs, nil
}

func startHAProxy(p *hardware.Process, argv []string, trustsFirstCheck bool) error {
	paths, checkOnly, err := parseHAProxyArguments(p.Machine(), argv, path.Clean)
	if err != nil {
		return err
	}
	configs, err := readHAProxyConfig(p.Machine(), paths, p.ReportUnmodeled)
	if err != nil {
		return err
	}
	if checkOnly {
		p.Log(logLine("Configuration file is valid"))
		p.Exit(0, "checked")
		return nil
	}
	return serveFrontends(p, paths, configs, trustsFirstCheck)
}

// ReloadHAProxy makes a running HAProxy read its configuration again, as systemctl reload does. Open connections stay with their
// servers. If the configuration is invalid, it returns HAProxy's error, and nothing changes.
func ReloadHAProxy(p *hardware.Process) error {
	b, ok := p.ObservableState().(*balancer)
	if !ok || b.reload == nil {
		return errors.New("the process is not a running HAProxy")
	}
	return b.reload()
}

// serveFrontends starts a balancer for each frontend. paths are the files that a reload reads.
func serveFrontends(p *hardware.Process, paths []string, configs []*Config, trustsFirstCheck bool) error {
	var running []*balancer
	reload := func() error {
		configs, err := readHAProxyConfig(p.Machine(), paths, p.ReportUnmodeled)
		if err != nil {
			p.Log(logLine(err.Error()))
			return err
		}
		p.WakePeriodicCheckers()
		for _, b := range running {
			b.replacedByReload = true
			for _, listener := range b.listeners {
				listener.Close()
			}
		}
		if err := serveFrontends(p, paths, configs, true); err != nil {
			p.Log(logLine(err.Error()))
			p.Exit(1, err.Error())
			return err
		}
		return nil
	}
	for _, config := range configs {
		for i, s := range config.Servers {
			config.Servers[i] = s.resolve(p.Machine())[0]
		}
		b := newBalancer(p, config, balancerBehavior{trustsFirstCheck: trustsFirstCheck, pausesBeforeRetry: true, logsTransitions: true})
		b.reload = reload
		running = append(running, b)
		if failed, err := b.listen(); err != nil {
			return fmt.Errorf("[ALERT] Binding [%s] for %s: cannot bind socket (%s) for [%s]", failed.position, config.frontend,
				bindErrorText(err), failed)
		}
		for i, s := range b.servers {
			if s.check.interval > 0 && !s.disabled {
				// Checks are spread over the interval (configuration manual, "spread-checks" and server start).
				p.Scope().After(s.check.interval*time.Duration(i)/time.Duration(len(b.servers)), "check", s.startCheck)
			}
		}
	}
	return nil
}

// parseHAProxyArguments returns the configuration files that the command line names, and whether they are only to be checked.
func parseHAProxyArguments(m *hardware.Machine, argv []string, resolve func(string) string) (paths []string, checkOnly bool, err error) {
	usage := errors.New("Usage : haproxy [-f <cfgfile|cfgdir>]* [ -vdVD ] [ -n <maxconn> ] [ -N <maxpconn> ]")
	for len(argv) > 0 {
		flag, value := argv[0], ""
		argv = argv[1:]
		if isOneOf(flag, "-f -p -S -L -x -n -N -m -C -cc") {
			if len(argv) == 0 {
				return nil, false, usage
			}
			value, argv = argv[0], argv[1:]
		}
		switch {
		case flag == "-f":
			paths = append(paths, configFilesAt(m.Disk(), resolve(value))...)
		case flag == "--":
			paths, argv = append(paths, argv...), nil
		case flag == "-c":
			checkOnly = true
		case flag == "-sf" || flag == "-st":
			for len(argv) > 0 && !strings.HasPrefix(argv[0], "-") {
				argv = argv[1:]
				m.ReportUnmodeled("haproxy "+flag+" has no effect", "a real HAProxy stops the given processes")
			}
		case isOneOf(flag, "-W -Ws -db -d -V -q -p -S -L -de -dp -dS -dG"):
		case (flag == "-n" || flag == "-N") && isAmpleConnectionLimit(value):
		case isOneOf(flag, "-x -n -N -m -C -cc -D -v -vv") || strings.HasPrefix(flag, "-d"):
			m.ReportUnmodeled("haproxy "+flag+" has no effect", "a real HAProxy obeys it")
		default:
			return nil, false, usage
		}
	}
	if len(paths) == 0 {
		return nil, false, usage
	}
	return paths, checkOnly, nil
}

// configFilesAt returns the *.cfg files in a directory, or name itself if it is not a directory.
func configFilesAt(disk *hardware.Disk, name string) (files []string) {
	if !disk.IsDir(name) {
		return []string{name}
	}
	for _, entry := range slices.Sorted(slices.Values(disk.DirEntries(name))) {
		if strings.HasSuffix(entry, ".cfg") {
			files = append(files, path.Join(name, path.Base(entry)))
		}
	}
	return files
}

// canResolveHost reports whether host is an address or a name that the machine can resolve.
func canResolveHost(m *hardware.Machine, host string) bool {
	host = m.LookupHostsFile(host)
	dc := m.Datacenter()
	_, err := netip.ParseAddr(host)
	return err == nil || host == "localhost" || dc.Machine(host) != nil || dc.IsFloatingIP(host) || len(dc.ResolveDNS(host).Addresses) > 0
}

// logTransition writes HAProxy's log lines for a server that has gone down with err, or come up if err is nil (src/server.c,
// src/check.c).
func (s *server) logTransition(err error) {
	b := s.balancer
	active, backup := 0, 0
	for _, other := range b.servers {
		switch {
		case other.up && other.backup:
			backup++
		case other.up:
			active++
		}
	}
	name := "Server " + b.config.backend + "/" + s.name
	if s.backup {
		name = "Backup " + name
	}
	result := fmt.Sprintf("reason: %s, check duration: %dms. %d active and %d backup servers", s.checkStatusText(err),
		s.lastCheckEndedAt.Sub(s.lastCheckStartedAt).Milliseconds(), active, backup)
	if err == nil {
		b.process.Log(logLine(fmt.Sprintf("[WARNING] %s is UP, %s online. 0 sessions requeued, 0 total in queue.", name, result)))
		return
	}
	b.process.Log(logLine(fmt.Sprintf("[WARNING] %s is DOWN, %s left. %d sessions active, 0 requeued, 0 remaining in queue.", name,
		result, s.sessions)))
	if active+backup == 0 {
		b.process.Log(logLine(fmt.Sprintf("[ALERT] backend '%s' has no server available!", b.config.backend)))
	}
}

// checkStatusText describes the result of a health check in HAProxy's words.
func (s *server) checkStatusText(err error) string {
	var status wrongStatusError
	switch {
	case err == nil && s.balancer.config.CheckPath == "" && (s.check.usesTLS || s.balancer.config.checksTLSHello):
		return "Layer6 check passed"
	case err == nil && s.balancer.config.CheckPath == "":
		return "Layer4 check passed"
	case err == nil:
		return fmt.Sprintf("Layer7 check passed, code: %d", s.lastCheckStatus)
	case errors.As(err, &status):
		phrase := map[wrongStatusError]string{200: "OK", 400: "Bad Request", 401: "Unauthorized", 403: "Forbidden", 404: "Not Found",
			429: "Too Many Requests", 500: "Internal Server Error", 503: "Service Unavailable"}[status]
		return fmt.Sprintf("Layer7 wrong status, code: %d, info: %q", int(status), phrase)
	case errors.Is(err, hardware.ErrRefused):
		return `Layer4 connection problem, info: "Connection refused"`
	case errors.Is(err, hardware.ErrUnreachable):
		return `Layer4 connection problem, info: "No route to host"`
	case errors.Is(err, hardware.ErrDialTimeout) || errors.Is(err, hardware.ErrConnectTimedOut):
		return "Layer4 timeout"
	case errors.Is(err, errHandshakeTimeout):
		return "Layer6 timeout"
	case errors.Is(err, sim.ErrTimeout):
		return "Layer7 timeout"
	}
	return "Socket error"
}

// logLine is a log line that is already formatted.
type logLine string

func (l logLine) String() string { return string(l) }
