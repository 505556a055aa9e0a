package cluster

import (
	"cmp"
	"errors"
	"slices"

	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// apiClientView is the state that a kubelet exposes to observers about its API client.
type apiClientView interface {
	APIServerURL() string
}

// APIBlockage returns what keeps clients from reaching the API; see truth.ActualClusterState.
func (t *groundTruth) APIBlockage() truth.APIBlockage {
	var first truth.APIBlockage
	// Iterate backward so that the obstacles of the admin machine, which is the last host, are the ones reported.
	for _, h := range slices.Backward(t.cluster.hosts) {
		server := t.apiServerUsedBy(h)
		if server == "" {
			continue
		}
		obstacles := h.machine.ObstaclesTo(server, t.isReadyAPIServer)
		if obstacles == nil && h.Name == spec.AdminMachineName {
			return truth.APIBlockage{KubectlTLS: t.kubectlTLSFailure(h.machine)}
		}
		if obstacles == nil {
			return truth.APIBlockage{}
		}
		if first.Obstacles == nil {
			first = truth.APIBlockage{Server: server, Obstacles: obstacles}
		}
	}
	return first
}

// NodesReachingAPIEndpoint implements truth.ActualClusterState.
func (t *groundTruth) NodesReachingAPIEndpoint() []string {
	if !slices.ContainsFunc(t.APIReady(), func(r truth.APIServerReadiness) bool { return r.Ready }) {
		return nil
	}
	var nodes []string
	for _, h := range t.cluster.hosts {
		isRunningNode := t.cluster.spec.IsNode(h.Machine) && h.machine.Up() && !h.machine.Frozen()
		if isRunningNode && h.machine.ObstaclesTo(t.cluster.spec.ControlPlaneEndpoint(), t.isReadyAPIServer) == nil {
			nodes = append(nodes, h.Name)
		}
	}
	return nodes
}

func (t *groundTruth) isReadyAPIServer(p *hardware.Process) bool {
	_, isAPIServer := p.ObservableState().(apiServerView)
	return isAPIServer && slices.Contains(t.apiServerReadiness, truth.APIServerReadiness{Machine: p.Machine().Name, Ready: true})
}

// kubectlTLSFailure returns the certificate problem, if any, that keeps kubectl on the admin machine from using every ready API server that
// it can reach.
func (t *groundTruth) kubectlTLSFailure(admin *hardware.Machine) truth.TLSFailure {
	config, err := t.adminKubeconfig.Load(admin.Disk(), rootKubeconfig)
	if err != nil {
		return truth.UnusableTLSSettings
	}
	if config.TLS == nil {
		return truth.NoTLSFailure
	}
	client := config.TLS.To(admin, config.Server)
	failure, foundServer := truth.NoTLSFailure, false
	isUsable := func(p *hardware.Process) bool {
		if !t.isReadyAPIServer(p) {
			return false
		}
		foundServer = true
		found := tlsFailureAt(p.ObservableState().(apiServerView), client, config.Token != "")
		failure = cmp.Or(failure, found)
		return found == truth.NoTLSFailure
	}
	if admin.ObstaclesTo(config.Server, isUsable) != nil {
		return failure
	}
	// ObstaclesTo finds no server behind a cloud load balancer or IPVS. Those may pick any API server, so check all of them.
	if foundServer || slices.ContainsFunc(t.cluster.hosts, func(h *host) bool { return slices.ContainsFunc(h.machine.Processes(), isUsable) }) {
		return truth.NoTLSFailure
	}
	return failure
}

func tlsFailureAt(server apiServerView, client *hardware.TLSClient, hasToken bool) truth.TLSFailure {
	serverErr, clientErr := server.VerifyCertificates(client)
	switch {
	case errors.Is(serverErr, hardware.ErrCertificateExpired):
		return truth.ServerCertificateExpired
	case errors.Is(serverErr, hardware.ErrUnknownAuthority):
		return truth.ServerCertificateUntrusted
	case serverErr != nil:
		return truth.ServerCertificateMismatch
	case clientErr == nil || hasToken:
		return truth.NoTLSFailure
	case errors.Is(clientErr, hardware.ErrCertificateExpired):
		return truth.ClientCertificateExpired
	}
	return truth.ClientCertificateRejected
}

// apiServerUsedBy returns the API server address of kubectl on the admin machine, or of the kubelet on a worker. It returns "" for
// other machines, and if the client cannot run.
func (t *groundTruth) apiServerUsedBy(h *host) string {
	switch {
	case !h.machine.Up() || h.machine.Frozen() || h.HasRole(spec.RoleControlPlane):
		return ""
	case h.Name == spec.AdminMachineName:
		config, _ := t.adminKubeconfig.Load(h.machine.Disk(), rootKubeconfig) // kubectlTLSFailure reports the error
		return cmp.Or(config.Server, t.cluster.spec.ControlPlaneEndpoint())
	}
	for _, p := range h.machine.Processes() {
		if kubelet, ok := p.ObservableState().(apiClientView); ok {
			return kubelet.APIServerURL()
		}
	}
	return ""
}
