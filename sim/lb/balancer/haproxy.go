package balancer

import (
	"fmt"
	"time"

	"ksim/sim/hardware"
)

// HAProxyConfigPath is the configuration file named on the HAProxy service's command line.
const HAProxyConfigPath = "/etc/haproxy/haproxy.cfg"

// RunHAProxy runs haproxy -f FILE. It listens, health-checks its servers and proxies connections. It exits with status 1
// if the configuration is invalid or the port is in use.
func RunHAProxy(p *hardware.Process, argv []string) {
	path := HAProxyConfigPath
	for i := 0; i+1 < len(argv); i++ {
		if argv[i] == "-f" {
			path = argv[i+1]
		}
	}
	text, err := p.Machine().Disk().ReadFile(path)
	if err != nil {
		p.Exit(1, fmt.Sprintf("[ALERT] Could not open configuration file %s : %v", path, err))
		return
	}
	config, err := Parse(string(text))
	if err != nil {
		p.Exit(1, "[ALERT] config : "+err.Error())
		return
	}
	b := newBalancer(p, config, balancerBehavior{})
	if _, err := p.Listen(config.Port, b.accept); err != nil {
		p.Exit(1, "[ALERT] Starting frontend apiserver: cannot bind socket")
		return
	}
	for i, s := range b.servers {
		// Checks are spread over the interval (configuration manual, "spread-checks" and server start).
		p.Scope().After(config.CheckInterval*time.Duration(i)/time.Duration(len(b.servers)), "check", s.startCheck)
	}
}
