package velero

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/shell/kubectl"
)

const (
	// requestInterval follows from the default of the server's --client-qps, which is 100.
	requestInterval = 10 * time.Millisecond
	// requestTimeout ends a request to a server that has stopped responding. A heuristic: the API server's own limit.
	requestTimeout = time.Minute
	// resourceTimeout is the default of the server's --resource-timeout and --terminating-resource-timeout.
	resourceTimeout = 10 * time.Minute
)

// server stands in for Velero's server while it processes one backup or restore.
type server struct {
	process   *hardware.Process
	proc      *sim.Proc
	client    api.Client
	operation *operation
	logField  string // identifies the operation in each log line

	release   *api.Release
	resources []*api.Resource // the resources that can be listed and created, as of the last discovery
}

// submit starts to process an operation in the background, unless it has validation errors.
func (v *invocation) submit(kind string, o *operation, work func(*server) error) error {
	o.created = v.now()
	if len(o.validationErrors) > 0 {
		o.phase = phaseFailedValidation
		return nil
	}
	process := v.Env.Machine.StartObserverProcess("velero-server", func(*hardware.Process) {})
	client, err := kubectl.NewClient(v.Call, process, v.kubeconfig, v.context)
	if err != nil {
		process.Exit(0, "")
		return err
	}
	o.phase, o.started = phaseInProgress, o.created
	o.resourceList = map[string][]string{}
	process.Scope().OnKill(func() {
		if o.phase == phaseInProgress { // the real server marks operations in progress as Failed when it restarts
			o.phase, o.completed = phaseFailed, machineTimeOf(process)
		}
	})
	process.Go("velero-server", func(p *sim.Proc) {
		p.SetCause(v.CauseEventID)
		s := &server{process: process, proc: p, client: client, operation: o,
			logField: strings.ToLower(kind) + "=" + installNamespace + "/" + o.name}
		s.finish(work(s))
		process.Exit(0, "")
	})
	return nil
}

// finish sets the final phase of the operation. err is an error that ended it early.
func (s *server) finish(err error) {
	o := s.operation
	o.completed = machineTimeOf(s.process)
	switch {
	case err != nil:
		s.logf("error", "%v", err)
		o.phase = phaseFailed
	case o.errors.count() > 0:
		o.phase = phasePartiallyFailed
	default:
		o.phase = phaseCompleted
	}
}

// logf appends a line to the operation's log, in the text format of logrus.
func (s *server) logf(level, format string, args ...any) {
	s.logWithFields(level, fmt.Sprintf(format, args...), "")
}

// logItem is like logf for a line about one item.
func (s *server) logItem(level string, key itemKey, format string, args ...any) {
	s.logWithFields(level, fmt.Sprintf(format, args...),
		fmt.Sprintf(" name=%s namespace=%s resource=%s", key.name, key.namespace, key.resource))
}

func (s *server) logWithFields(level, message, fields string) {
	s.operation.log = append(s.operation.log, fmt.Sprintf("time=%q level=%s msg=%q %s%s",
		machineTimeOf(s.process).Format(time.RFC3339), level, message, s.logField, fields))
}

// do sends a request after waiting for requestInterval, which simulates Velero's client-side rate limit.
func (s *server) do(r *api.Request) (*api.Response, error) {
	s.proc.Sleep(requestInterval)
	r.Timeout = requestTimeout
	return s.client.Do(s.proc, r)
}

func (s *server) get(resource *api.Resource, namespace, name string) (api.Object, error) {
	resp, err := s.do(&api.Request{Verb: api.Get, Resource: resource, Namespace: namespace, Name: name})
	if err != nil {
		return nil, err
	}
	return resp.Object, nil
}

// discover asks the API server for its release and resources.
func (s *server) discover() error {
	resp, err := s.do(&api.Request{Verb: api.Get, IsDiscovery: true})
	if err != nil {
		return err
	}
	if resp.Release == nil {
		return fmt.Errorf("the server could not find the requested resource")
	}
	custom, err := api.ListCustomResourceTypes(s.proc, s.client)
	if err != nil {
		return err
	}
	s.release = resp.Release
	s.resources = slices.DeleteFunc(slices.Concat(s.release.Resources(), custom), func(r *api.Resource) bool {
		return r.IsReviewKind || r == api.ComponentStatuses
	})
	return nil
}
