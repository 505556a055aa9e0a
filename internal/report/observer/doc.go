// Package observer watches a run and turns it into a film.Recording: the true state of machines, components and pods, and
// the messages, connections and timers that changed it. It only reads, so a run is the same with and without it.
//
// Messages are described when they are sent, because their payloads are recycled. Periodic messages that the simulator
// skips in an idle cluster are reconstructed from the hardware.Schedule that their sender declares (skipped.go). Memory
// is bounded: a long or large run keeps its messages only near significant events, and the recording lists what was left
// out (thinning.go).
//
// Not recorded are TCP and TLS handshakes, ARP, VRRP, the requests of keepalived's check scripts, and frames that only
// keep a connection to or between etcd members alive. HTTP/2 pings appear only if the simulator really sends them, which
// it does when they may fail. A reconstructed request has its response, but not the reads from etcd that it would cause.
//
// Start reading at Observer, then MessageSent.
package observer
