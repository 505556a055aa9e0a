package fetch

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane/controllers/endpointslice"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
)

// Models name resolution in a container: /etc/hosts, then the servers of /etc/resolv.conf with its search domains and
// options (resolv/res_send.c and res_query.c of glibc 2.36, src/network/res_msend.c of musl 1.2), and the records of
// CoreDNS's kubernetes plugin (v1.12). A resolver retries a query on the same UDP socket, so it reaches the same pod
// until kube-proxy removes that endpoint. Leaves out: internet names, SRV records, SERVFAIL, and the delay of
// CoreDNS's watches and cache. Without the add-on, the default CoreDNS address always responds.

// Errors returned by ResolveHost, with the wording of getaddrinfo.
var (
	errNameNotFound = errors.New("Name or service not known")
	errNoDNSReply   = errors.New("Temporary failure in name resolution")
)

const (
	defaultClusterDNS    = "10.96.0.10" // the address at which pods expect the cluster DNS
	datacenterDNSAddress = "10.0.0.1"   // the name server in machines' resolv.conf; it resolves machine names and never fails
)

// isClusterDNS reports whether a name server address is assumed to belong to the cluster.
func isClusterDNS(server string) bool {
	ip, _ := netip.ParseAddr(server) // an invalid address is not private
	return ip.IsPrivate() && server != datacenterDNSAddress
}

// resolver is a DNS stub resolver configured from /etc/resolv.conf, with the defaults of resolv.conf(5).
type resolver struct {
	*programCall
	servers, search      []string
	ndots, attempts      int
	timeout              time.Duration // timeout of a single attempt
	tcp                  bool
	usesMuslLibc         bool
	lastResponderAddress string // the address of the pod that answered the last query, if any
	cnamesFollowed       int    // number of CNAMEs followed so far
}

func newResolver(c *programCall) *resolver {
	r := &resolver{programCall: c, ndots: 1, attempts: 2, timeout: 5 * time.Second}
	for line := range strings.Lines(r.readConfigFile("/etc/resolv.conf")) {
		switch words := strings.Fields(line); {
		case len(words) < 2:
		case words[0] == "nameserver":
			r.servers = append(r.servers, words[1])
		case words[0] == "search":
			r.search = words[1:]
		case words[0] == "options":
			r.setOptions(words[1:])
		}
	}
	if r.servers == nil {
		r.servers = []string{datacenterDNSAddress}
	}
	r.usesMuslLibc = strings.Contains(r.readConfigFile("/etc/os-release"), "ID=alpine")
	if r.usesMuslLibc { // musl splits the timeout among all attempts
		r.timeout, r.tcp = r.timeout/time.Duration(r.attempts), false
	}
	return r
}

func (r *resolver) readConfigFile(name string) string {
	text, _ := r.Env.Machine.Disk().ReadFile(r.Env.PathOnMachine(name)) // treat a missing file as empty
	return string(text)
}

func (r *resolver) setOptions(options []string) {
	for _, option := range options {
		name, value, _ := strings.Cut(option, ":")
		switch n, _ := strconv.Atoi(value); name { // a non-numeric value yields 0
		case "ndots":
			r.ndots = n
		case "timeout":
			r.timeout = time.Duration(min(max(n, 1), 30)) * time.Second
		case "attempts":
			r.attempts = min(max(n, 1), 5)
		case "use-vc":
			r.tcp = true
		}
	}
}

// ResolveHost returns the first address from ResolveAddresses, for a program that tries no other.
func ResolveHost(c *programCall, name string) (string, error) {
	addresses, err := ResolveAddresses(c, name)
	if err != nil {
		return "", err
	}
	return addresses[0], nil
}

// ResolveAddresses returns the addresses of a host name for a program in a container, or getaddrinfo's error if it has none. Outside
// containers it returns the name unchanged, because the simulated network accepts machine names.
func ResolveAddresses(c *programCall, name string) ([]string, error) {
	switch _, notAddress := netip.ParseAddr(name); {
	case c.Env.ContainerToHostPath == nil:
		return []string{name}, nil
	case name == "localhost" || strings.HasPrefix(name, "127.") || name == "0.0.0.0":
		// A pod has no loopback interface in ksim, so its pod IP stands in for localhost. A host network pod uses the machine's loopback.
		return []string{cmp.Or(c.Env.PodIP, "127.0.0.1")}, nil
	case notAddress == nil:
		return []string{name}, nil
	}
	r := newResolver(c)
	for line := range strings.Lines(r.readConfigFile("/etc/hosts")) {
		if words := strings.Fields(line); len(words) > 1 && words[0][0] != '#' && slices.Contains(words[1:], name) {
			return words[:1], nil
		}
	}
	found, err := r.resolveName(name)
	if errors.Is(err, hardware.ErrDialTimeout) && !r.usesMuslLibc && len(r.candidateNames(name)) > 1 {
		// after a timeout, glibc skips the remaining search domains and queries the name itself
		found, err = r.resolveName(name + ".")
		if found.addresses == nil {
			err = errNoDNSReply
		}
	}
	switch {
	case err != nil:
		return nil, errNoDNSReply
	case found.addresses == nil:
		return nil, errNameNotFound
	}
	return found.addresses, nil
}

// candidateNames returns the fully qualified names to query for name, in order.
func (r *resolver) candidateNames(name string) (list []string) {
	if absolute, ok := strings.CutSuffix(name, "."); ok {
		return []string{absolute}
	}
	for _, domain := range r.search {
		list = append(list, name+"."+domain)
	}
	if strings.Count(name, ".") >= r.ndots {
		return slices.Insert(list, 0, name)
	}
	return append(list, name)
}

// dnsAnswer is the result of a query for a fully qualified name. If it has neither addresses nor a targetName, the name does not exist.
type dnsAnswer struct {
	name       string
	targetName string // the target of a CNAME or PTR record
	addresses  []string
	ttl        time.Duration // 0 means the cluster DNS default, recordTTL
}

// resolveName queries the candidates for name until one exists. It returns the same errors as query.
func (r *resolver) resolveName(name string) (dnsAnswer, error) {
	for _, full := range r.candidateNames(name) {
		server, err := r.query()
		if err != nil {
			return dnsAnswer{}, err
		}
		if found := r.lookUp(server, strings.ToLower(full)); found.addresses != nil || found.targetName != "" {
			return found, nil
		}
	}
	return dnsAnswer{}, nil
}

// query sends one DNS query, with retries, and returns the server that responded. It fails with hardware.ErrRefused,
// hardware.ErrDialTimeout or hardware.ErrUnreachable.
func (r *resolver) query() (server string, err error) {
	r.RunAsProcess("resolver", func(p *hardware.Process, proc *sim.Proc) int {
		sockets := make([]hardware.UDPSocket, len(r.servers))
		for i := range r.attempts * len(r.servers) {
			server = r.servers[i%len(r.servers)]
			socket := &sockets[i%len(r.servers)]
			socket.Process, socket.Address = p, server+":53"
			if err = r.send(proc, socket, server); err == nil {
				break
			}
		}
		return 0
	})
	return server, err
}

// send makes a single query attempt.
func (r *resolver) send(proc *sim.Proc, socket *hardware.UDPSocket, server string) error {
	p := socket.Process
	r.lastResponderAddress = ""
	switch {
	case !r.usesSimulatedNetwork(server): // an unsimulated server always responds, unless a NetworkPolicy blocks the query
		if !r.tcp {
			p.TransportProtocol = "UDP"
		}
		if passes, _ := p.FlowAllowed(hardware.Flow{Destination: server, Port: 53}); !passes {
			proc.Sleep(r.timeout)
			return hardware.ErrDialTimeout
		}
		return nil
	case !r.tcp:
		err := socket.RoundTrip(proc, r.timeout)
		r.lastResponderAddress = socket.LastResponderIP
		return err
	}
	connected := sim.NewFuture[*hardware.Conn]()
	p.Dial(socket.Address, r.timeout, connected.Resolve)
	conn, err := connected.Await(proc, sim.NoTimeout)
	if err == nil {
		r.lastResponderAddress = conn.ServerIP()
		conn.Close()
	}
	return err
}

// usesSimulatedNetwork reports whether queries to server go through the simulated network.
func (r *resolver) usesSimulatedNetwork(server string) bool {
	if server != defaultClusterDNS {
		return isClusterDNS(server)
	}
	world := admin.ClusterOf(r.Env).World()
	return slices.ContainsFunc(slices.Concat(world.PublishedObjects(api.Services), world.Objects(api.Deployments)),
		func(o api.Object) bool {
			s, isService := o.(*corev1.Service)
			return isService && s.Spec.ClusterIP == server || o.GetNamespace() == "kube-system" && o.GetName() == "coredns"
		})
}

// lookUp returns a server's answer for a fully qualified name. Only the cluster's DNS servers resolve the cluster
// domain.
func (r *resolver) lookUp(server, full string) dnsAnswer {
	found := dnsAnswer{name: full}
	cluster := admin.ClusterOf(r.Env)
	domain, forwarded := "cluster.local", true
	shuffles := true
	if config := cluster.DNSConfig(r.lastResponderAddress); r.lastResponderAddress != "" && config != nil {
		domain, forwarded = config.Route(full)
		shuffles = config.ShufflesAddresses(full)
	}
	if m := cluster.Machine(full); forwarded && m != nil && m.Name == full {
		found.addresses = []string{m.IP()}
	}
	if site := r.Env.Machine.Datacenter().ResolveDNS(full); forwarded && len(site.Addresses) > 0 {
		found.addresses, found.ttl = site.Addresses, site.TTL
	}
	if !isClusterDNS(server) || domain == "" {
		return found
	}
	if pod, ok := strings.CutSuffix(full, ".pod."+domain); ok {
		found.addresses = r.podAddresses(pod)
	}
	if endpoint := r.endpointWithReverseName(full); endpoint != "" {
		found.targetName = endpoint + ".svc." + domain
	}
	for _, object := range cluster.World().PublishedObjects(api.Services) {
		s, ok := object.(*corev1.Service)
		if !ok {
			continue
		}
		name := s.Name + "." + s.Namespace + ".svc." + domain
		switch host, below := strings.CutSuffix(full, "."+name); {
		case full == reverseDNSName(s.Spec.ClusterIP):
			found.targetName = name
		case below:
			found.addresses = r.serviceAddresses(s, host)
		case full != name:
		case s.Spec.Type == corev1.ServiceTypeExternalName:
			found.targetName = strings.TrimSuffix(s.Spec.ExternalName, ".")
			r.cnamesFollowed++
			if r.cnamesFollowed < 8 { // limit the depth, because CNAMEs may form a loop
				found.addresses = r.lookUp(server, found.targetName).addresses
			}
		case s.Spec.ClusterIP == corev1.ClusterIPNone:
			found.addresses = r.serviceAddresses(s, "")
			if shuffles {
				r.shuffle(found.addresses)
			}
		default:
			found.addresses = []string{s.Spec.ClusterIP}
		}
	}
	return found
}

// shuffle puts addresses into a random order, as CoreDNS's loadbalance plugin does for each answer.
func (r *resolver) shuffle(addresses []string) {
	random := r.Proc.Kernel().Rand("cluster DNS/" + r.Env.Machine.Name)
	random.Shuffle(len(addresses), func(i, j int) { addresses[i], addresses[j] = addresses[j], addresses[i] })
}

// podAddresses answers a query for a pod DNS name such as 10-244-1-5.default. As with CoreDNS's "pods insecure", the namespace must exist,
// but the pod need not.
func (r *resolver) podAddresses(name string) []string {
	dashed, namespace, _ := strings.Cut(name, ".")
	ip, err := netip.ParseAddr(strings.ReplaceAll(dashed, "-", "."))
	namespaces := admin.ClusterOf(r.Env).World().PublishedObjects(api.Namespaces)
	if err != nil || !slices.ContainsFunc(namespaces, func(o api.Object) bool { return o.GetName() == namespace }) {
		return nil
	}
	return []string{ip.String()}
}

// endpointWithReverseName answers a reverse lookup with HOSTNAME.SERVICE.NAMESPACE if the address belongs to a ready endpoint that has
// a hostname (plugin/kubernetes/reverse.go). Otherwise it returns "".
func (r *resolver) endpointWithReverseName(full string) string {
	if !strings.HasSuffix(full, ".in-addr.arpa") {
		return ""
	}
	hasName := func(ip string) bool { return reverseDNSName(ip) == full }
	for _, object := range admin.ClusterOf(r.Env).World().PublishedObjects(api.Services) {
		s, ok := object.(*corev1.Service)
		if !ok {
			continue
		}
		for _, e := range r.readyEndpoints(s) {
			if e.Hostname != nil && slices.ContainsFunc(e.Addresses, hasName) {
				return *e.Hostname + "." + s.Name + "." + s.Namespace
			}
		}
	}
	return ""
}

// reverseDNSName returns the in-addr.arpa name for a reverse lookup of ip.
func reverseDNSName(ip string) string {
	parts := strings.Split(ip, ".")
	slices.Reverse(parts)
	return strings.Join(parts, ".") + ".in-addr.arpa"
}

// serviceAddresses returns the ready addresses of a Service. If host is not empty, only that host's addresses are returned.
func (r *resolver) serviceAddresses(s *corev1.Service, host string) (addresses []string) {
	for _, e := range r.readyEndpoints(s) {
		named := e.Hostname != nil && *e.Hostname == host ||
			e.Hostname == nil && slices.Contains(e.Addresses, strings.ReplaceAll(host, "-", "."))
		if host == "" || named {
			addresses = append(addresses, e.Addresses...)
		}
	}
	return addresses
}

// readyEndpoints returns the endpoints of a Service that have DNS records.
func (r *resolver) readyEndpoints(s *corev1.Service) (endpoints []discoveryv1.Endpoint) {
	for _, object := range r.candidateEndpointSlices(s) {
		slice, ok := object.(*discoveryv1.EndpointSlice)
		if !ok || slice.Namespace != s.Namespace || slice.Labels[discoveryv1.LabelServiceName] != s.Name {
			continue
		}
		for _, e := range slice.Endpoints {
			if e.Conditions.Ready == nil || *e.Conditions.Ready || s.Spec.PublishNotReadyAddresses {
				endpoints = append(endpoints, e)
			}
		}
	}
	return endpoints
}

// candidateEndpointSlices returns a superset of the Service's EndpointSlices. If the cluster was installed with a CoreDNS that watches
// Endpoints, the slices are converted from the Service's Endpoints object.
func (r *resolver) candidateEndpointSlices(s *corev1.Service) []api.Object {
	cluster := admin.ClusterOf(r.Env)
	if release, err := api.ParseRelease(cluster.Spec().KubernetesVersion); err != nil || release.Addons.DNSWatchesEndpointSlices {
		return cluster.World().PublishedObjects(api.EndpointSlices)
	}
	for _, object := range cluster.World().PublishedObjects(api.Endpoints) {
		if endpoints, ok := object.(*corev1.Endpoints); ok && api.KeyOf(endpoints) == api.KeyOf(s) {
			return endpointslice.FromEndpoints(endpoints)
		}
	}
	return nil
}
