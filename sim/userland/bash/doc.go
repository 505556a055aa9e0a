// Package bash interprets shell scripts in virtual time by walking their syntax tree (mvdan.cc/sh/v3/syntax).
//
// It models bash 5.2: concurrent pipelines, background jobs, functions, loops, tests, arithmetic, arrays, and
// redirection to the machine's files. It leaves out select, coprocesses, file descriptors above 2, and traps for
// signals other than TERM.
//
// A shell sees only its own machine. Each stage of a pipeline is a sim.Proc that ends with the script, whereas a
// background job is a process of the machine and outlives its script.
//
// The library's own interpreter (mvdan.cc/sh/v3/interp) is not used, because it runs pipelines and input redirections
// as goroutines connected by host pipes. Only its syntax, expand and pattern packages are used.
//
// Start reading at Shell.Run, then runner.runStatement.
package bash
