package containerd

import (
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models a node's pod network (CNI plugins bridge, host-local and portmap, v1.5): each machine has an address range, and a
// packet to an address without a sandbox gets no response until the kernel gives up resolving it. Leaves out: host
// ports for UDP or on loopback addresses, and encapsulation.

// IsServer reports whether the container runs a server. A container that runs a simulated command does not listen,
// unless it has started a server, or its behavior says what it serves or when it becomes ready or unhealthy.
func (c *Container) IsServer() bool {
	describesServer := !c.Behavior.commandChangedByUser && (c.Behavior.ReadyAfter > 0 || c.Behavior.UnhealthyAfter > 0)
	return c.shellProcess == nil || c.serving || c.hasBackgroundServer || describesServer
}

// RunsScript reports whether ksim's shell interprets the container's program.
func (c *Container) RunsScript() bool { return c.shellProcess != nil }

// scriptListenDelay is how long a script runs before it listens on the ports in its annotation. A heuristic: the delay keeps a script that
// fails immediately from passing a probe.
const scriptListenDelay = 10 * time.Millisecond

// listenOnAnnotatedPorts makes a container that runs a script serve what its annotation describes.
func (c *Container) listenOnAnnotatedPorts() {
	if f := c.Behavior.ExtraImageFeatures; f != nil && !c.Behavior.commandChangedByUser && len(f.TCPPorts)+len(f.UDPPorts)+len(f.URLPaths) > 0 {
		c.scope.After(scriptListenDelay, "listen", func() {
			c.hasBackgroundServer = true
			c.runtime.notifySubscribers(c.PodUID)
		})
	}
}

// requiredPorts returns the TCP ports that the container's server must bind to start. They are known only for a few images, and
// only if the pod keeps the default command and configuration.
func (c *Container) requiredPorts() []int {
	if c.image.Profile == nil || !c.image.ExitsIfPortTaken || len(c.Argv) > 0 || c.Behavior.AssumedToWork ||
		c.Behavior.ExtraImageFeatures != nil || c.hasCustomConfig(c.image.Profile) {
		return nil
	}
	// The pod declares other ports, so this may be a different image with the same name.
	if len(c.Ports) > 0 && !slices.Contains(c.Ports, c.image.TCPPorts[0]) {
		return nil
	}
	return c.image.TCPPorts
}

// exitIfPortIsTaken makes a known server fail if another one in its network namespace already listens on its port.
func (c *Container) exitIfPortIsTaken() {
	needed := c.requiredPorts()
	if needed == nil {
		return
	}
	pods := []*podRecord{c.pod}
	if c.HostNetwork {
		pods = c.runtime.podsInCreationOrder
	}
	for _, pod := range pods {
		for _, other := range pod.containers {
			sharesNetwork := other.SandboxID == c.SandboxID || other.HostNetwork && c.HostNetwork
			if other == c || !sharesNetwork || other.State != ContainerRunning || other.bindFailed {
				continue
			}
			for _, port := range other.requiredPorts() {
				if slices.Contains(needed, port) {
					c.bindFailed = true
					c.Logf("bind() to 0.0.0.0:%d failed (98: Address already in use)", port)
					c.scope.After(scriptListenDelay, "ContainerDied", func() { c.runtime.recordExit(c, 1, "") })
					return
				}
			}
		}
	}
}

// AcceptsConnectionsAt reports whether the container accepts connections at time t, which requires it to be ready and still running.
func (c *Container) AcceptsConnectionsAt(t sim.Time) bool { return c.IsServer() && c.IsReadyAt(t) }

// findListener returns the container in a sandbox that accepts connections on a port, or nil. With the host network,
// the container must be known to use that port, because all other ports belong to the machine. If nothing listens, the
// exit of a container is recorded as the cause.
func (r *Runtime) findListener(s *Sandbox, pod *podRecord, port int) *Container {
	now := r.kernel.Now()
	var found *Container
	for _, c := range pod.containers { // the containers are ordered newest first
		switch {
		case c.SandboxID != s.ID || c.process != nil:
		case !c.AcceptsConnectionsAt(now):
			if found == nil {
				r.kernel.SetCause(c.ExitTraceEvent)
			}
		default:
			if listens, named := c.serverSpec().listensOn(port&^hardware.UDPPortFlag, port&hardware.UDPPortFlag != 0); named {
				return c
			} else if listens && !s.HostNetwork {
				found = c
			}
		}
	}
	return found
}

// ContainerServingPort returns the container that a probe of c reaches on a port: c itself or another container in its pod. It
// returns nil if nothing listens there.
func (c *Container) ContainerServingPort(port int) *Container {
	if listens, _ := c.serverSpec().listensOn(port, false); c.process != nil || listens && c.IsServer() {
		return c
	}
	if s := c.pod.sandbox(c.SandboxID); s != nil {
		return c.runtime.findListener(s, c.pod, port)
	}
	return nil
}

// podIP returns the IP address of the container's pod, or "" if the pod uses the host network.
func (c *Container) podIP() string {
	if s := c.pod.sandbox(c.SandboxID); s != nil {
		return s.IP
	}
	return ""
}

// socket returns the listening socket that a SYN reaches at a pod address. An empty address means the machine's own,
// where host-network pods listen.
func (r *Runtime) socket(address string, port int) (s hardware.ListeningSocket, known bool) {
	known = address == ""
	if r.bootCount != r.machine.BootCount() { // pods from before the reboot no longer exist
		return s, known
	}
	for _, pod := range r.podsInCreationOrder {
		for _, sandbox := range pod.sandboxes {
			if !sandbox.Ready || sandbox.IP != address || sandbox.HostNetwork != (address == "") {
				continue
			}
			known = true
			if c := r.findListener(sandbox, pod, port); c != nil {
				return c.socket(), true
			}
		}
	}
	return s, known
}

// mapHostPort returns the pod address and port to which a TCP port of the machine is forwarded, or "".
func (r *Runtime) mapHostPort(port int) string {
	if r.bootCount != r.machine.BootCount() { // pods from before the reboot no longer exist
		return ""
	}
	for _, pod := range r.podsInCreationOrder {
		for _, sandbox := range pod.sandboxes {
			for _, p := range sandbox.HostPorts {
				onThisAddress := p.HostIP == "" || p.HostIP == "0.0.0.0" || p.HostIP == r.machine.IP()
				if sandbox.Ready && int(p.HostPort) == port && p.Protocol == corev1.ProtocolTCP && onThisAddress {
					return sandbox.IP + ":" + strconv.Itoa(int(p.ContainerPort))
				}
			}
		}
	}
	return ""
}

// socket returns the container's listening socket, creating it on first use.
func (c *Container) socket() hardware.ListeningSocket {
	if c.server == nil {
		c.server = hardware.NewServer(c.handleRequest)
		c.sockets = c.runtime.machine.NewSocketSet(c.scope)
		c.sockets.Pod = c.podRef()
	}
	return hardware.ListeningSocket{Owner: c.sockets, Accept: c.server.Accept}
}

// handleRequest responds to a request. If the container hangs, the request gets no response.
func (c *Container) handleRequest(call *hardware.Call) {
	if c.IsLiveAt(c.runtime.kernel.Now()) && !c.delayRequestForCPU(call) {
		c.reply(call)
	}
}

// responseFor returns the response to a request of any protocol.
func (c *Container) responseFor(port int, request any) *HTTPPage {
	if c.failedDependency != "" {
		c.runtime.kernel.SetCause(c.failedDependencyCause)
		return &HTTPPage{Status: 503, ContentType: contentTypePlainText, Body: c.failedDependency + "\n"}
	}
	if c.lacksData() {
		return &HTTPPage{Status: 503, ContentType: contentTypePlainText, Body: c.missingDataMessage() + "\n"}
	}
	if get, ok := request.(hardware.HTTPGet); ok {
		return c.ServeGETOnPort(port, get.HTTPPath())
	}
	return &HTTPPage{Status: 200}
}

// closeSockets resets the connections of a container that has exited.
func (c *Container) closeSockets() {
	if c.sockets != nil {
		c.sockets.Close()
		c.sockets, c.server = nil, nil
	}
}
