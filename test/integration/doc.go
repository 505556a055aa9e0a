// Package integration contains only tests. They run a whole cluster to test the ports for real clients (serve_*_test.go)
// and the analysis of exported clusters (whatif_*_test.go). They share a package because each test binary has to link
// the whole simulator.
package integration
