package containerd

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models an application that depends on Services (needs= in its annotation). It resolves their names and connects to them
// periodically, as a program in the container would. Leaves out: connection pools, and what the Services answer,
// except for whether they have the data that it asks for.

// The timing of dependency checks. A heuristic: an outage is detected within seconds, but one dead endpoint among several rarely fails a
// check.
const (
	dependencyCheckPeriod = 2 * time.Second
	dependencyDialTimeout = time.Second
	dependencyAttempts    = 3
)

// ServiceDependency is a Service that a container depends on.
type ServiceDependency struct {
	Address string // HOST:PORT
	Data    string // the name of the data that the Service must have; "" if a connection is enough
}

// parseDependencies parses a list such as db:5432/orders,cache.shop:6379.
func parseDependencies(text string) ([]ServiceDependency, error) {
	var needs []ServiceDependency
	for item := range strings.SplitSeq(text, ",") {
		address, data, hasData := strings.Cut(item, "/")
		host, port, err := hardware.SplitAddress(address)
		badAddress := err != nil || host == "" || strings.Contains(host, ":") || port < 1 || port > 65535
		if badAddress || hasData && (data == "" || strings.Contains(data, "/")) {
			return nil, fmt.Errorf("want Services with their ports, such as db:5432,cache.NAMESPACE:6379 or db:5432/DATA, found %q", item)
		}
		needs = append(needs, ServiceDependency{Address: address, Data: data})
	}
	return needs, nil
}

// FailedDependency says which Service the container needs and cannot reach, and why. It returns "" if there is none.
func (c *Container) FailedDependency() string { return c.failedDependency }

// startDependencyChecks checks the Services that the container needs for as long as it runs.
func (c *Container) startDependencyChecks() {
	if len(c.Behavior.Needs) == 0 {
		return
	}
	if c.runtime.extraPrograms().Connect == nil {
		c.runtime.machine.ReportUnmodeled("needs= has no effect in a cluster without a shell", "")
		return
	}
	c.failedDependency = "not yet connected to " + c.Behavior.Needs[0].Address
	process := c.runtime.machine.StartPeriodicCheckProcess(c.Name, func(p *hardware.Process) {
		p.Go("needs", func(proc *sim.Proc) {
			call := &program.Call{Env: c.Environment(), Proc: proc, Stdout: io.Discard, Stderr: io.Discard}
			call.Env.IsPeriodicCheck = true
			for {
				c.checkDependencies(call)
				proc.Sleep(dependencyCheckPeriod)
			}
		})
	})
	c.scope.OnKill(func() { process.Signal(hardware.SIGKILL) })
}

// checkDependency connects to a Service once. If need names a dataset, it also checks that the server has it.
func (c *Container) checkDependency(call *program.Call, need ServiceDependency) error {
	tools := c.runtime.extraPrograms()
	if need.Data == "" {
		return tools.Connect(call, need.Address, dependencyDialTimeout)
	}
	response, err := tools.Request(call, need.Address, &api.Request{Verb: api.Get, Path: "/"}, dependencyDialTimeout)
	if err != nil {
		return err
	}
	if page, isPage := response.(*HTTPPage); !isPage || !slices.Contains(strings.Split(page.Data, ","), need.Data) {
		return fmt.Errorf("the server does not have the data %q", need.Data)
	}
	return nil
}

func (c *Container) checkDependencies(call *program.Call) {
	unmet := ""
	var addresses []string
	for _, need := range c.Behavior.Needs {
		addresses = append(addresses, need.Address)
		err := c.checkDependency(call, need)
		for attempt := 1; err != nil && attempt < dependencyAttempts; attempt++ {
			err = c.checkDependency(call, need)
		}
		if err != nil {
			unmet = fmt.Sprintf("cannot reach %s: %v", need.Address, err)
			break
		}
	}
	was := c.failedDependency
	c.failedDependency = unmet
	switch {
	case unmet == was:
	case unmet == "":
		c.Logf("connected to %s", strings.Join(addresses, ", "))
	default:
		c.Logf("error: %s", unmet)
		c.failedDependencyCause = c.runtime.kernel.Cause()
	}
	if (unmet == "") != (was == "") {
		c.cachedResponse = responseCache{}
		c.resumeHealthCheckers()
		c.runtime.notifySubscribers(c.PodUID)
	}
}
