package kubevip

import (
	"cmp"
	"fmt"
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
	config      *Config
	process     *hardware.Process
	identity    controlplane.ClientConfig
	client      api.Client
	elector     *controlplane.LeaderElector
	running     *sim.Scope // scope of everything that stops when kube-vip shuts down
	leaderSince sim.Time   // when the instance took the VIP
}

// Main runs "kube-vip manager" with its container's environment variables. It exits with status 0 after losing the
// Lease, and with status 1 if the configuration is invalid.
func Main(p *hardware.Process, variables map[string]string) {
	i := &instance{process: p, running: p.Scope().Child("manager")}
	i.log("INFO kube-vip.io version=%s", image[strings.LastIndex(image, ":")+1:])
	if err := i.configure(variables); err != nil {
		i.log("ERROR %v", err)
		p.Exit(1, err.Error())
		return
	}
	election := &i.config.Election
	i.log("INFO cluster membership namespace=%s lock=%s id=%s", election.Namespace, election.Name, election.Identity)
	i.dropVIP("drops the shared address, which the kube-vip before it has left behind")
	p.OnTerm(func() { i.shutDown("Received kube-vip termination, signaling shutdown") })
	i.running.Go("election", func(proc *sim.Proc) {
		i.elector.Run(proc, i.lead)
		i.log("INFO This node is becoming a follower within the cluster")
		i.dropVIP("drops the shared address: kube-vip has lost the Lease, and restarts")
		i.log("ERROR lost leadership, restarting kube-vip")
		p.Exit(0, "lost leadership")
	})
}

// configure reads the environment variables and the kubeconfig, and creates the API client and the leader elector.
func (i *instance) configure(variables map[string]string) error {
	p := i.process
	config, ignored, err := parseEnv(variables)
	if err != nil {
		return err
	}
	for _, name := range ignored {
		i.log("WARN the variable %s is not modelled by ksim", name)
	}
	dc := p.Machine().Datacenter()
	if owner := dc.Machine(config.Address); owner != nil {
		return fmt.Errorf("%s is the address of %s", config.Address, owner.Name)
	}
	dc.AddAddress(config.Address, config.Address)
	config.Election.Identity = cmp.Or(config.Election.Identity, p.Machine().Name)
	if i.identity, err = controlplane.ReadKubeconfig(p, Kubeconfig); err != nil {
		return fmt.Errorf("could not create k8s REST config from external file: %q: %w", Kubeconfig, err)
	}
	i.config, i.identity.UserAgent = config, Name
	i.client = i.clientOf(cmp.Or(config.server, fmt.Sprintf("%s:%d", i.lookUp(localAPIHost), config.Port)))
	i.elector, err = controlplane.NewLeaderElector(p, loggingClient{i.client, i}, config.Election)
	return err
}

// clientOf returns a client for the API server at address, ignoring the server in the kubeconfig.
func (i *instance) clientOf(address string) api.Client {
	config := i.identity
	config.Server = "https://" + strings.TrimPrefix(address, "https://")
	return controlplane.NewClient(i.process, config)
}

// lookUp returns the address for name in the container's /etc/hosts, or name itself if there is no entry.
func (i *instance) lookUp(name string) string {
	hosts, _ := i.process.ReadFile("/etc/hosts") // if the file is missing, the name stays unresolved
	for line := range strings.Lines(string(hosts)) {
		if words := strings.Fields(line); slices.Index(words, name) > 0 && !strings.HasPrefix(line, "#") {
			return words[0]
		}
	}
	return name
}

// lead takes the VIP after the instance has won the leader election.
func (i *instance) lead(proc *sim.Proc) {
	m := i.process.Machine()
	i.log("INFO New leader leader=%s", i.elector.Identity)
	i.emit("AddressTaken", "takes the shared address")
	m.TakeAddress(i.config.Address)
	i.leaderSince = proc.Now()
	i.Resume()
	if i.config.Balance {
		i.balance(proc)
	}
}

// announce repeats the gratuitous ARP for the VIP. The repetitions are skipped while the cluster is idle.
func (i *instance) announce() {
	m := i.process.Machine()
	m.Announce(i.config.Address)
	if !m.Datacenter().Quiesce(i) {
		i.Resume()
	}
}

// Resume schedules the next gratuitous ARP on the original schedule.
func (i *instance) Resume() {
	every := i.config.announceEvery
	i.running.After(every-i.running.Now().Sub(i.leaderSince)%every, "gratuitous ARP", i.announce)
}

// dropVIP removes the VIP from the machine if it is assigned there.
func (i *instance) dropVIP(message string) {
	if m := i.process.Machine(); m.HasAddress(i.config.Address) {
		i.log("INFO deleted address IP=%s interface=eth0", i.config.Address)
		i.emit("AddressDropped", message)
		m.DropAddress(i.config.Address)
	}
}

// shutDown releases the VIP and the Lease, so that another instance does not have to wait for the Lease to expire.
func (i *instance) shutDown(why string) {
	i.log("INFO %s", why)
	i.process.OnTerm(func() {})
	i.running.Kill("shutdown")
	i.dropVIP("drops the shared address: kube-vip shuts down")
	i.elector.Stop(func() { i.process.Exit(0, "stopped") })
}

// emit emits a trace event for taking or dropping the VIP and makes it the cause of what follows.
func (i *instance) emit(reason, message string) {
	p := i.process
	p.Kernel().Because(p.Scope().Emit(sim.Event{Level: sim.Story, Reason: reason, Object: "machine/" + p.Machine().Name,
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
	i.process.Log(literalLine(now.Format("2006/01/02 15:04:05 ") + fmt.Sprintf(format, args...)))
}

type literalLine string

func (l literalLine) String() string { return string(l) }
