package bash

import (
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// pipeline runs the stages of a | b | c concurrently, each in a subshell, and waits for all of them.
func (r *runner) pipeline(cmd *syntax.BinaryCmd, io program.Streams) {
	stages, both := flattenPipeline(cmd)
	last := len(stages) - 1
	if !r.chargeWorkBudget(program.WorkProcesses, last, io) {
		return
	}
	r.truncatePipelineOutput(stages, io.Stdout)
	ends := make([]*sim.Future[int], last)
	from, cause := io.Stdin, r.proc.Kernel().Cause()
	for i, side := range stages[:last] {
		in := from
		out := &program.Pipe{HasConcurrentReader: true}
		done := sim.NewFuture[int]()
		streams := program.Streams{Stdin: in, Stdout: out, Stderr: io.Stderr}
		if both[i] {
			streams.Stderr = out
		}
		r.proc.Scope().Go("pipe", func(p *sim.Proc) {
			p.SetCause(cause)
			status := r.subshell(p).runToExit(side, streams)
			if i > 0 {
				in.CloseRead()
			}
			out.CloseWrite()
			done.Resolve(status, nil)
		})
		from, ends[i] = out, done
	}
	r.proc.Sleep(0) // let the upstream stages run first, until they block
	p := r.proc
	statuses := make([]int, 0, len(stages))
	status := r.subshell(p).runToExit(stages[last], program.Streams{Stdin: from, Stdout: io.Stdout, Stderr: io.Stderr})
	from.CloseRead()
	for _, done := range ends {
		before, _ := done.Await(p, sim.NoTimeout) // cannot fail: there is no deadline
		statuses = append(statuses, before)
	}
	r.pipeStatus = append(statuses, status)
	r.LastExitStatus = status
	for i := last; i >= 0 && r.LastExitStatus == 0 && r.options.pipefail; i-- {
		if r.StopsAtFailure && r.pipeStatus[i] == program.ExitBrokenPipe {
			continue // not a failure: a reader such as grep -q or head exited early
		}
		r.LastExitStatus = r.pipeStatus[i]
	}
}

// flattenPipeline returns the stages of a pipeline and, for each pipe, whether it also carries standard error (|&).
func flattenPipeline(cmd *syntax.BinaryCmd) (stages []*syntax.Stmt, pipesStderr []bool) {
	inner, ok := cmd.X.Cmd.(*syntax.BinaryCmd)
	if ok && (inner.Op == syntax.Pipe || inner.Op == syntax.PipeAll) && len(cmd.X.Redirs) == 0 && !cmd.X.Negated {
		stages, pipesStderr = flattenPipeline(inner)
	} else {
		stages = []*syntax.Stmt{cmd.X}
	}
	return append(stages, cmd.Y), append(pipesStderr, cmd.Op == syntax.PipeAll)
}
