package kubevip

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// instance is a running kube-vip.
type instance struct {
	config       *Config
	process      *hardware.Process
	clientConfig controlplane.ClientConfig
	client       api.Client
	elector      *controlplane.LeaderElector
	runScope     *sim.Scope // scope of everything that stops when kube-vip shuts down
	startedAt    sim.Time   // when the ticker for gratuitous ARP started
	leaderSince  sim.Time   // when the instance took the VIP
}

// Main runs "kube-vip manager" with its container's command line and environment variables. It exits with status 0 after
// losing the Lease, and with status 1 if the configuration is invalid.
func Main(p *hardware.Process, command []string, variables map[string]string) {
	if len(command) > 0 && path.Base(command[0]) == ProgramName {
		command = command[1:]
	}
	if !slices.Equal(command, []string{"manager"}) {
		p.ReportUnmodeled(fmt.Sprintf("kube-vip runs as \"kube-vip manager\" although its arguments are %q", command),
			"a real kube-vip obeys them, or refuses them")
	}
	i := &instance{process: p, runScope: p.Scope().Child("manager"), startedAt: p.Scope().Now()}
	i.log("INFO kube-vip.io version=%s", containerImage[strings.LastIndex(containerImage, ":")+1:])
	if err := i.configure(variables); err != nil {
		i.log("ERROR %v", err)
		p.Exit(1, err.Error())
		return
	}
	election := &i.config.Election
	i.log("INFO cluster membership namespace=%s lock=%s id=%s", election.Namespace, election.Name, election.Identity)
	i.dropVIP("drops the virtual IP, which the kube-vip before it has left behind")
	p.OnSIGTERM(func() { i.shutDown("Received kube-vip termination, signaling shutdown") })
	i.runScope.Go("election", func(proc *sim.Proc) {
		i.elector.Run(proc, i.takeVIPAsLeader)
		i.log("INFO This node is becoming a follower within the cluster")
		i.dropVIP("drops the virtual IP: kube-vip has lost the Lease, and restarts")
		i.log("ERROR lost leadership, restarting kube-vip")
		p.Exit(0, "lost leadership")
	})
}

// configure reads the environment variables and the kubeconfig, and creates the API client and the leader elector.
func (i *instance) configure(variables map[string]string) error {
	p := i.process
	config, ignored, err := parseEnv(variables)
	for _, name := range ignored {
		p.ReportUnmodeled(fmt.Sprintf("kube-vip's variable %s=%s has no effect", name, variables[name]),
			"a real kube-vip obeys it, if it knows the name")
	}
	if err != nil {
		return err
	}
	dc := p.Machine().Datacenter()
	if owner := dc.Machine(config.VirtualIP); owner != nil {
		return fmt.Errorf("%s is the address of %s", config.VirtualIP, owner.Name)
	}
	dc.AddFloatingIP(config.VirtualIP, config.VirtualIP)
	config.Election.Identity = cmp.Or(config.Election.Identity, p.Machine().Name)
	if i.clientConfig, err = controlplane.ReadKubeconfig(p, KubeconfigPath); err != nil {
		return fmt.Errorf("could not create k8s REST config from external file: %q: %w", KubeconfigPath, err)
	}
	i.config, i.clientConfig.UserAgent = config, ProgramName
	if config.apiServerOverride == "" { // the certificate is verified for the name, not for its address in /etc/hosts
		i.clientConfig.TLS = i.clientConfig.TLS.To(p.Machine(), localAPIHost)
	}
	i.client = i.clientForAddress(cmp.Or(config.apiServerOverride, fmt.Sprintf("%s:%d", i.lookupHostsFile(localAPIHost), config.Port)))
	i.elector, err = controlplane.NewLeaderElector(p, loggingClient{i.client, i}, config.Election)
	return err
}

// clientForAddress returns a client for the API server at address, ignoring the server in the kubeconfig.
func (i *instance) clientForAddress(address string) api.Client {
	config := i.clientConfig
	config.Server = "https://" + strings.TrimPrefix(address, "https://")
	return controlplane.NewClient(i.process, config)
}

// lookupHostsFile returns the address for name in the container's /etc/hosts, or name itself if there is no entry.
func (i *instance) lookupHostsFile(name string) string {
	hosts, _ := i.process.ReadFile("/etc/hosts") // if the file is missing, the name stays unresolved
	for line := range strings.Lines(string(hosts)) {
		if words := strings.Fields(line); slices.Index(words, name) > 0 && !strings.HasPrefix(line, "#") {
			return words[0]
		}
	}
	return name
}

// takeVIPAsLeader takes the VIP after the instance has won the leader election. The gratuitous ARP is not sent until the next tick of the
// ARP ticker (pkg/cluster/service.go, StartVipService; pkg/arp/arp.go, StartAdvertisement).
func (i *instance) takeVIPAsLeader(proc *sim.Proc) {
	m := i.process.Machine()
	i.log("INFO New leader leader=%s", i.elector.Identity)
	i.emitTraceEvent("AddressTaken", "takes the virtual IP")
	m.TakeFloatingIPSilently(i.config.VirtualIP)
	i.leaderSince = proc.Now()
	i.Resume()
	if i.config.EnableLoadBalancing {
		i.runLoadBalancer(proc)
	}
}

// announceVIP adds the VIP again if it was deleted, and sends a gratuitous ARP. It is skipped while the cluster is idle.
func (i *instance) announceVIP() {
	m := i.process.Machine()
	if !m.HasFloatingIP(i.config.VirtualIP) {
		i.log("WARN Re-applied the VIP configuration ip=%s interface=eth0", i.config.VirtualIP)
		i.emitTraceEvent("AddressTaken", "takes the virtual IP again, which was deleted from its interface")
		m.TakeFloatingIP(i.config.VirtualIP)
	}
	m.SendGratuitousARP(i.config.VirtualIP)
	if !m.Datacenter().TryQuiesceChecker(i) {
		i.Resume()
	}
}

// Resume schedules the next gratuitous ARP on the original schedule.
func (i *instance) Resume() {
	every := i.config.gratuitousARPInterval
	i.runScope.After(every-i.runScope.Now().Sub(i.startedAt)%every, "gratuitous ARP", i.announceVIP)
}

// Schedule implements hardware.ScheduledChecker. It is empty, because observers do not see ARP.
func (i *instance) Schedule() hardware.Schedule { return hardware.Schedule{} }

// dropVIP removes the VIP from the machine if it is assigned there.
func (i *instance) dropVIP(message string) {
	if m := i.process.Machine(); m.HasFloatingIP(i.config.VirtualIP) {
		i.log("INFO deleted address IP=%s interface=eth0", i.config.VirtualIP)
		i.emitTraceEvent("AddressDropped", message)
		m.DropFloatingIP(i.config.VirtualIP)
	}
}

// shutDown releases the VIP and the Lease, so that another instance does not have to wait for the Lease to expire.
func (i *instance) shutDown(why string) {
	i.log("INFO %s", why)
	i.process.OnSIGTERM(func() {})
	i.runScope.Kill("shutdown")
	i.dropVIP("drops the virtual IP: kube-vip shuts down")
	i.elector.Stop(func() { i.process.Exit(0, "stopped") })
}

// emitTraceEvent emits a trace event for taking or dropping the VIP and makes it the cause of what follows.
func (i *instance) emitTraceEvent(reason, message string) {
	p := i.process
	p.Kernel().SetCause(p.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Reason: reason, Object: "machine/" + p.Machine().Name,
		Message: message}))
}

// loggingClient is the leader elector's API client. It logs failed requests, as client-go's leader election does.
type loggingClient struct {
	api.Client
	instance *instance
}

// Do implements api.Client.
func (c loggingClient) Do(p *sim.Proc, r *api.Request) (*api.Response, error) {
	answer, err := c.Client.Do(p, r)
	switch {
	case err == nil || apierrors.IsNotFound(err) && r.Verb == api.Get:
	case r.Verb == api.Get:
		c.instance.log("ERROR Error retrieving lease lock err=%q", err)
	default:
		c.instance.log("ERROR Failed to %s lease err=%q", r.Verb, err)
	}
	return answer, err
}

// log writes a line in the format of Go's log/slog.
func (i *instance) log(format string, args ...any) {
	now := i.process.Machine().Clock().Now().UTC()
	i.process.Log(preformattedLogLine(now.Format("2006/01/02 15:04:05 ") + fmt.Sprintf(format, args...)))
}

type preformattedLogLine string

func (l preformattedLogLine) String() string { return string(l) }
