package balancer

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Config holds the settings of haproxy.cfg. The other load balancers are described with the same fields.
type Config struct {
	Port                                 int
	LoopbackOnly                         bool // listen only on 127.0.0.1
	LeastConn                            bool // pick the server with the fewest connections instead of using round robin
	ConnectTimeout                       time.Duration
	IdleTimeout                          time.Duration // applies to both the client and the server side
	CheckTimeout                         time.Duration
	Retries                              int
	Redispatch                           bool
	CheckPath                            string        // HTTP health check path; "" for a plain TCP check
	CheckInterval                        time.Duration // health check interval; 0 disables checks
	UnhealthyThreshold, HealthyThreshold int
	Servers                              []ServerConfig
}

// ServerConfig is one server line of the configuration.
type ServerConfig struct {
	Name, Address string
	FailTimeout   time.Duration // nginx's fail_timeout; 0 selects nginx's default
}

// HAProxyText renders the configuration as the haproxy.cfg of a kubeadm cluster's load balancer (kubernetes/kubeadm
// docs/ha-considerations.md).
func (c *Config) HAProxyText() string {
	var b strings.Builder
	bind, balance := "*", "roundrobin"
	if c.LoopbackOnly {
		bind = loopbackIP
	}
	if c.LeastConn {
		balance = "leastconn"
	}
	fmt.Fprintf(&b, "defaults\n    mode tcp\n    option redispatch\n    retries %d\n", c.Retries)
	fmt.Fprintf(&b, "    timeout connect %s\n    timeout client %s\n    timeout server %s\n    timeout check %s\n\n",
		formatDuration(c.ConnectTimeout), formatDuration(c.IdleTimeout), formatDuration(c.IdleTimeout), formatDuration(c.CheckTimeout))
	fmt.Fprintf(&b, "frontend apiserver\n    bind %s:%d\n    default_backend apiserver\n\nbackend apiserver\n",
		bind, c.Port)
	check := "check"
	if c.CheckPath != "" {
		fmt.Fprintf(&b, "    option httpchk GET %s\n    http-check expect status 200\n", c.CheckPath)
		check = "check check-ssl verify none"
	}
	fmt.Fprintf(&b, "    balance %s\n    default-server inter %s fall %d rise %d\n", balance, formatDuration(c.CheckInterval),
		c.UnhealthyThreshold, c.HealthyThreshold)
	for _, s := range c.Servers {
		fmt.Fprintf(&b, "    server %s %s %s\n", s.Name, s.Address, check)
	}
	return b.String()
}

// formatDuration formats a duration in HAProxy's syntax, such as 2s, 1h or 500ms.
func formatDuration(d time.Duration) string {
	switch {
	case d >= time.Hour && d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d >= time.Second && d%time.Second == 0:
		return fmt.Sprintf("%ds", d/time.Second)
	default:
		return fmt.Sprintf("%dms", d/time.Millisecond)
	}
}

// Parse parses haproxy.cfg. It applies HAProxy's defaults: retries 3, inter 2s, fall 3, rise 2.
func Parse(text string) (*Config, error) {
	c := &Config{Retries: 3, CheckInterval: 2 * time.Second, UnhealthyThreshold: 3, HealthyThreshold: 2}
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if err := c.parseLine(words); err != nil {
			return nil, fmt.Errorf("parsing [/etc/haproxy/haproxy.cfg:%d] : %w", i+1, err)
		}
	}
	if c.Port == 0 {
		return nil, fmt.Errorf("no 'bind' line in any frontend")
	}
	return c, nil
}

func (c *Config) parseLine(words []string) (err error) {
	argument := func(i int) string {
		if i < len(words) {
			return words[i]
		}
		return ""
	}
	switch words[0] {
	case "bind":
		err = c.parseBind(argument(1))
	case "balance":
		c.LeastConn = argument(1) == "leastconn"
		if !c.LeastConn && argument(1) != "roundrobin" {
			err = fmt.Errorf("ksim does not model 'balance %s', only roundrobin and leastconn", argument(1))
		}
	case "retries":
		c.Retries, err = strconv.Atoi(argument(1))
	case "option":
		switch argument(1) {
		case "redispatch":
			c.Redispatch = true
		case "httpchk":
			c.CheckPath = argument(len(words) - 1)
		}
	case "timeout":
		var d time.Duration
		if d, err = parseDuration(argument(2)); err != nil {
			break
		}
		switch argument(1) {
		case "connect":
			c.ConnectTimeout = d
		case "client", "server":
			c.IdleTimeout = d
		case "check":
			c.CheckTimeout = d
		}
	case "default-server":
		for i := 1; i+1 < len(words) && err == nil; i += 2 {
			switch words[i] {
			case "inter":
				c.CheckInterval, err = parseDuration(words[i+1])
			case "fall":
				c.UnhealthyThreshold, err = strconv.Atoi(words[i+1])
			case "rise":
				c.HealthyThreshold, err = strconv.Atoi(words[i+1])
			}
		}
	case "server":
		if len(words) < 3 {
			return fmt.Errorf("'server' expects <name> and <addr>[:<port>] as arguments")
		}
		c.Servers = append(c.Servers, ServerConfig{Name: words[1], Address: words[2]})
	}
	return err
}

const loopbackIP = "127.0.0.1"

// parseBind sets the listen address from PORT or ADDRESS:PORT.
func (c *Config) parseBind(address string) (err error) {
	c.LoopbackOnly = strings.HasPrefix(address, loopbackIP+":")
	c.Port, err = strconv.Atoi(address[strings.LastIndex(address, ":")+1:])
	return err
}

// parseDuration parses an HAProxy time value. A number without a unit means milliseconds.
func parseDuration(text string) (time.Duration, error) {
	if n, err := strconv.Atoi(text); err == nil {
		return time.Duration(n) * time.Millisecond, nil
	}
	if days, isDays := strings.CutSuffix(text, "d"); isDays {
		n, err := strconv.Atoi(days)
		return time.Duration(n) * 24 * time.Hour, err
	}
	return time.ParseDuration(text)
}
