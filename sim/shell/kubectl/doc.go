// Package kubectl implements the kubectl command as a process of the machine on which it is run.
//
// It models the real program's commands, flags, requests, messages, delays and exit statuses; each file names its
// upstream source. kubectl knows only its kubeconfig and the API server's responses.
//
// Start reading at Program, then the file of the command that interests you.
package kubectl
