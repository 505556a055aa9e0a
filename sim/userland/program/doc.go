// Package program defines what all simulated command-line programs share: how they are invoked and the environment they
// run in.
//
// It models what a Unix process inherits from its shell: arguments, standard streams, variables and a working
// directory. It knows about a machine and its files, but not about clusters; package admin (sim/shell/admin) adds
// cluster access.
//
// Start reading at Program.
package program
