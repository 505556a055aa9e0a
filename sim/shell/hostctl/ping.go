package hostctl

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/shell/fetch"
)

// Models ping (iputils 20240117). Leaves out: the summary after Ctrl-C, the deviation of round-trip times, and the
// overlap of requests when a reply takes longer than the interval.

// pingRun is the state of one ping invocation.
type pingRun struct {
	*programCall
	quiet        bool
	sent, errors int
	roundTrips   []time.Duration
}

func ping(c *programCall) int {
	f := pflag.NewFlagSet("ping", pflag.ContinueOnError)
	count := f.IntP("count", "c", 0, "")
	quiet := f.BoolP("quiet", "q", false, "")
	every, linger := f.StringP("interval", "i", "1", ""), f.StringP("timeout", "W", "10", "")
	deadline := f.StringP("deadline", "w", "0", "")
	f.BoolP("numeric", "n", false, "")
	f.BoolP("ipv4", "4", false, "")
	if !parseFlags(c, f) {
		return 2
	}
	if f.NArg() != 1 {
		return c.Failf(2, "ping: usage error: Destination address required")
	}
	var seconds [3]time.Duration
	for i, text := range []string{*every, *linger, *deadline} {
		var err error
		if seconds[i], err = time.ParseDuration(text + "s"); err != nil || seconds[i] < 0 {
			return c.Failf(2, "ping: invalid argument: '%s'", text)
		}
	}
	interval := max(seconds[0], time.Millisecond)
	limit := seconds[2]
	address, err := fetch.ResolveHost(c, f.Arg(0))
	if err != nil {
		fetch.ReportIfOutsideSimulation(c, f.Arg(0))
	}
	if f.Arg(0) == "" { // the simulated network would treat an empty name as the local machine
		err = errors.New("Name or service not known")
	}
	switch {
	case err != nil && c.Env.UsesBusyBox:
		return c.Failf(1, "ping: bad address '%s'", f.Arg(0))
	case err != nil:
		return c.Failf(2, "ping: %s: %v", f.Arg(0), err)
	}
	p := &pingRun{programCall: c, quiet: *quiet}
	began := c.Proc.Now()
	var lasted time.Duration
	for (*count == 0 || p.sent < *count) && !c.ReaderClosed() {
		due := began.Add(time.Duration(p.sent) * interval)
		if limit > 0 && max(due, c.Proc.Now()).Sub(began) >= limit {
			break
		}
		c.Proc.Sleep(max(due.Sub(c.Proc.Now()), 0))
		lasted = c.Proc.Now().Sub(began)
		if !p.sendEcho(f.Arg(0), address) {
			return c.Failf(2, "ping: %s: Name or service not known", f.Arg(0))
		}
	}
	if limit == 0 && len(p.roundTrips)+p.errors == 0 { // with no replies, ping waits out the -W timeout
		if seconds[1] == 0 && !c.Env.UsesBusyBox {
			_, _ = sim.NewFuture[bool]().Await(c.Proc, sim.NoTimeout) // -W 0 blocks until the process is terminated
		}
		c.Proc.Sleep(seconds[1])
	}
	return p.summarize(f.Arg(0), lasted)
}

// sendEcho sends one echo request and waits for the reply, if any. It returns false if the host is unknown.
func (p *pingRun) sendEcho(host, address string) bool {
	ip, takes, err := p.Env.Machine.Ping(address)
	if err != nil {
		fetch.ReportIfOutsideSimulation(p.programCall, cmp.Or(ip, host))
	}
	if errors.Is(err, hardware.ErrNoSuchHost) {
		return false
	}
	p.sent++
	if p.sent == 1 {
		p.Printf("PING %s (%s) 56(84) bytes of data.\n", host, ip)
	}
	p.Proc.Sleep(takes)
	line := ""
	switch {
	case err == nil:
		p.roundTrips = append(p.roundTrips, takes)
		line = fmt.Sprintf("64 bytes from %s: icmp_seq=%d ttl=64 time=%s ms\n", ip, p.sent, formatMilliseconds(takes))
	case errors.Is(err, hardware.ErrUnreachable):
		p.errors++
		line = fmt.Sprintf("From %s icmp_seq=%d Destination Host Unreachable\n", p.Env.Machine.IP(), p.sent)
	}
	if !p.quiet {
		p.Printf("%s", line)
	}
	return true
}

func formatMilliseconds(d time.Duration) string {
	return fmt.Sprintf("%d.%03d", d.Milliseconds(), d.Microseconds()%1000)
}

func (p *pingRun) summarize(host string, lasted time.Duration) int {
	failed := ""
	if p.errors > 0 {
		failed = fmt.Sprintf(" +%d errors,", p.errors)
	}
	p.Printf("\n--- %s ping statistics ---\n%d packets transmitted, %d received,%s %d%% packet loss, time %dms\n", host,
		p.sent, len(p.roundTrips), failed, 100*(p.sent-len(p.roundTrips))/max(p.sent, 1), lasted.Milliseconds())
	if len(p.roundTrips) == 0 {
		return 1
	}
	var sum time.Duration
	for _, d := range p.roundTrips {
		sum += d
	}
	p.Printf("rtt min/avg/max = %s/%s/%s ms\n", formatMilliseconds(slices.Min(p.roundTrips)),
		formatMilliseconds(sum/time.Duration(len(p.roundTrips))), formatMilliseconds(slices.Max(p.roundTrips)))
	return 0
}
