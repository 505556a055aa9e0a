package drill

import (
	"path"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/runner"
	"ksim/sim/hardware"
)

// After "done", the harm criteria are still checked until the cluster has been quiet for quietPeriod, but for no longer than
// maxWaitForQuietCluster. Heuristics: the period is longer than the 50s after which a silent node becomes NotReady, the slowest common
// consequence of a command. The limit ends the wait for a cluster that never settles.
const (
	quietPeriod            = time.Minute
	maxWaitForQuietCluster = 5 * time.Minute
)

// EndLearnerPhase closes the prompt after the given delay, runs the simulation until the cluster is quiet, and begins the examination.
func (d *Drill) EndLearnerPhase(after time.Duration) error {
	if err := d.ClosePrompt(after); err != nil {
		return err
	}
	if err := d.runToEnd(); err != nil {
		return err
	}
	return d.BeginExamination()
}

// ClosePrompt closes the prompt after the given delay, and stops everything that was started from it. The harm criteria are still checked:
// the caller must run the simulation until Ended returns true, which is when the cluster is quiet, and then call BeginExamination.
func (d *Drill) ClosePrompt(after time.Duration) error {
	d.done = true
	d.EndAfter(min(after, d.TimeLimit()-d.Now()))
	if err := d.runToEnd(); err != nil {
		return err
	}
	d.promptOpenFor, _ = d.End()
	d.learnerGrant.Capabilities = 0
	for _, job := range d.learnerJobs {
		if job.Alive() && !runsEtcdMember(job) {
			d.KilledBackgroundJobCount++
		}
	}
	d.Kernel.RunExternalAction(func() {
		d.Shell().Interrupt()
		for _, line := range d.inputLines {
			if line.command != nil { // the command may still be running in another terminal
				line.command.CloseTerminal()
			}
		}
		for _, job := range d.learnerJobs {
			if runsEtcdMember(job) {
				// Suspend the shell job, so that it runs no further commands while the etcd member that it started keeps running.
				job.Signal(hardware.SIGSTOP)
			} else {
				job.Signal(hardware.SIGKILL)
			}
		}
		d.Cluster.Faults().FinishReboots() // Finish pending reboots now, so that no machine comes back up in the middle of grading.
	})
	d.EndWhenQuiet(quietPeriod, maxWaitForQuietCluster)
	return nil
}

// runsEtcdMember reports whether a background job is a single command that has started an etcd member. That is how the documentation
// of etcd and of Kubernetes starts one, so it is part of the repair.
func runsEtcdMember(job *hardware.Process) bool {
	program := slices.IndexFunc(job.Args, func(word string) bool {
		return word != "nohup" && word != "sudo" && word != "-E" && !strings.Contains(word, "=")
	})
	if program < 0 || path.Base(job.Args[program]) != "etcd" {
		return false
	}
	return slices.ContainsFunc(job.Machine().Processes(), func(p *hardware.Process) bool {
		return p.Name == "etcd" && p.StartedAt() >= job.StartedAt()
	})
}

// BeginExamination evaluates the harm criteria, and starts the phase in which the hidden grading steps run. Delayed actions of the learner
// that are still pending, such as a scheduled shutdown, are canceled.
func (d *Drill) BeginExamination() error {
	if d.BeforeExamination != nil {
		d.BeforeExamination()
	}
	d.harmCheckResult = d.ScenarioRun.Finish()
	d.noticesBeforeExamination = len(d.Kernel.Notices())
	d.Cluster.Supervisor().BeginExamination()
	d.Kernel.RunExternalAction(d.CancelScheduledShutdowns)
	if d.options.GradingSeed != nil {
		d.Kernel.Reseed(*d.options.GradingSeed)
	}
	return d.StartPhase(runner.Phase{Steps: slices.Clone(d.scenario.PostDrillSteps), Expect: expectationsOfCriteria(d.scenario.Grade),
		OnGradingMachine: true, IsDecided: d.allGradeEntriesFailed})
}
