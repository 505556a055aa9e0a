package hardware

// This file tells observers whether a connection would arrive, without sending a packet or drawing a random number.

// ObstacleKind says why a connection does not arrive.
type ObstacleKind uint8

// The kinds of obstacles.
const (
	ObstacleNoAddress  ObstacleKind = iota + 1 // no machine has the address
	ObstacleNoAnswer                           // the machine or the listening process is off or paused
	ObstacleLinkCut                            // packets between the two machines are lost
	ObstacleFirewall                           // the firewall of To blocks the connection; To may be the sender
	ObstacleNoListener                         // nothing listens on the port
	ObstacleNoServer                           // the listening process is not the wanted server, or a proxy has no target in use on this path
)

// Obstacle is what stops a connection on one of its possible paths.
type Obstacle struct {
	Kind     ObstacleKind
	From, To string // the machines at the ends of the hop; To is "" if there is none
	Proxy    string // the program on From that would forward the connection; "" for the client's own hop
}

// ProxyTarget is an address to which a proxy is configured to forward connections.
type ProxyTarget struct {
	Address string
	InUse   bool // the proxy currently sends new connections to this address
}

// SetProxyTargets tells observers that the listener forwards its connections. targets must have no side effects.
func (l *Listener) SetProxyTargets(targets func() []ProxyTarget) { l.proxyTargets = targets }

// ObstaclesTo returns nil if a new TCP connection from the machine to addr can arrive at a process for which isServer returns true,
// directly or through proxies. Otherwise it returns what stops each path. It is for observers and has no side effects.
//
// It ignores partial packet loss and stale ARP and DNS caches, which usually affect only some connections. It assumes that
// connections always get through a cloud load balancer or IPVS. It does not know the addresses of pods and Services.
func (m *Machine) ObstaclesTo(addr string, isServer func(*Process) bool) []Obstacle {
	return reachabilityCheck{isServer: isServer}.obstaclesToAddress(m, addr)
}

// maxProxyHops ends the search if proxies forward to each other in a loop.
const maxProxyHops = 3

// reachabilityCheck is the state of ObstaclesTo for one hop.
type reachabilityCheck struct {
	isServer func(*Process) bool
	proxy    string // see Obstacle.Proxy
	hops     int
}

func (c reachabilityCheck) obstacle(kind ObstacleKind, from, to *Machine) []Obstacle {
	o := Obstacle{Kind: kind, From: from.Name, Proxy: c.proxy}
	if to != nil {
		o.To = to.Name
	}
	return []Obstacle{o}
}

// obstaclesOnAllPaths returns the obstacles on every path, or nil if any path is clear.
func obstaclesOnAllPaths[T any](paths []T, obstaclesOf func(T) []Obstacle) (all []Obstacle) {
	for _, path := range paths {
		found := obstaclesOf(path)
		if found == nil {
			return nil
		}
		all = append(all, found...)
	}
	return all
}

func (c reachabilityCheck) obstaclesToAddress(from *Machine, addr string) []Obstacle {
	host, port, err := SplitAddress(addr)
	if err != nil {
		return c.obstacle(ObstacleNoAddress, from, nil)
	}
	host = from.LookupHostsFile(host)
	if name := from.datacenter.dnsNames[host]; name != nil && len(name.Addresses) > 0 {
		return obstaclesOnAllPaths(name.Addresses, func(ip string) []Obstacle { return c.obstaclesToHost(from, ip, port) })
	}
	return c.obstaclesToHost(from, host, port)
}

// obstaclesToHost resolves the destination in the same way as pendingDial.resolveDestination.
func (c reachabilityCheck) obstaclesToHost(from *Machine, host string, port int) []Obstacle {
	dc := from.datacenter
	if isLoopback(host) || host == "0.0.0.0" {
		return c.obstaclesToMachine(from, from, loopbackIP, port)
	}
	if to := dc.machineAt(host); to != nil {
		return c.obstaclesToMachine(from, to, to.addressFor(host), port)
	}
	if shared := dc.floatingIPsByAddress[host]; shared != nil && len(shared.holders) > 0 {
		return obstaclesOnAllPaths(shared.holders, func(to *Machine) []Obstacle { return c.obstaclesToMachine(from, to, shared.ip, port) })
	}
	if dc.cloudLoadBalancers[host] != nil {
		return nil
	}
	return c.obstacle(ObstacleNoAddress, from, nil)
}

func (c reachabilityCheck) obstaclesToMachine(from, to *Machine, ip string, port int) []Obstacle {
	net := &from.datacenter.net
	filtered := net.filterRoundTrip(from, to, Packet{Protocol: "tcp", Source: from.sourceAddress(to, ip), Destination: ip,
		SourcePort: firstEphemeralPort, DestinationPort: port, StartsConnection: true})
	switch {
	case !to.isResponsive():
		return c.obstacle(ObstacleNoAnswer, from, to)
	case to.hasLostAddress(ip):
		return c.obstacle(ObstacleNoAddress, from, nil)
	case net.dropsAllBetween(from, to) || filtered.blocked() && filtered.blockedBy.firewall == nil:
		return c.obstacle(ObstacleLinkCut, from, to)
	case filtered.blocked():
		return c.obstacle(ObstacleFirewall, from, filtered.blockedBy)
	}
	shared := from.datacenter.floatingIPsByAddress[ip]
	if shared != nil && shared.findListeningSocket(to, port, ListeningSocket{}).Owner != nil { // an IPVS virtual server intercepts the connection
		return nil
	}
	l := to.listenerAt(ip, port)
	switch {
	case l == nil:
		return c.obstacle(ObstacleNoListener, from, to)
	case l.process.Stopped():
		return c.obstacle(ObstacleNoAnswer, from, to)
	case l.proxyTargets != nil && c.hops < maxProxyHops:
		return reachabilityCheck{isServer: c.isServer, proxy: l.process.Name, hops: c.hops + 1}.obstaclesThroughProxy(l)
	case !c.isServer(l.process):
		return c.obstacle(ObstacleNoServer, from, to)
	}
	return nil
}

func (c reachabilityCheck) obstaclesThroughProxy(l *Listener) []Obstacle {
	from, targets := l.process.machine, l.proxyTargets()
	if len(targets) == 0 {
		return c.obstacle(ObstacleNoServer, from, nil)
	}
	return obstaclesOnAllPaths(targets, func(target ProxyTarget) []Obstacle {
		found := c.obstaclesToAddress(from, target.Address)
		if found == nil && !target.InUse {
			return c.obstacle(ObstacleNoServer, from, nil)
		}
		return found
	})
}
