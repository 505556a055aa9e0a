// Package coredns models how CoreDNS (v1.12) reads its Corefile: the errors that keep it from starting, the zones and ports
// that it serves, and the plugins kubernetes, forward, loop and reload.
//
// It leaves out, with a notice, all other plugins and settings that kubeadm does not write. The records themselves are
// looked up by the resolver in sim/shell/fetch, which asks Config.Route. Start reading at Start.
package coredns

import (
	"crypto/sha512"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/version"

	"ksim/sim/node/containerd"
	"ksim/sim/node/containerd/images"
)

const (
	resolvConfPath = "/etc/resolv.conf"
	// errorExitDelay is how long CoreDNS runs before it ends with an error. An estimate; not measured.
	errorExitDelay = 100 * time.Millisecond
	// The reload plugin reads the file every 15 to 45 seconds (plugin/reload/setup.go).
	minReloadInterval = 15 * time.Second
	maxReloadInterval = 45 * time.Second
)

// Server stands in for CoreDNS in one container.
type Server struct {
	Container *containerd.Container
	// IsUnauthorized reports whether the API servers reject the pod's token. WaitForAPIServer and CheckToken need it.
	IsUnauthorized func() bool

	file, text        string // the Corefile, and its content when it was last read
	version           *version.Version
	config            *Config // nil unless a Corefile is in use
	reloadPending     bool
	servicesNotSynced bool // the kubernetes plugin has never listed the Services
	retryPending      bool
}

// Start starts CoreDNS in a container. It returns nil if the container does not run CoreDNS with a Corefile.
func Start(c *containerd.Container) *Server {
	i := slices.IndexFunc(c.Argv, func(arg string) bool { return arg == "-conf" || arg == "--conf" })
	if i < 0 || i+1 == len(c.Argv) {
		return nil
	}
	image := images.Find(c.Image, nil)
	if image.Profile == nil || !strings.HasSuffix(image.Name, "coredns") {
		return nil
	}
	s := &Server{Container: c, file: c.Argv[i+1], version: version.MustParseGeneric("1.12.1")}
	if tagged, err := version.ParseGeneric(image.Tag); err == nil {
		s.version = tagged
	}
	text, err := c.ReadVolumeFile(s.file)
	if err != nil {
		s.fail(fmt.Sprintf("loading Caddyfile via flag: open %s: %v", s.file, err))
		return s
	}
	s.text = string(text)
	config, err := parseCorefile(s.file, s.text, s.version)
	if err != nil {
		s.fail(err.Error())
		return s
	}
	s.applyConfig(config)
	c.Logf("CoreDNS-%s", s.version)
	c.WatchVolumeFile(s.file, s.scheduleReload)
	return s
}

// Config returns the configuration in use, or nil if ksim could not read it.
func (s *Server) Config() *Config { return s.config }

func (s *Server) fail(message string) {
	s.Container.SetListeningPorts(nil, nil)
	s.Container.AfterUnlessExited(errorExitDelay, func() {
		s.Container.Logf("%s", message)
		s.Container.KeepVolumesUpdated() // Keep the ConfigMap volume up to date, so that a restarted container sees a corrected Corefile.
		s.Container.Exit(1)
	})
}

// applyConfig starts serving a configuration.
func (s *Server) applyConfig(config *Config) {
	c := s.Container
	if config == nil {
		c.Machine().ReportUnmodeled("a Corefile with environment variables or imports has no effect", "a real CoreDNS reads it")
		return
	}
	s.config = config
	c.SetHTTPHandler(s.serveHTTP)
	for _, part := range config.unmodeledParts {
		c.Machine().ReportUnmodeled(fmt.Sprintf("%q in the Corefile has no effect", part),
			"a real CoreDNS may answer or log differently, or refuse to start")
	}
	for _, z := range config.zones {
		c.Logf("%s.:%d", z.name, z.port)
	}
	s.listen()
	if config.reloads {
		c.Logf("[INFO] plugin/reload: Running configuration SHA512 = %x", sha512.Sum512([]byte(s.text)))
	}
	for _, z := range config.zones {
		s.checkForLoop(z)
	}
}

// listen opens the ports of the configuration. Until the kubernetes plugin has synced, queries and readiness probes fail.
func (s *Server) listen() {
	if s.servicesNotSynced {
		s.Container.SetListeningPorts(slices.DeleteFunc(slices.Clone(s.config.httpPorts), func(port int) bool { return port == readyPort }), nil)
		return
	}
	var ports []int
	for _, z := range s.config.zones {
		ports = append(ports, z.port)
	}
	s.Container.SetListeningPorts(slices.Concat(ports, s.config.httpPorts), ports)
}

// isOwnAddress reports whether queries to an address reach CoreDNS itself: a loopback address, or that of its Service.
func isOwnAddress(address string) bool {
	return strings.HasPrefix(address, "127.") && !strings.Contains(address, ":") || address == "10.96.0.10"
}

// checkForLoop makes CoreDNS exit if a zone forwards its queries to CoreDNS itself (plugin/loop).
func (s *Server) checkForLoop(z *zone) {
	upstreams := slices.Clone(z.upstreams)
	if slices.Contains(upstreams, resolvConfPath) && s.Container.ResolvConf != nil {
		found := len(upstreams)
		for line := range strings.Lines(s.Container.ResolvConf()) {
			if words := strings.Fields(line); len(words) > 1 && words[0] == "nameserver" {
				upstreams = append(upstreams, words[1])
			}
		}
		if len(upstreams) == found {
			s.fail("plugin/forward: no nameservers found")
			return
		}
	}
	switch {
	case z.port != dnsPort || !slices.ContainsFunc(upstreams, isOwnAddress):
	case z.detectsLoops:
		random := s.Container.Machine().Datacenter().Kernel().Rand("coredns")
		s.fail(fmt.Sprintf(`[FATAL] plugin/loop: Loop (127.0.0.1:%d -> :53) detected for zone "%s.", `+
			`see https://coredns.io/plugins/loop#troubleshooting. Query: "HINFO %d.%d.%s"`,
			32768+random.Int64N(28000), z.name, random.Uint64()>>1, random.Uint64()>>1, strings.TrimPrefix(z.name+".", ".")))
	default:
		z.upstreams = nil
		s.Container.Machine().ReportUnmodeled("CoreDNS forwards to itself without the loop plugin, but keeps running",
			"a real CoreDNS uses more and more memory until it is killed")
	}
}

// scheduleReload schedules the reload plugin's next check of the Corefile, but only if the file has changed.
func (s *Server) scheduleReload() {
	text, err := s.Container.ReadVolumeFile(s.file)
	if err != nil || string(text) == s.text || s.reloadPending || s.config == nil || !s.config.reloads {
		return
	}
	s.reloadPending = true
	random := s.Container.Machine().Datacenter().Kernel().Rand("coredns")
	s.Container.AfterUnlessExited(random.Between(0, random.Between(minReloadInterval, maxReloadInterval)), s.reload)
}

// reload switches to the changed Corefile, or keeps the old configuration if the new one is invalid.
func (s *Server) reload() {
	c := s.Container
	s.reloadPending = false
	text, err := c.ReadVolumeFile(s.file)
	if err != nil || string(text) == s.text {
		return
	}
	s.text = string(text)
	c.Logf("[INFO] Reloading")
	config, err := parseCorefile(s.file, s.text, s.version)
	if err != nil {
		c.Logf("[ERROR] Restart failed: %v", err)
		c.Logf("[ERROR] plugin/reload: Corefile changed but reload failed: starting with listener file descriptors: %v", err)
		return
	}
	s.applyConfig(config)
	c.Logf("[INFO] Reloading complete")
}
