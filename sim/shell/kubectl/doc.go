// Package kubectl implements the kubectl command as a process of the machine on which it is run.
//
// It models the real program's commands, flags, requests, messages, delays and exit statuses; each file names its
// upstream source. kubectl reads and changes API objects only through the API server that its kubeconfig names.
// Tab completion, cp and interactive shells in containers also use the simulator's state directly.
//
// Start reading at Program, then the file of the command that interests you.
package kubectl
