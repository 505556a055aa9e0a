// Package admin defines the interface through which administrators' command-line programs access a simulated cluster.
//
// A program reaches the cluster through the files and network of its machine; package shell lists the exceptions.
// Cluster.Faults is reserved for the fault command, which needs a program.Grant, and for commands that act on
// their own machine, such as reboot.
//
// Start reading at Cluster, then ClusterOf.
package admin
