// Package integration contains only tests. They run a whole cluster to test the ports for real clients (serve_*_test.go), the
// analysis of exported clusters (whatif_*_test.go), the engine of the website's terminal (engine*_test.go), the recording of a run's
// messages and timers, and a kubelet with a control plane of static pods. They share a package because each test binary has to link
// the whole simulator.
package integration
