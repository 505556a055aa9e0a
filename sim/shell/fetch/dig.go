package fetch

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"ksim/sim/hardware"
)

// Models dig and nslookup of BIND 9.18, which use a new socket for each attempt, and nslookup of BusyBox, which retries
// a query once on the same socket. Leaves out: record types other than A and PTR, and the behavior of BusyBox since
// 1.29, which also prints the search domains that fail and skips them for names with a dot.

// recordTTL is the TTL of cluster DNS records in kubeadm's Corefile.
const recordTTL = 30 * time.Second

// findWithRetries is like resolveName, but uses a new socket for each attempt and prints each failure.
func (r *resolver) findWithRetries(name string, attempts int) (found dnsAnswer, ok bool) {
	r.attempts = 1
	for range attempts {
		found, err := r.resolveName(name)
		if err == nil {
			return found, true
		}
		why := "timed out"
		if errors.Is(err, hardware.ErrRefused) {
			why = "connection refused"
		} else if errors.Is(err, hardware.ErrUnreachable) {
			why = "host unreachable"
		}
		if r.tcp {
			r.Printf(";; Connection to %s#53(%[1]s) for %s failed: %s.\n", r.servers[0], name, why)
		} else {
			r.Printf(";; communications error to %s#53: %s\n", r.servers[0], why)
		}
	}
	r.Printf(";; no servers could be reached\n\n")
	return found, false
}

// useServer makes the resolver query the server with the given name or address. It returns false if the name cannot be
// resolved.
func (r *resolver) useServer(name string) bool {
	address, err := ResolveHost(r.programCall, name)
	r.servers = []string{address}
	return err == nil
}

func nslookup(c *programCall) int {
	r := newResolver(c)
	var words []string
	for _, word := range c.Args[1:] {
		switch lower := strings.ToLower(word); {
		case lower == "-vc":
			r.tcp = true
		case lower == "-type=a" || lower == "-query=a" || lower == "-q=a":
		case strings.HasPrefix(word, "-"):
			return c.Refusef(1, "nslookup: %s is not modelled by ksim", word)
		default:
			words = append(words, word)
		}
	}
	switch {
	case len(words) == 0 || len(words) > 2:
		return c.Failf(1, "usage: nslookup NAME [SERVER]")
	case len(words) == 2 && !r.useServer(words[1]):
		return c.Failf(1, "nslookup: bad address '%s'", words[1])
	}
	name, separator := words[0], "#"
	if _, err := netip.ParseAddr(name); err == nil {
		name = reverseDNSName(name) + "."
	}
	var found dnsAnswer
	var err error
	r.timeout = 5 * time.Second
	if c.Env.UsesBusyBox {
		separator = ":"
		r.attempts = 2
		r.timeout = r.timeout / 2
		if found, err = r.resolveName(name); errors.Is(err, hardware.ErrRefused) {
			c.Failf(0, "nslookup: write to '%s': Connection refused", r.servers[0])
			c.Proc.Sleep(2 * r.timeout)
		}
		if err != nil {
			c.Printf(";; connection timed out; no servers could be reached\n\n")
			return 1
		}
	} else if answer, ok := r.findWithRetries(name, 3); ok {
		found = answer
	} else {
		return 1
	}
	c.Printf("Server:\t\t%s\nAddress:\t%[1]s%s53\n\n", r.servers[0], separator)
	return printRecord(c, strings.TrimSuffix(name, "."), found)
}

// printRecord writes an answer as nslookup does, and returns its exit status.
func printRecord(c *programCall, asked string, found dnsAnswer) int {
	switch {
	case found.name == "":
		ReportIfOutsideSimulation(c, asked)
		c.Printf("** server can't find %s: NXDOMAIN\n\n", asked)
		return 1
	case strings.HasSuffix(found.name, ".in-addr.arpa"):
		c.Printf("%s\tname = %s.\n", found.name, found.targetName)
	case found.targetName != "":
		c.Printf("%s\tcanonical name = %s.\n", found.name, found.targetName)
	}
	for _, address := range found.addresses {
		c.Printf("Name:\t%s\nAddress: %s\n", cmp.Or(found.targetName, found.name), address)
	}
	c.Printf("\n")
	return 0
}

// digRun holds the options of one dig invocation.
type digRun struct {
	*resolver
	name                        string
	tries                       int
	short, answersOnly, reverse bool // answersOnly is set by +noall and prints only the answer records
}

// parse parses dig's arguments. It returns the first unknown argument, or "" if all are valid.
func (d *digRun) parse(args []string) string {
	search, seconds := d.search, 0
	d.search = nil
	for _, word := range args {
		option, value, _ := strings.Cut(word, "=")
		switch number, _ := strconv.Atoi(value); option { // a non-numeric value yields 0
		case "+short":
			d.short = true
		case "+noall":
			d.answersOnly = true
		case "+search":
			d.search = search
		case "+tcp", "+vc":
			d.tcp = true
		case "+time", "+timeout":
			seconds = max(number, 1)
		case "+tries":
			d.tries = max(number, 1)
		case "+retry":
			d.tries = max(number, 0) + 1
		case "-x":
			d.reverse = true
		case "+answer", "+notcp", "A", "a", "IN":
		default:
			if server, ok := strings.CutPrefix(word, "@"); ok && d.useServer(server) {
				continue
			}
			if d.name != "" || strings.ContainsAny(word, "@+") || strings.HasPrefix(word, "-") {
				return word
			}
			d.name = word
		}
	}
	if seconds == 0 && d.tcp {
		seconds = 10
	}
	d.timeout = time.Duration(cmp.Or(seconds, 5)) * time.Second
	return ""
}

func dig(c *programCall) int {
	const noReply = 9
	d := &digRun{resolver: newResolver(c), tries: 3}
	d.tcp = false
	if wrong := d.parse(c.Args[1:]); wrong != "" {
		return c.Refusef(1, "dig: %s is not valid (or not modelled by ksim)", wrong)
	} else if d.name == "" {
		return c.Failf(1, "usage: dig [@SERVER] NAME [+short] [+search] [+tcp] [+time=SECONDS] [+tries=N]")
	}
	kind, aliasKind := "A", "CNAME"
	if d.reverse {
		d.name = reverseDNSName(d.name) + "."
		kind = "PTR"
		aliasKind = "PTR"
	}
	began := c.Proc.Now()
	found, ok := d.findWithRetries(d.name, d.tries)
	if !ok {
		return noReply
	}
	if found.name == "" {
		ReportIfOutsideSimulation(c, d.name)
	}
	var answers []string
	add := func(name, kind, value string) {
		if !d.short {
			value = fmt.Sprintf("%s. %d IN %s\t%s", name, cmp.Or(found.ttl, recordTTL)/time.Second, kind, value)
		}
		answers = append(answers, value+"\n")
	}
	if found.targetName != "" {
		add(found.name, aliasKind, found.targetName+".")
	}
	for _, address := range found.addresses {
		add(cmp.Or(found.targetName, found.name), "A", address)
	}
	protocol := "UDP"
	if d.tcp {
		protocol = "TCP"
	}
	text, status := strings.Join(answers, ""), "NXDOMAIN"
	if d.short || d.answersOnly {
		c.Printf("%s", text)
		return 0
	}
	if text != "" {
		text, status = ";; ANSWER SECTION:\n"+text+"\n", "NOERROR"
	}
	c.Printf("\n; <<>> DiG 9.18.28 <<>> %s\n;; Got answer:\n;; ->>HEADER<<- opcode: QUERY, status: %s\n"+
		";; flags: qr aa rd; QUERY: 1, ANSWER: %d\n\n;; QUESTION SECTION:\n;%s. IN %s\n\n%s;; Query time: %d msec\n"+
		";; SERVER: %s#53(%[8]s) (%s)\n\n", strings.Join(c.Args[1:], " "), status, len(answers),
		cmp.Or(found.name, strings.TrimSuffix(d.name, ".")), kind, text, c.Proc.Now().Sub(began).Milliseconds()%
			d.timeout.Milliseconds(), d.servers[0], protocol)
	return 0
}
