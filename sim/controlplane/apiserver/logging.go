package apiserver

import (
	"fmt"
	"strings"
	"time"

	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/raft"
)

// Models what an API server logs when etcd fails (recorded from kube-apiserver, v1.34): failed attempts, errors, timeouts
// and the end of watches. Lines are formatted only when the log is read.
// Leaves out: klog's line header, traces of slow requests, and the messages of the server's own controllers.

// logLine is a line that is formatted when the log is read.
type logLine func() string

func (l logLine) String() string { return l() }

// logEtcdAttempt logs a failed attempt of an etcd request (client/v3/retry_interceptor.go).
func (s *Server) logEtcdAttempt(a raft.FailedAttempt) {
	release := s.release
	if !release.LogsEtcdRetries {
		return
	}
	// The log line is formatted lazily, so copy the values it needs. It must not retain the server, or the request, which is reused.
	at := s.process.Machine().Clock().Now()
	method := etcdMethodOf(a.Request)
	number := a.Number
	err := a.Err
	endpoint := s.options.etcdServers[0]
	s.process.Log(logLine(func() string {
		source := `"caller":"clientv3/retry_interceptor.go:61"`
		target := "endpoint://client/" + withoutScheme(endpoint)
		if release.LogsEtcdLoggerName {
			source = `"logger":"etcd-client","caller":"v3/retry_interceptor.go:65"`
			target = "etcd-endpoints://0xc00085c780/" + withoutScheme(endpoint)
		}
		methodField := ""
		if release.LogsEtcdMethod {
			methodField = `"method":"/etcdserverpb.` + method + `",`
		}
		return fmt.Sprintf(`{"level":"warn","ts":%q,%s,"msg":"retrying of unary invoker failed","target":%q,%s"attempt":%d,"error":%q}`,
			at.UTC().Format("2006-01-02T15:04:05.000000Z"), source, target, methodField, number, raft.FormatStatus(err))
	}))
}

// etcdMethodOf returns the gRPC service and method of a request that an API server sends to etcd.
func etcdMethodOf(request any) string {
	switch request.(type) {
	case *raft.TxnRequest:
		return "KV/Txn"
	case *raft.CompactionRequest:
		return "KV/Compact"
	case *raft.LeaseGrantRequest:
		return "Lease/LeaseGrant"
	}
	return "KV/Range"
}

func withoutScheme(url string) string {
	if _, address, ok := strings.Cut(url, "://"); ok {
		return address
	}
	return url
}

// logUnhandledError logs an error as apimachinery's HandleError does.
func (s *Server) logUnhandledError(text func() string) {
	structured := s.release.StructuredUnhandledErrors
	s.process.Log(logLine(func() string {
		if structured {
			return fmt.Sprintf(`"Unhandled Error" err=%q logger="UnhandledError"`, text())
		}
		return text()
	}))
}

const notAStatusMessage = "apiserver received an error that is not an metav1.Status: "

// logEtcdError logs an error of etcd that is passed on to a client (pkg/endpoints/handlers/responsewriters/status.go).
func (q *request) logEtcdError(err error) {
	if q.clientCall == nil {
		return
	}
	q.server.logUnhandledError(func() string {
		text := err.Error()
		if strings.HasPrefix(text, "etcdserver: ") {
			return fmt.Sprintf("%srpctypes.EtcdError{code:%#x, desc:%q}: %s", notAStatusMessage,
				grpcCodeNumber(raft.CodeOf(err)), text, text)
		}
		return notAStatusMessage + "&status.Error{s:(*status.Status)(0xc0041b6d10)}: " + text
	})
}

// grpcCodeNumber returns the number of a gRPC status code that etcd returns to API servers, or 2 (Unknown) for any other.
func grpcCodeNumber(code raft.Code) int {
	switch code {
	case raft.CodeInvalidArgument:
		return 3
	case raft.CodeNotFound:
		return 5
	case raft.CodeResourceExhausted:
		return 8
	case raft.CodeFailedPrecondition:
		return 9
	case raft.CodeOutOfRange:
		return 11
	case raft.CodeUnavailable:
		return 14
	case raft.CodeDataLoss:
		return 15
	}
	return 2
}

// logHandlerTimeout logs that a client's request has reached its deadline (pkg/server/filters/timeout.go).
func (q *request) logHandlerTimeout() {
	if q.clientCall == nil {
		return
	}
	const handlerTimeout = "http: Handler timeout"
	s := q.server
	s.logUnhandledError(func() string { return "apiserver was unable to write a JSON response: " + handlerTimeout })
	s.logUnhandledError(func() string {
		return fmt.Sprintf("%s&errors.errorString{s:%q}: %[2]s", notAStatusMessage, handlerTimeout)
	})
	verb, resource, namespace, name, subresource := q.Verb, q.Resource, q.Namespace, q.Name, q.Subresource
	structured := s.release.StructuredUnhandledErrors
	s.process.Log(logLine(func() string {
		const elapsed = 3 * time.Millisecond // recorded from a real server; ksim does not model the handler's running time
		r := &api.Request{Verb: verb, Resource: resource, Namespace: namespace, Name: name, Subresource: subresource}
		method := strings.ToUpper(controlplane.HTTPMethod(r))
		path := controlplane.RequestPath(r)
		if structured {
			return fmt.Sprintf(`"Post-timeout activity" logger="UnhandledError" timeElapsed=%q method=%q path=%q result=null`,
				elapsed, method, path)
		}
		return fmt.Sprintf("post-timeout activity - time-elapsed: %v, %s %q result: <nil>", elapsed, method, path)
	}))
}

// logWatchError logs the end of a watch on etcd (pkg/storage/etcd3/watcher.go).
func (s *Server) logWatchError(err error) {
	s.process.Log(logLine(func() string { return fmt.Sprint("watch chan error: ", err) }))
}

// logTerminatingWatchers logs that a watch cache closes its watches because it is reinitializing (pkg/storage/cacher/cacher.go).
func (s *Server) logTerminatingWatchers(r *api.Resource) {
	s.process.Log(logLine(func() string { return "Terminating all watchers from cacher " + r.String() }))
}
