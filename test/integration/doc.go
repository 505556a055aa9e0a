// Package integration contains only tests that run a whole cluster. They share a package because each test binary has to link the
// whole simulator. The first word of a file's name says what it tests:
//
//   - serve: the ports for real clients
//   - whatif: the analysis of exported clusters
//   - story: the timeline, diagnosis and metrics of a run
//   - drill, debrief: how a drill is graded, and what the learner reads afterward
//   - engine: the engine of the website's terminal
//   - observer, film: the recording of a run's messages and timers
//   - traffic, misconfiguration: the causes that a report gives for failed requests and for wrong settings
//   - copy: the cache of copied clusters
//   - headless: Services without a cluster IP
//   - static: a kubelet with a control plane of static pods
package integration
