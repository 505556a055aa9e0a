package api

import "time"

// The delay before a failed volume operation is retried begins at VolumeRetryInitialDelay and doubles up to VolumeRetryMaxDelay. The
// kubelet's mounts and the attach-detach controller share these values (pkg/util/goroutinemap/exponentialbackoff, v1.36).
const (
	VolumeRetryInitialDelay = 500 * time.Millisecond
	VolumeRetryMaxDelay     = 2*time.Minute + 2*time.Second
)
