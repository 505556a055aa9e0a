package raft

import "errors"

// Code is the name of a gRPC status code.
type Code string

// The codes that etcd uses.
const (
	CodeCanceled           Code = "Canceled"
	CodeUnknown            Code = "Unknown"
	CodeInvalidArgument    Code = "InvalidArgument"
	CodeDeadlineExceeded   Code = "DeadlineExceeded"
	CodeNotFound           Code = "NotFound"
	CodeResourceExhausted  Code = "ResourceExhausted"
	CodeFailedPrecondition Code = "FailedPrecondition"
	CodeOutOfRange         Code = "OutOfRange"
	CodeUnimplemented      Code = "Unimplemented"
	CodeInternal           Code = "Internal"
	CodeUnavailable        Code = "Unavailable"
	CodeDataLoss           Code = "DataLoss"
)

// Error is the gRPC status of a failed request. etcd's own errors are package-level values that can be compared with
// ==.
type Error struct {
	Code        Code
	Text        string
	isEtcdError bool // clientv3 prints etcd's own errors without the gRPC prefix (api/v3rpc/rpctypes, EtcdError)
}

// Error returns the text that clientv3's caller sees.
func (e *Error) Error() string {
	if e.isEtcdError {
		return e.Text
	}
	return "rpc error: code = " + string(e.Code) + " desc = " + e.Text
}

// CodeOf returns the gRPC code of err. It returns Unknown if err neither is nor wraps an *Error, and "" if it is nil.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return CodeUnknown
}

func etcdError(code Code, text string) *Error { return &Error{code, "etcdserver: " + text, true} }

// etcd's errors, with their upstream texts and codes (api/v3rpc/rpctypes/error.go, v3.6).
var (
	ErrEmptyKey         = etcdError(CodeInvalidArgument, "key is not provided")
	ErrKeyNotFound      = etcdError(CodeInvalidArgument, "key not found")
	ErrValueProvided    = etcdError(CodeInvalidArgument, "value is provided")
	ErrLeaseProvided    = etcdError(CodeInvalidArgument, "lease is provided")
	ErrTooManyOps       = etcdError(CodeInvalidArgument, "too many operations in txn request")
	ErrDuplicateKey     = etcdError(CodeInvalidArgument, "duplicate key given in txn request")
	ErrCompacted        = etcdError(CodeOutOfRange, "mvcc: required revision has been compacted")
	ErrFutureRev        = etcdError(CodeOutOfRange, "mvcc: required revision is a future revision")
	ErrNoSpace          = etcdError(CodeResourceExhausted, "mvcc: database space exceeded")
	ErrLeaseNotFound    = etcdError(CodeNotFound, "requested lease not found")
	ErrLeaseExist       = etcdError(CodeFailedPrecondition, "lease already exists")
	ErrLeaseTTLTooLarge = etcdError(CodeOutOfRange, "too large lease TTL")

	ErrMemberExist            = etcdError(CodeFailedPrecondition, "member ID already exist")
	ErrPeerURLExist           = etcdError(CodeFailedPrecondition, "Peer URLs already exists")
	ErrMemberNotEnoughStarted = etcdError(CodeFailedPrecondition, "re-configuration failed due to not enough started members")
	ErrMemberBadURLs          = etcdError(CodeInvalidArgument, "given member URLs are invalid")
	ErrMemberNotFound         = etcdError(CodeNotFound, "member not found")
	ErrMemberNotLearner       = etcdError(CodeFailedPrecondition, "can only promote a learner member")
	ErrLearnerNotReady        = etcdError(CodeFailedPrecondition,
		"can only promote a learner member which is in sync with leader")
	ErrTooManyLearners = etcdError(CodeFailedPrecondition, "too many learner members in cluster")

	ErrRequestTooLarge        = etcdError(CodeInvalidArgument, "request is too large")
	ErrTooManyRequests        = etcdError(CodeResourceExhausted, "too many requests")
	ErrNoLeader               = etcdError(CodeUnavailable, "no leader")
	ErrNotLeader              = etcdError(CodeFailedPrecondition, "not leader")
	ErrLeaderChanged          = etcdError(CodeUnavailable, "leader changed")
	ErrNotCapable             = etcdError(CodeFailedPrecondition, "not capable")
	ErrStopped                = etcdError(CodeUnavailable, "server stopped")
	ErrTimeout                = etcdError(CodeUnavailable, "request timed out")
	ErrTimeoutLeaderFail      = etcdError(CodeUnavailable, "request timed out, possibly due to previous leader failure")
	ErrTimeoutConnectionLost  = etcdError(CodeUnavailable, "request timed out, possibly due to connection lost")
	ErrTimeoutWaitApplied     = etcdError(CodeUnavailable, "request timed out, waiting for the applied index took too long")
	ErrUnhealthy              = etcdError(CodeUnavailable, "unhealthy cluster")
	ErrCorrupt                = etcdError(CodeDataLoss, "corrupt cluster")
	ErrNotSupportedForLearner = etcdError(CodeFailedPrecondition, "rpc not supported for learner")
	ErrBadLeaderTransferee    = etcdError(CodeFailedPrecondition, "bad leader transferee")
)

// Errors that come from gRPC rather than etcd.
var (
	// ErrDeadline is returned for a request whose deadline expired before it was answered.
	ErrDeadline = &Error{CodeDeadlineExceeded, "context deadline exceeded", false}
	// errDeadlineWithoutCode is how a member before v3.5.10 reports that its own deadline has expired. Its gRPC library (v1.41 or
	// older) gives every plain error the code Unknown, so clients do not retry it.
	errDeadlineWithoutCode = &Error{CodeUnknown, "context deadline exceeded", false}
	// ErrCanceled is returned for a watch or request that was canceled.
	ErrCanceled = &Error{CodeCanceled, "context canceled", false}
)

// FormatStatus formats an error as gRPC does, including its code. This is the form that clients log.
func FormatStatus(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return "rpc error: code = " + string(e.Code) + " desc = " + e.Text
	}
	return err.Error()
}
