package bash

import (
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/userland/program"
)

// runFor executes a for loop.
func (r *runner) runFor(cmd *syntax.ForClause, io program.Streams) {
	if loop, counts := cmd.Loop.(*syntax.CStyleLoop); counts {
		r.runArithmeticFor(loop, cmd.Do, io)
		return
	}
	loop := cmd.Loop.(*syntax.WordIter)
	words := r.params
	if loop.InPos.IsValid() {
		var ok bool
		words, ok = r.expandFields(io, loop.Items...)
		if !ok {
			return
		}
	}
	if len(words) == 0 {
		r.LastExitStatus = 0
	}
	for _, word := range words {
		r.AssignVar(loop.Name.Value, word)
		if loop.Name.Value == "_" {
			r.lastArgument = word
		}
		if !r.runIteration(cmd.Do, io) {
			return
		}
	}
}

// runArithmeticFor executes a for ((a; b; c)) loop. An error in any of the three expressions ends the loop with status 1.
func (r *runner) runArithmeticFor(loop *syntax.CStyleLoop, body []*syntax.Stmt, io program.Streams) {
	status := 0
	for assignment := loop.Init; ; assignment = loop.Post {
		condition := 1
		_, err := r.expandAndEvaluate(assignment, io)
		if err == nil && loop.Cond != nil {
			condition, err = r.expandAndEvaluate(loop.Cond, io)
		}
		if err != nil {
			r.reportExpansionError(io, err)
			r.exitStatusHandled = true // bash does not apply set -e to this error
			return
		}
		if condition == 0 {
			r.LastExitStatus = status
			return
		}
		if !r.runIteration(body, io) {
			return
		}
		status = r.LastExitStatus
	}
}

// runWhile executes a while or until loop.
func (r *runner) runWhile(cmd *syntax.WhileClause, io program.Streams) {
	status := 0
	for r.evalCondition(cmd.Cond, io) != cmd.Until && !r.isLeavingAllLoops() {
		goesOn := r.runIteration(cmd.Do, io)
		status = r.LastExitStatus
		if !goesOn {
			return
		}
	}
	if !r.isLeavingAllLoops() {
		r.LastExitStatus = status
	}
}

// isLeavingAllLoops reports whether an exit, a return or an arithmetic error is ending every running loop.
func (r *runner) isLeavingAllLoops() bool { return r.exiting || r.returning || r.abandoningLine }

// runIteration runs a loop body once and reports whether the loop should continue.
func (r *runner) runIteration(body []*syntax.Stmt, io program.Streams) bool {
	r.loopDepth++
	r.runStatements(body, io)
	r.loopDepth--
	if r.loopsToExit > 0 {
		r.loopsToExit--
		return false
	}
	r.continuingLoop = false
	if io.IsStdoutPiped() {
		r.proc.Sleep(0) // yield so that the reader of the pipe can run
	}
	return !r.isLeavingAllLoops()
}
