package coredns

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/coredns/caddy/caddyfile"
	"k8s.io/apimachinery/pkg/util/version"

	"ksim/sim/hardware"
)

const dnsPort = 53

// Config holds the Corefile settings that ksim models.
type Config struct {
	zones          []*zone
	httpPorts      []int          // the ports of the plugins health, ready and prometheus
	httpEndpoints  []httpEndpoint // the ports and paths served by the health, ready and prometheus plugins
	reloads        bool
	unmodeledParts []string // the parts of the file that have no effect in ksim
}

// zone is one key of a server block.
type zone struct {
	name              string // the zone's name without the trailing dot; "" for the root zone
	port              int
	clusterDomains    []string // the zones of the kubernetes plugin
	upstreams         []string // the forward plugin's targets (addresses or resolv.conf files), used for names outside clusterDomains
	detectsLoops      bool
	shufflesAddresses bool // the zone has the loadbalance plugin
}

// isInZone reports whether a name, without its final dot, is a zone or lies below it.
func isInZone(name, zone string) bool {
	return zone == "" || name == zone || strings.HasSuffix(name, "."+zone)
}

// zoneFor returns the most specific zone that contains a name, or nil if there is none.
func (c *Config) zoneFor(name string) *zone {
	var best *zone
	for _, z := range c.zones {
		if z.port == dnsPort && isInZone(name, z.name) && (best == nil || len(z.name) > len(best.name)) {
			best = z
		}
	}
	return best
}

// ShufflesAddresses reports whether the addresses of a name, without its final dot, are returned in a random order.
func (c *Config) ShufflesAddresses(name string) bool {
	z := c.zoneFor(name)
	return z != nil && z.shufflesAddresses
}

// Route says how a name, without its final dot, is answered: from the cluster's objects if clusterDomain is not "", or
// else by the machines' name server if forwarded is true. Otherwise the name is not found.
func (c *Config) Route(name string) (clusterDomain string, forwarded bool) {
	best := c.zoneFor(name)
	if best == nil {
		return "", false
	}
	if !slices.ContainsFunc(best.clusterDomains, func(domain string) bool { return isInZone(name, domain) }) {
		return "", len(best.upstreams) > 0
	}
	for _, domain := range best.clusterDomains { // A reverse lookup uses the first cluster domain that is not under .arpa.
		if !strings.HasSuffix(domain, ".arpa") && domain != "" && (isInZone(name, domain) || strings.HasSuffix(name, ".arpa")) {
			return domain, false
		}
	}
	return "", false
}

// directives returns the plugins that a version of CoreDNS is built with (plugin.cfg). For simplicity, most plugins that were added
// later are accepted in all versions.
func directives(v *version.Version) []string {
	names := strings.Fields(`root metadata geoip cancel tls quic timeouts multisocket reload nsid bufsize bind debug trace health pprof
		prometheus errors log dnstap local dns64 acl any chaos loadbalance tsig cache rewrite header dnssec autopath minimal template
		transfer hosts route53 azure clouddns k8s_external kubernetes file auto secondary etcd loop forward grpc erratic whoami on sign
		view nomad`)
	if v.LessThan(version.MajorMinor(1, 7)) {
		names = append(names, "federation")
	}
	if v.LessThan(version.MajorMinor(1, 5)) {
		return append(names, "proxy")
	}
	return append(names, "ready")
}

// importLinePattern matches a line that includes other files.
var importLinePattern = regexp.MustCompile(`(?m)^[ \t]*import[ \t].*$`)

// corefileParser turns the server blocks of a Corefile into a Config.
type corefileParser struct {
	Config
	file    string
	version *version.Version
}

// parseCorefile parses a Corefile, returning CoreDNS's error if it is invalid. It returns nil, nil if the parser would have to read
// environment variables or imported files from the computer that runs ksim.
func parseCorefile(file, text string, v *version.Version) (*Config, error) {
	p := &corefileParser{file: file, version: v}
	text = importLinePattern.ReplaceAllStringFunc(text, func(line string) string {
		p.unmodeledParts = append(p.unmodeledParts, strings.TrimSpace(line))
		return ""
	})
	for d := caddyfile.NewDispenser(file, strings.NewReader(text)); d.Next(); {
		if d.Val() == "import" || strings.Contains(d.Val(), "{$") || strings.Contains(d.Val(), "{%") {
			return nil, nil
		}
	}
	blocks, err := caddyfile.Parse(file, strings.NewReader(text), directives(v))
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		for _, key := range block.Keys {
			if err := p.readZone(key, block.Tokens); err != nil {
				return nil, err
			}
		}
	}
	return &p.Config, nil
}

func normalizeZone(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

func (p *corefileParser) readZone(key string, tokens map[string][]caddyfile.Token) error {
	name, portText, _ := strings.Cut(strings.TrimPrefix(key, "dns://"), ":")
	if strings.HasPrefix(portText, "//") { // another transport, such as tls://
		p.unmodeledParts = append(p.unmodeledParts, key)
		return nil
	}
	port, err := strconv.ParseUint(cmp.Or(portText, "53"), 10, 16)
	if err != nil {
		return fmt.Errorf("error inspecting server blocks: zone is not a valid domain name: %s", key)
	}
	z := &zone{name: normalizeZone(name), port: int(port)}
	if slices.ContainsFunc(p.zones, func(other *zone) bool { return other.name == z.name && other.port == z.port }) {
		return fmt.Errorf("cannot serve dns://%s.:%d - it is already defined", z.name, z.port)
	}
	p.zones = append(p.zones, z)
	for _, plugin := range directives(p.version) {
		d := caddyfile.NewDispenserTokens(p.file, tokens[plugin])
		for d.Next() {
			if err := p.readDirective(z, plugin, &d); err != nil {
				return fmt.Errorf("plugin/%s: %w", plugin, err)
			}
		}
	}
	return nil
}

func (p *corefileParser) readDirective(z *zone, plugin string, d *caddyfile.Dispenser) error {
	args := d.RemainingArgs()
	var err error
	modeled := true
	switch plugin {
	case "kubernetes":
		for _, name := range args {
			z.clusterDomains = append(z.clusterDomains, normalizeZone(name))
		}
		if len(args) == 0 {
			z.clusterDomains = []string{z.name}
		}
	case "forward", "proxy":
		if len(args) < 2 {
			return d.ArgErr()
		}
		modeled, err = readUpstreams(z, args)
	case "health", "ready", "prometheus":
		err = p.readHTTPAddress(plugin, args, d)
	case "loop":
		z.detectsLoops = true
	case "reload":
		p.reloads, modeled = true, len(args) == 0
	case "cache":
		modeled = slices.Equal(args, []string{"30"})
	case "loadbalance":
		z.shufflesAddresses = true
		modeled = len(args) == 0 || slices.Equal(args, []string{"round_robin"})
	case "errors":
		modeled = len(args) == 0
	default:
		modeled = false
	}
	if err != nil {
		return err
	}
	if !modeled {
		p.unmodeledParts = append(p.unmodeledParts, strings.TrimSpace(plugin+" "+strings.Join(args, " ")))
	}
	return p.readProperties(plugin, modeled, d)
}

// readUpstreams parses the forward plugin's arguments into z. modeled is true if they forward all names to the machines' name server or to
// CoreDNS itself.
func readUpstreams(z *zone, args []string) (modeled bool, err error) {
	modeled = args[0] == "."
	for _, upstream := range args[1:] {
		_, address, hasScheme := strings.Cut(upstream, "://")
		if !hasScheme {
			address = strings.TrimSuffix(upstream, ":53")
		}
		_, notIP := netip.ParseAddr(address)
		_, notIPAndPort := netip.ParseAddrPort(address)
		if notIP != nil && notIPAndPort != nil && !strings.HasPrefix(address, "/") {
			return false, fmt.Errorf("not an IP address or file: %q", upstream)
		}
		modeled = modeled && (address == resolvConfPath || address == hardware.DefaultGatewayIP || isOwnAddress(address))
		if args[0] == "." {
			z.upstreams = append(z.upstreams, address)
		}
	}
	return modeled, nil
}

func (p *corefileParser) readHTTPAddress(plugin string, args []string, d *caddyfile.Dispenser) error {
	address := map[string]string{"health": ":8080", "ready": ":8181", "prometheus": "localhost:9153"}[plugin]
	if len(args) > 1 {
		return d.ArgErr()
	} else if len(args) == 1 {
		address = args[0]
	}
	host, port, err := hardware.SplitAddress(address)
	if err != nil {
		return err
	}
	if host != "localhost" && host != "127.0.0.1" { // probes cannot reach a loopback address
		p.httpPorts = append(p.httpPorts, port)
		path := map[string]string{"health": "/health", "ready": "/ready", "prometheus": metricsPath}[plugin]
		p.httpEndpoints = append(p.httpEndpoints, httpEndpoint{port, path})
	}
	return nil
}

// readProperties reads the block of a directive. It refuses unknown properties of the plugins that kubeadm configures, and records
// as ignored those that kubeadm does not write.
func (p *corefileParser) readProperties(plugin string, modeled bool, d *caddyfile.Dispenser) error {
	known := map[string]string{
		"kubernetes": `endpoint tls kubeconfig apiserver_qps apiserver_burst apiserver_max_inflight namespaces namespace_labels labels pods
			endpoint_pod_names ttl noendpoints fallthrough ignore multicluster startup_timeout`,
		"forward": `except force_tcp prefer_udp expire max_fails max_connect_attempts max_idle_conns tls tls_servername policy health_check
			max_concurrent next failfast_all_unhealthy_upstreams failover`,
		"cache":  "success denial prefetch serve_stale servfail disable keepttl",
		"health": "lameduck",
	}[plugin]
	if plugin == "kubernetes" && p.version.LessThan(version.MajorMinor(1, 7)) {
		known += " upstream resyncperiod transfer"
	}
	usual := []string{"lameduck 5s", "pods insecure", "upstream", "fallthrough in-addr.arpa ip6.arpa", "ttl 30", "max_concurrent 1000"}
	for d.NextBlock() {
		name := d.Val()
		if known != "" && !slices.Contains(strings.Fields(known), name) {
			return d.Errf("unknown property '%s'", name)
		}
		line := strings.TrimSpace(name + " " + strings.Join(d.RemainingArgs(), " "))
		// The cache plugin's "disable" needs no notice, because ksim has no DNS cache.
		if modeled && !slices.Contains(usual, line) && name != "disable" {
			p.unmodeledParts = append(p.unmodeledParts, plugin+" { "+line+" }")
		}
	}
	return nil
}
