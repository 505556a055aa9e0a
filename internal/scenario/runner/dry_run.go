package runner

import (
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/shell"
)

// dryRunWorkers is how many requests DryRun has in flight. A heuristic: few enough for the API server's limits, and enough that the
// timeouts of an unreachable webhook do not add up to hours.
const dryRunWorkers = 32

// DryRun sends requests as server-side dry runs from the administrator, and returns the error of each, or nil for one that succeeds.
// It advances virtual time without running the scenario's steps, so call it only after the run has ended.
func (r *ScenarioRun) DryRun(requests []api.Request) (results []error, err error) {
	results = make([]error, len(requests))
	sent, answered := 0, 0
	var configErr error
	start := func(process *hardware.Process) {
		config, err := controlplane.ReadKubeconfig(process, shell.HomeDir+"/.kube/config")
		if err != nil {
			configErr = err
			return
		}
		for range min(dryRunWorkers, len(requests)) {
			client := r.Cluster.Client(process, config)
			process.Go("dry run", func(p *sim.Proc) {
				for sent < len(requests) {
					i := sent
					sent++
					request := requests[i]
					request.DryRun = true
					request.Timeout = clusterReadyTimeout
					_, results[i] = client.Do(p, &request)
					answered++
				}
			})
		}
	}
	r.Kernel.RunExternalAction(func() { r.Cluster.Machine(spec.AdminMachineName).StartProcess("kubectl", start) })
	for answered < len(requests) && configErr == nil {
		if _, err := r.Kernel.Step(); err != nil {
			return nil, err
		}
		if err := r.reportProgress(); err != nil {
			return nil, err
		}
	}
	return results, configErr
}
