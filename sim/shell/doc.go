// Package shell runs the commands that users type into a simulated cluster, in scenarios, in drills and at the prompt.
//
// It models a login session on a machine, including ssh, scp and rsync, and assembles the programs available in it. The
// shell language is implemented in sim/userland/bash, and most programs (kubectl, coreutils and others) have packages of
// their own. The `fault` command injects faults from outside the simulated world.
//
// Shell syntax that the interpreter does not support (see bash.CheckSupported) is reported as an error.
//
// A command reaches the cluster through the files and network of its own machine, takes virtual time, and produces the exit
// status and messages of the real program. The exceptions use the simulator's state directly: `fault`, `wait until`, nsupdate,
// the contents of DNS answers, tab completion and ksim's advice.
//
// Each script runs as a simulated process that ends when its machine goes down. Start reading at Session.Run, then at
// the function commands.
package shell
