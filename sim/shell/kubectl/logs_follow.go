package kubectl

import (
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// kubeletWriteTimeout is the longest time for which a kubelet streams a response (pkg/kubelet/server/server.go).
const kubeletWriteTimeout = 4 * time.Hour

// logStream prints, and optionally follows, the log of one container.
type logStream struct {
	*kubectl
	pod       *corev1.Pod
	container string
	attached  bool // the output is read through the attach subresource
	lastChunk containerd.LogChunk
}

// printInitial prints the part of the log that the flags select.
func (s *logStream) printInitial() error {
	options, err := s.logOptions()
	if err != nil {
		return err
	}
	if s.boolFlag("follow") {
		return s.startFollowing(options)
	}
	text, err := s.callPodSubresource(s.pod, "log", s.container, options)
	s.write(text)
	return err
}

// startFollowing prints the first part of a followed log. Since v1.36, kubectl repeats a rejected request every second, which
// gives the container time to start.
func (s *logStream) startFollowing(options url.Values) error {
	deadline := s.proc.Now().Add(s.podRunningTimeout())
	for {
		err := s.printNext(options)
		_, rejected := errors.AsType[*apierrors.StatusError](err)
		if !rejected || !s.clientRelease().Kubectl.LogsFollowRetries || s.boolFlag("ignore-errors") {
			return err
		}
		s.Failf(0, "%v", err)
		s.proc.Sleep(max(min(time.Second, deadline.Sub(s.proc.Now())), 0))
		if s.proc.Now() >= deadline {
			return errors.New("context deadline exceeded")
		}
	}
}

// printNext waits for the next part of the log and prints it.
func (s *logStream) printNext(options url.Values) error {
	options.Set("follow", "true")
	subresource := "log"
	if s.attached {
		subresource = "attach"
	}
	text, err := s.callPodSubresource(s.pod, subresource, s.container, options)
	if err != nil {
		return err
	}
	if text == "" { // the pod is not scheduled, so it has no log
		s.lastChunk.Ended = true
		return nil
	}
	s.lastChunk = containerd.LogChunk{}
	err = json.Unmarshal([]byte(text), &s.lastChunk)
	s.write(s.lastChunk.Text)
	return err
}

func (s *logStream) write(text string) {
	if !s.boolFlag("prefix") && !s.boolFlag("all-pods") {
		s.Printf("%s", text)
		return
	}
	for line := range strings.Lines(text) {
		s.Printf("[pod/%s/%s] %s", s.pod.Name, s.container, line)
	}
}

// follow prints new log output until the container exits, the output is closed or the deadline passes.
func (s *logStream) follow(out *closeDetectingWriter, deadline sim.Time) error {
	for !s.lastChunk.Ended && !out.closed && s.proc.Now() < deadline {
		options := url.Values{"run": {s.lastChunk.ContainerID}, "seen": {strconv.Itoa(s.lastChunk.LinesDelivered)},
			"wait": {deadline.Sub(s.proc.Now()).String()}}
		if s.boolFlag("timestamps") {
			options.Set("timestamps", "true")
		}
		err := s.printNext(options)
		switch {
		case api.IsNotFound(err): // the pod was deleted between two requests, which ends the log
			return nil
		case isConnectionClosed(err) && s.attached:
			return s.closedStreamError()
		case isConnectionClosed(err):
			return s.applyIgnoreErrorsFlag(io.ErrUnexpectedEOF)
		case errors.Is(err, hardware.ErrConnectionLost):
			return s.applyIgnoreErrorsFlag(errors.New(hardware.ErrConnectionLost.Error()))
		case err != nil:
			return s.applyIgnoreErrorsFlag(err)
		}
	}
	return nil
}

// followLogs follows several logs concurrently until all containers exit, the output is closed, or the kubelet ends the
// response.
func (k *kubectl) followLogs(streams []*logStream) error {
	deadline := min(k.deadlineAfter(k.timeout), k.proc.Now().Add(kubeletWriteTimeout))
	out := &closeDetectingWriter{out: k.Stdout}
	k.Stdout = out
	ended := make([]*sim.Future[struct{}], len(streams))
	for i, s := range streams {
		own := *k
		s.kubectl, ended[i] = &own, sim.NewFuture[struct{}]()
		k.proc.Scope().Go("follow a log", func(p *sim.Proc) {
			own.proc = p
			ended[i].Resolve(struct{}{}, s.follow(out, deadline))
		})
	}
	for _, f := range ended {
		if _, err := f.Await(k.proc, sim.NoTimeout); err != nil {
			return err
		}
	}
	if out.closed {
		return &exitError{status: exitCodeBrokenPipe}
	}
	return nil
}
