package hostctl

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/shell/fetch"
)

// runNetcat probes ports like OpenBSD's netcat (1.226) and BusyBox's. Sending and receiving data is not modeled, and only a
// container's main command can listen.
func runNetcat(c *programCall) int {
	f := pflag.NewFlagSet("nc", pflag.ContinueOnError)
	only, verbose := f.BoolP("zero", "z", false, ""), f.BoolP("verbose", "v", false, "")
	f.BoolP("numeric", "n", false, "")
	f.BoolP("tcp", "t", false, "")
	udp := f.BoolP("udp", "u", false, "")
	seconds := f.IntP("wait", "w", 0, "")
	if err := f.Parse(c.Args[1:]); err != nil {
		return c.Refusef(1, "nc: %v (or not modelled by ksim)", err)
	}
	if f.NArg() < 2 {
		return c.Failf(1, "usage: nc -z [-u] [-v] [-w SECONDS] HOST PORT...")
	}
	addresses, err := fetch.ResolveAddresses(c, f.Arg(0))
	if err != nil {
		fetch.ReportIfOutsideSimulation(c, f.Arg(0))
	}
	switch {
	case err != nil && c.Env.UsesBusyBox:
		return c.Failf(1, "nc: bad address '%s'", f.Arg(0))
	case err != nil:
		return c.Failf(1, "nc: getaddrinfo for host %q port %s: %v", f.Arg(0), f.Arg(1), err)
	}
	status := 0
	try := probeTCP
	protocol := "tcp"
	if *udp {
		try, protocol = probeUDP, "udp"
	}
	for _, port := range f.Args()[1:] {
		switch number, err := strconv.Atoi(port); {
		case err != nil:
			return c.Failf(1, "nc: port number invalid: %s", port)
		case number > 65535:
			return c.Failf(1, "nc: port number too large: %s", port)
		}
		for _, address := range addresses {
			err = try(c, address+":"+port, time.Duration(*seconds)*time.Second)
			if _, notAddress := netip.ParseAddr(address); errors.Is(err, hardware.ErrNoSuchHost) || err != nil && notAddress == nil {
				fetch.ReportIfOutsideSimulation(c, address)
			}
			if !*udp {
				fetch.ReportUnmodeledPort(c.Env.Machine, port, err)
			}
			if *verbose {
				printNetcatResult(c, f.Arg(0), address, port, protocol, err)
			}
			if err == nil || c.Env.UsesBusyBox { // BusyBox tries only the first address
				break
			}
		}
		if err != nil {
			status = 1
		} else if !*only {
			c.Failf(0, "(ksim's nc only connects, as nc -z does; use curl or wget for HTTP)")
		}
	}
	return status
}

// printNetcatResult prints what nc -v says about one attempt to connect. err is its result.
func printNetcatResult(c *programCall, host, address, port, protocol string, err error) {
	switch {
	case err != nil && c.Env.UsesBusyBox:
		c.Failf(0, "nc: %s (%s:%s): %s", host, address, port, connectErrorText(err))
	case err != nil:
		c.Failf(0, "nc: connect to %s port %s (%s) failed: %s", host, port, protocol, connectErrorText(err))
	case c.Env.UsesBusyBox:
		c.Failf(0, "%s (%s:%s) open", host, address, port)
	default:
		c.Failf(0, "Connection to %s %s port [%s/*] succeeded!", host, port, protocol)
	}
}

// probeUDP sends a datagram. Only a refusal is an error, because nc cannot distinguish a silent server from a lost
// datagram.
func probeUDP(c *programCall, address string, within time.Duration) (err error) {
	c.RunAsProcess("nc", func(p *hardware.Process, proc *sim.Proc) int {
		err = (&hardware.UDPSocket{Process: p, Address: address}).RoundTrip(proc, max(within, time.Second))
		return 0
	})
	if errors.Is(err, hardware.ErrRefused) {
		return err
	}
	return nil
}

// synTimeout is how long Linux tries to connect (tcp_syn_retries 6, tcp_syn_linear_timeouts 4).
const synTimeout = 131 * time.Second

// probeTCP opens a connection and closes it immediately. It returns the dial error, if any.
func probeTCP(c *programCall, address string, within time.Duration) error {
	if within == 0 {
		within = synTimeout
	}
	done := sim.NewFuture[bool]()
	var failed error
	c.RunAsProcess("nc", func(p *hardware.Process, proc *sim.Proc) int {
		p.Dial(address, within, func(conn *hardware.Conn, err error) {
			failed = err
			if err == nil {
				conn.Close()
			}
			done.Resolve(true, nil)
		})
		_, _ = done.Await(proc, sim.NoTimeout) // cannot fail: there is no deadline
		return 0
	})
	return failed
}

// Connect resolves HOST:PORT as a program in the call's environment does, and opens and closes a TCP connection to the first of its
// addresses that accepts one. The addresses share the timeout.
func Connect(c *programCall, address string, timeout time.Duration) error {
	return tryEachAddress(c, address, timeout, func(resolved string, share time.Duration) error { return probeTCP(c, resolved, share) })
}

// SendRequest is like Connect, but also sends a request and returns the response.
func SendRequest(c *programCall, address string, request any, timeout time.Duration) (response any, err error) {
	err = tryEachAddress(c, address, timeout, func(resolved string, share time.Duration) (err error) {
		c.RunAsProcess("nc", func(p *hardware.Process, proc *sim.Proc) int {
			transport := hardware.NewTransport(p, hardware.TransportConfig{DialTimeout: share})
			response, err = transport.Do(proc, resolved, request, share+timeout) // one timeout to connect, and one for the response
			transport.Close()
			return 0
		})
		return err
	})
	return response, err
}

// minTimeoutPerAddress is the delay between connection attempts that RFC 8305 recommends.
const minTimeoutPerAddress = 250 * time.Millisecond

// tryEachAddress resolves HOST:PORT, and calls try with each IP:PORT and its share of the timeout until one succeeds. If none does, it
// returns the last error.
func tryEachAddress(c *programCall, address string, timeout time.Duration, try func(resolved string, share time.Duration) error) error {
	host, port, err := hardware.SplitAddress(address)
	if err != nil {
		return err
	}
	ips, err := fetch.ResolveAddresses(c, host)
	if err != nil {
		return fmt.Errorf("lookup %s: %w", host, err)
	}
	// Sort the addresses, so that repeated checks reach the same pod, as a client with a lasting connection would.
	slices.Sort(ips)
	share := max(timeout/time.Duration(len(ips)), minTimeoutPerAddress)
	for _, ip := range ips {
		if err = try(ip+":"+strconv.Itoa(port), share); err == nil {
			break
		}
	}
	return err
}

func connectErrorText(err error) string {
	switch {
	case errors.Is(err, hardware.ErrRefused):
		return "Connection refused"
	case errors.Is(err, hardware.ErrUnreachable):
		return "No route to host"
	case errors.Is(err, hardware.ErrNetworkUnreachable):
		return "Network is unreachable"
	case errors.Is(err, hardware.ErrNoSuchHost):
		return "Name or service not known"
	}
	return "Connection timed out"
}
