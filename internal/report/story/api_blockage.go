package story

import (
	"slices"
	"strings"

	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// reportUnreachableAPI reports that clients cannot connect to any API server, although one is ready. The problem gets causes only if faults
// explain every blocked network path.
func (d *diagnosis) reportUnreachableAPI() {
	blockage, until := d.futureStates.run.History.APIBlockage(d.now)
	address := strings.TrimSuffix(strings.TrimPrefix(blockage.Server, "https://"), "/")
	t := Problem{What: "the API is unreachable at " + address, ShortDescription: "the API is unreachable"}
	if until > 0 {
		t.EndsAt = d.sinceScenarioStart(until)
	}
	if d.shouldFindCauses {
		first := blockage.Obstacles[0]
		t.Why = describeObstacle(first)
		if first.Proxy != "" {
			t.Object = "machine/" + first.From
		} else if first.To != "" {
			t.Object = "machine/" + first.To
		}
		t.Causes = d.blameObstacles(blockage.Obstacles)
	}
	d.add(t)
}

// blameObstacles returns the injected fault behind each blocked network path to the API, or nil if any path is blocked for another reason.
func (d *diagnosis) blameObstacles(obstacles []hardware.Obstacle) []*Problem {
	var causes []*Problem
	for _, o := range obstacles {
		i := slices.IndexFunc(d.faults, func(fault *Problem) bool { return explainsObstacle(fault, o) })
		if i < 0 {
			return nil
		}
		causes = append(causes, d.faults[i])
	}
	return causes
}

// explainsObstacle reports whether the connection failure o is due to a network link that the fault has cut.
func explainsObstacle(fault *Problem, o hardware.Obstacle) bool {
	machines := fault.FaultyMachines
	switch {
	case o.Kind != hardware.ObstacleLinkCut:
		return false
	case fault.Fault.Kind == hardware.FaultPartitioned:
		return slices.Contains(machines, o.To)
	}
	return fault.Fault.Kind == hardware.FaultIsolated && (machines[0] == o.From || machines[0] == o.To)
}

func describeObstacle(o hardware.Obstacle) string {
	if o.Proxy != "" {
		return o.Proxy + " on " + o.From + " has no working server"
	}
	switch o.Kind {
	case hardware.ObstacleNoAddress:
		return "no machine has that address"
	case hardware.ObstacleNoAnswer:
		return o.To + " does not answer"
	case hardware.ObstacleLinkCut:
		return "packets to or from " + o.To + " are lost"
	case hardware.ObstacleFirewall:
		return "a firewall on " + o.To + " blocks the connection"
	case hardware.ObstacleNoListener:
		return "nothing listens there on " + o.To
	}
	return "no API server is ready there"
}

// tlsFailureDescriptions says why kubectl's TLS connection fails, briefly enough for an 80-column headline.
var tlsFailureDescriptions = map[truth.TLSFailure]string{
	truth.UnusableTLSSettings:        "its certificates cannot be loaded",
	truth.ServerCertificateExpired:   "server certificate expired or not yet valid",
	truth.ServerCertificateUntrusted: "it does not trust the server's CA",
	truth.ServerCertificateMismatch:  "the server's certificate does not match",
	truth.ClientCertificateExpired:   "client certificate expired or not yet valid",
	truth.ClientCertificateRejected:  "the server rejects the client certificate",
}

// checkKubectlTLS reports that kubectl fails because of a certificate, which is known only if the run has a history. The API does not
// count as down, because other clients may still work.
func (d *diagnosis) checkKubectlTLS() {
	history := d.futureStates.run.History
	if history == nil {
		return
	}
	blockage, _ := history.APIBlockage(d.now)
	if blockage.KubectlTLS == truth.NoTLSFailure {
		return
	}
	t := Problem{Severity: SeverityClusterImpact, What: "kubectl fails with ~/.kube/config", affectsOnlyKubectl: true}
	if d.shouldFindCauses {
		t.Why = tlsFailureDescriptions[blockage.KubectlTLS]
		for _, machine := range d.NamesInState(APIServerChange, APIServerReady) {
			switch blockage.KubectlTLS {
			case truth.ServerCertificateExpired:
				t.Causes = append(t.Causes, d.findFault(machine, faultKindPredicate(hardware.FaultCertificateExpired)))
			case truth.ClientCertificateExpired: // The API server checks the certificate against its own clock, so clock skew there can be the cause.
				t.Causes = append(t.Causes, d.findFault(machine, faultKindPredicate(hardware.FaultClockSkew)))
			}
		}
	}
	d.add(t)
}
