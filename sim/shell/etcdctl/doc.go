// Package etcdctl implements etcdctl and etcdutl as processes of the machine on which they are run, and the etcd
// command, which runs a member in the foreground.
//
// It models their commands, flags, environment variables, requests, messages, delays and exit statuses for the etcd
// version of the cluster's release; each file names its upstream source. It leaves out the v2 API, which old releases
// use unless ETCDCTL_API=3 is set. Commands that are not modeled say so when run.
//
// etcdctl reaches a member only through the network, using certificates from the machine's files. etcdutl operates only
// on files.
//
// Start reading at Programs, then the file of the command that interests you.
package etcdctl
