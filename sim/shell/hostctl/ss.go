package hostctl

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
)

// Models ss (iproute2 6.1) for listening and established TCP sockets, with its filters by state, address and port. Leaves
// out: UDP and Unix sockets, connections that are being opened or closed, sshd's process and connections, and the listeners of
// containers that have no simulated process. Send-Q counts blocked messages instead of bytes.

// socketFilter selects sockets.
type socketFilter func(hardware.SocketInfo) bool

// socketStates says which of the two modelled states ss shows.
type socketStates struct {
	listening, established bool
	isSingleState          bool // exactly one state was requested, so ss omits the State column
}

func runSSCommand(c *programCall) int {
	f := pflag.NewFlagSet("ss", pflag.ContinueOnError)
	tcp, udp := f.BoolP("tcp", "t", false, ""), f.BoolP("udp", "u", false, "")
	listening, all := f.BoolP("listening", "l", false, ""), f.BoolP("all", "a", false, "")
	processes, noHeader := f.BoolP("processes", "p", false, ""), f.BoolP("no-header", "H", false, "")
	f.BoolP("numeric", "n", false, "")
	onlyIPv4 := f.BoolP("ipv4", "4", false, "")
	f.BoolP("oneline", "O", false, "")
	if !parseFlags(c, f) {
		return 1
	}
	spaced := strings.NewReplacer("(", " ( ", ")", " ) ").Replace(strings.Join(f.Args(), " "))
	p := &socketFilterParser{machine: c.Env.Machine, words: strings.Fields(spaced)}
	states, err := p.parseStates(socketStates{listening: *listening || *all, established: !*listening || *all})
	if err != nil {
		return c.Failf(255, "ss: %v", err)
	}
	filter, err := p.parseFilter()
	if err != nil {
		return c.Failf(255, "ss: %v", err)
	}
	if *udp && !*tcp {
		c.Env.Machine.ReportUnmodeled("ss shows no UDP sockets", "a real machine has some, for example for DNS")
	}
	var rows [][]string
	if !*noHeader {
		rows = append(rows, []string{"Netid", "State", "Recv-Q", "Send-Q", "Local Address", "Port", "Peer Address", "Port", "Process"})
	}
	descriptors := map[*hardware.Process]int{}
	sshd := hardware.SocketInfo{Listening: true, LocalIP: "0.0.0.0", LocalPort: hardware.SSHPort}
	for _, s := range slices.Insert(c.Env.Machine.Sockets(), 0, sshd) {
		descriptors[s.Process]++
		if *onlyIPv4 && s.Listening && s.LocalIP == "" { // a listener on all addresses is an IPv6 socket
			continue
		}
		if (*tcp || !*udp) && (s.Listening && states.listening || !s.Listening && states.established) && filter(s) {
			rows = append(rows, socketRow(s, *processes, 2+descriptors[s.Process]))
		}
	}
	printSockets(c, rows, *tcp == *udp, !states.isSingleState)
	return 0
}

func socketRow(s hardware.SocketInfo, withProcess bool, descriptor int) []string {
	row := []string{"tcp", "ESTAB", "0", strconv.Itoa(s.UnackedMessageCount), s.LocalIP, strconv.Itoa(s.LocalPort), s.PeerIP,
		strconv.Itoa(s.PeerPort), ""}
	if s.Listening {
		row = []string{"tcp", "LISTEN", "0", "4096", cmp.Or(s.LocalIP, "*"), strconv.Itoa(s.LocalPort), "0.0.0.0", "*", ""}
		if s.LocalIP == "" { // Go listens on IPv4 and IPv6 with one socket
			row[6] = "*"
		}
	}
	if withProcess && s.Process != nil { // Linux keeps 15 characters of a program's name
		row[8] = fmt.Sprintf(`users:(("%.15s",pid=%d,fd=%d))`, s.Process.Name, s.Process.PID, descriptor)
	}
	return row
}

func printSockets(c *programCall, rows [][]string, withProtocol, withState bool) {
	var widths [9]int
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], len(cell))
		}
	}
	for _, row := range rows {
		line := ""
		for i, shown := range []bool{withProtocol, withState, true, true} {
			if shown {
				line += fmt.Sprintf("%-*s ", widths[i], row[i])
			}
		}
		line += fmt.Sprintf("%*s:%-*s %*s:%-*s %s", widths[4], row[4], widths[5], row[5], widths[6], row[6], widths[7], row[7], row[8])
		c.Printf("%s\n", strings.TrimRight(line, " "))
	}
}

// socketFilterParser reads the STATE-FILTER and EXPRESSION of ss(8).
type socketFilterParser struct {
	machine *hardware.Machine
	words   []string
	depth   int
}

var errSocketFilter = errors.New(`bison bellows (while parsing filter): "syntax error!" Sorry.`)

// take returns the next word, or "" at the end.
func (p *socketFilterParser) take() string {
	if len(p.words) == 0 {
		return ""
	}
	word := p.words[0]
	p.words = p.words[1:]
	return word
}

// accept takes the next word if it is one of the given ones.
func (p *socketFilterParser) accept(words ...string) bool {
	return len(p.words) > 0 && slices.Contains(words, p.words[0]) && p.take() != ""
}

func (p *socketFilterParser) parseStates(states socketStates) (socketStates, error) {
	for first := true; ; first = false {
		include := p.accept("state")
		if !include && !p.accept("exclude", "excl") {
			return states, nil
		}
		if first {
			states = socketStates{listening: !include, established: !include}
		}
		name := strings.ToLower(p.take())
		states.isSingleState = first && include && !slices.Contains([]string{"all", "big", "connected", "synchronized", "bucket"}, name)
		switch name {
		case "all", "big":
			states.listening, states.established = include, include
		case "established", "estab", "connected", "synchronized":
			states.established = include
		case "listening", "listen":
			states.listening = include
		case "syn-sent", "syn-recv", "fin-wait-1", "fin-wait-2", "time-wait", "closed", "close-wait", "last-ack", "closing", "bucket":
			if include {
				p.machine.ReportUnmodeled("ss shows no sockets in the state "+name, "a real machine may have some")
			}
		default:
			return states, fmt.Errorf("wrong state name: %s", name)
		}
	}
}

func (p *socketFilterParser) parseFilter() (socketFilter, error) {
	if len(p.words) == 0 {
		return func(hardware.SocketInfo) bool { return true }, nil
	}
	filter, err := p.parseExpression()
	if err == nil && len(p.words) > 0 {
		err = errSocketFilter
	}
	return filter, err
}

// parseExpression reads conditions that are joined by "or", "and" or nothing, from left to right.
func (p *socketFilterParser) parseExpression() (socketFilter, error) {
	filter, err := p.parseCondition()
	for err == nil && len(p.words) > 0 && p.words[0] != ")" {
		left, isOr := filter, p.accept("or", "||", "|")
		if !isOr {
			p.accept("and", "&&", "&")
		}
		var right socketFilter
		right, err = p.parseCondition()
		filter = func(s hardware.SocketInfo) bool {
			if isOr {
				return left(s) || right(s)
			}
			return left(s) && right(s)
		}
	}
	return filter, err
}

func (p *socketFilterParser) parseCondition() (socketFilter, error) {
	const maxDepth = 200 // the initial stack depth of the real parser, which bison generates
	p.depth++
	defer func() { p.depth-- }()
	switch word := p.take(); {
	case p.depth > maxDepth:
	case word == "not" || word == "!":
		inner, err := p.parseCondition()
		return func(s hardware.SocketInfo) bool { return !inner(s) }, err
	case word == "(":
		inner, err := p.parseExpression()
		if err == nil && !p.accept(")") {
			err = errSocketFilter
		}
		return inner, err
	case word == "sport" || word == "dport":
		return p.parsePortCondition(word == "sport")
	case word == "src" || word == "dst":
		return p.parseAddressCondition(word == "src")
	}
	return nil, errSocketFilter
}

func socketEndpoint(s hardware.SocketInfo, local bool) (ip string, port int) {
	if local {
		return s.LocalIP, s.LocalPort
	}
	return s.PeerIP, s.PeerPort
}

func (p *socketFilterParser) parsePortCondition(local bool) (socketFilter, error) {
	accepted := []int{0} // the results of cmp.Compare that the operator accepts
	switch {
	case p.accept("=", "==", "eq"):
	case p.accept("!=", "ne", "neq"):
		accepted = []int{-1, 1}
	case p.accept("<", "lt"):
		accepted = []int{-1}
	case p.accept(">", "gt"):
		accepted = []int{1}
	case p.accept("<=", "le", "leq"):
		accepted = []int{-1, 0}
	case p.accept(">=", "ge", "geq"):
		accepted = []int{0, 1}
	}
	wanted, ok := parsePort(strings.TrimPrefix(p.take(), ":"))
	if !ok {
		return nil, errSocketFilter
	}
	return func(s hardware.SocketInfo) bool {
		_, port := socketEndpoint(s, local)
		return slices.Contains(accepted, cmp.Compare(port, wanted))
	}, nil
}

func (p *socketFilterParser) parseAddressCondition(local bool) (socketFilter, error) {
	p.accept("=", "==", "eq")
	word := p.take()
	host, portText, hasPort := strings.Cut(word, ":")
	if !hasPort {
		portText = "*"
	}
	if named := p.machine.Datacenter().Machine(host); named != nil && named.Name == host {
		host = named.IP()
	}
	anyHost := host == "" || host == "*"
	network, err := parsePrefix(host)
	wanted, isPort := parsePort(portText)
	if word == "" || err != nil && !anyHost || !isPort && portText != "*" {
		return nil, fmt.Errorf("an inet prefix is expected rather than %q", word)
	}
	return func(s hardware.SocketInfo) bool {
		ip, port := socketEndpoint(s, local)
		address, _ := netip.ParseAddr(ip) // ignore the error: an invalid address matches no network
		return (anyHost || network.Contains(address)) && (!isPort || port == wanted)
	}, nil
}
