package etcdctl

import (
	"encoding/json"
	"fmt"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models what etcdctl's client logs (client/v3/retry_interceptor.go, v3.4 to v3.6, through zap).

// log writes a zap JSON log line to standard error. fields alternates between names and values.
func (c *invocation) log(level, logger, caller, message string, fields ...any) {
	if c.etcdMinorVersion < 4 { // clientv3 did not log before v3.4
		return
	}
	pairs := []any{"level", level, "ts", c.Env.Machine.Clock().Now().UTC().Format("2006-01-02T15:04:05.000000Z")}
	if logger != "" {
		pairs = append(pairs, "logger", logger)
	}
	pairs = append(append(pairs, "caller", caller, "msg", message), fields...)
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	line := "{"
	for i, value := range pairs {
		b.Reset()
		_ = encoder.Encode(value) // cannot fail: the values are strings and numbers
		separator := ","
		if i%2 == 0 {
			separator = ":"
		}
		line += strings.TrimSuffix(b.String(), "\n") + separator
	}
	c.Failf(0, "%s}", strings.TrimSuffix(line, ","))
}

// logPlain writes a line in the format of capnslog, which etcd used up to v3.4. level is one letter.
func (c *invocation) logPlain(level, pkg, message string) {
	c.Failf(0, "%s %s | %s: %s", c.Env.Machine.Clock().Now().UTC().Format("2006-01-02 15:04:05.000000"), level, pkg, message)
}

// logCallerLocation formats file:line for a log message. It uses line for etcd v3.6 and later, and oldLine for earlier releases.
func (c *invocation) logCallerLocation(file string, line, oldLine int) string {
	if c.etcdMinorVersion < 6 {
		line = oldLine
	}
	return fmt.Sprintf("%s:%d", file, line)
}

// logAttempt logs a failed request attempt, which may be retried.
func (c *invocation) logAttempt(s *clientSpec, first string, a raft.FailedAttempt) {
	if _, stream := a.Request.(*raft.SnapshotRequest); stream && a.Member != "" { // the caller reports snapshot stream errors
		return
	}
	_, address, found := strings.Cut(first, "://")
	if !found {
		address = first
	}
	line, module := 62, "v3@v"+c.version
	if c.etcdMinorVersion >= 6 {
		line = 68
	}
	target := fmt.Sprintf("etcd-endpoints://%#x/%s", c.fakeMemoryAddress(), address)
	if c.etcdMinorVersion < 5 {
		module, target = "clientv3", "endpoint://client/"+address
	}
	fields := []any{"target", target}
	if c.etcdMinorVersion >= 6 {
		fields = append(fields, "peer", c.formatPeer(s, a.Member), "method", grpcMethod(a.Request))
	}
	fields = append(fields, "attempt", a.Number, "error", raft.FormatStatus(a.Err))
	c.log("warn", s.loggerName, fmt.Sprintf("%s/retry_interceptor.go:%d", module, line),
		"retrying of unary invoker failed", fields...)
}

// fakeMemoryAddress returns a plausible memory address for log messages that contain one.
func (c *invocation) fakeMemoryAddress() uint64 {
	return 0xc000000000 + uint64(c.process.PID)<<16 + 0x2d20
}

// formatPeer describes both ends of a connection as gRPC does.
func (c *invocation) formatPeer(s *clientSpec, member string) string {
	host, port, err := hardware.SplitAddress(member)
	if member == "" || err != nil {
		return "Peer{Addr: <nil>, LocalAddr: <nil>, AuthInfo: <nil>}"
	}
	own := c.Env.Machine
	remote, local := host, own.IP()
	if host == "127.0.0.1" || host == "localhost" {
		remote, local = "127.0.0.1", "127.0.0.1"
	} else if m := own.Datacenter().Machine(host); m != nil {
		remote = m.IP()
	}
	security := "insecure"
	if s.credentials.TLS && !strings.HasPrefix(member, "http://") || strings.HasPrefix(member, "https://") {
		security = "tls"
	}
	// Ephemeral ports begin at 32768 (Linux, ip_local_port_range).
	return fmt.Sprintf("Peer{Addr: '%s:%d', LocalAddr: '%s:%d', AuthInfo: '%s'}", remote, port, local,
		32768+c.process.PID%28000, security)
}

// grpcMethod returns the full gRPC method name of a request.
func grpcMethod(request any) string {
	service := "Maintenance"
	name := strings.TrimSuffix(strings.TrimPrefix(fmt.Sprintf("%T", request), "*raft."), "Request")
	switch request.(type) {
	case *raft.RangeRequest, *raft.PutRequest, *raft.TxnRequest, *raft.DeleteRangeRequest:
		service = "KV"
	case *raft.CompactionRequest:
		service, name = "KV", "Compact"
	case *raft.LeaseGrantRequest, *raft.LeaseRevokeRequest, *raft.LeaseTimeToLiveRequest, *raft.LeaseLeasesRequest:
		service = "Lease"
	case *raft.MemberListRequest, *raft.MemberAddRequest, *raft.MemberRemoveRequest, *raft.MemberUpdateRequest,
		*raft.MemberPromoteRequest:
		service = "Cluster"
	}
	return "/etcdserverpb." + service + "/" + name
}
