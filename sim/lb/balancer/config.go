package balancer

import (
	"fmt"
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

	// The remaining fields are set only by parsing.
	binds             []bindAddress
	frontend, backend string // the frontend and backend names, as they appear in HAProxy's messages
	checksTLSHello    bool   // option ssl-hello-chk
	httpMode          bool
	expectedStatus    int // the status of a successful HTTP check; 0 means any 2xx or 3xx
}

// healthCheck holds the settings of one server's health check.
type healthCheck struct {
	interval   time.Duration // 0 disables the check
	fall, rise int
	port       int // 0 means the server's own port
	usesTLS    bool
}

// ServerConfig is one server line of the configuration.
type ServerConfig struct {
	Name, Address string
	FailTimeout   time.Duration // nginx's fail_timeout; 0 selects nginx's default

	backup   bool // the server gets connections only while no regular server is available
	disabled bool
	check    *healthCheck // nil selects the settings in Config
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

const loopbackIP = "127.0.0.1"
