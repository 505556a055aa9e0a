package containerd

import (
	"ksim/sim"
	"ksim/sim/hardware"
)

// Models a node's pod network (CNI plugins bridge and host-local, v1.5): the machine has a range of addresses, and a
// packet for an address without a sandbox gets no answer until the kernel stops asking for it. Leaves out: host
// ports, encapsulation.

// Serves reports whether the container is a server: what plays a command listens nowhere, unless its behaviour says
// when it answers.
func (c *Container) Serves() bool {
	return c.shell == nil || c.serving || c.Behaviour.Ready > 0 || c.Behaviour.Healthy > 0
}

// Accepts reports whether the container takes connections at time t: it has become ready, and has not ended.
func (c *Container) Accepts(t sim.Time) bool { return c.Serves() && c.Answers(t) }

// listening finds the container of a sandbox that takes connections at a port. With the machine's own network, it must
// be known to have that port: the others belong to the machine. Where none listens, the cause is the one that ended.
func (r *Runtime) listening(s *Sandbox, pod *podRecord, port int) *Container {
	now := r.kernel.Now()
	var found *Container
	for _, c := range pod.containers { // newest first
		switch {
		case c.SandboxID != s.ID || c.process != nil:
		case !c.Accepts(now):
			if found == nil {
				r.kernel.Because(c.Exit)
			}
		default:
			if listens, named := c.offer().listensOn(port&^hardware.UDP, port&hardware.UDP != 0); named {
				return c
			} else if listens && !s.HostNetwork {
				found = c
			}
		}
	}
	return found
}

// ServerAt returns the container that a probe of c reaches at a port: c itself, or another one of its pod. It is nil if
// none listens there.
func (c *Container) ServerAt(port int) *Container {
	if listens, _ := c.offer().listensOn(port, false); c.process != nil || listens && c.Serves() {
		return c
	}
	if s := c.pod.sandbox(c.SandboxID); s != nil {
		return c.runtime.listening(s, c.pod, port)
	}
	return nil
}

// address is that of the container's pod, "" if it uses the machine's network.
func (c *Container) address() string {
	if s := c.pod.sandbox(c.SandboxID); s != nil {
		return s.IP
	}
	return ""
}

// socket is what a SYN meets at an address of the pods of the machine, or beside the processes at its own.
func (r *Runtime) socket(address string, port int) (s hardware.Socket, known bool) {
	known = address == ""
	if r.bootID != r.machine.BootID() { // nothing of the earlier boot is there
		return s, known
	}
	for _, pod := range r.order {
		for _, sandbox := range pod.sandboxes {
			if !sandbox.Ready || sandbox.IP != address || sandbox.HostNetwork != (address == "") {
				continue
			}
			known = true
			if c := r.listening(sandbox, pod, port); c != nil {
				return c.socket(), true
			}
		}
	}
	return s, known
}

// socket has the container take connections.
func (c *Container) socket() hardware.Socket {
	if c.server == nil {
		c.server = hardware.NewServer(c.answer)
		c.sockets = c.runtime.machine.NewSockets(c.scope)
	}
	return hardware.Socket{Owner: c.sockets, Accept: c.server.Accept}
}

// answer answers a request, unless the container hangs: then it is left without an answer.
func (c *Container) answer(call *hardware.Call) {
	if c.AnswersLiveness(c.runtime.kernel.Now()) && !c.worksOn(call) {
		c.reply(call)
	}
}

// pageFor returns the answer to a request of any kind.
func (c *Container) pageFor(request any) *Page {
	if get, ok := request.(hardware.HTTPGet); ok {
		return c.Get(get.HTTPPath())
	}
	return &Page{Status: 200}
}

// closeSockets resets the connections of a container that has ended.
func (c *Container) closeSockets() {
	if c.sockets != nil {
		c.sockets.Close()
		c.sockets, c.server = nil, nil
	}
}
