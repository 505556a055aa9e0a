// Package engine is ksim as a web page uses it. It runs the prompt of ksim shell and ksim drill, or the screen of ksim
// play, on the page's terminal emulator, and sends the page what it shows beside the terminal: the state of a drill,
// its grade, and the scene for the stage. It also simulates failures of a visitor's exported cluster, and grades the mock exam.
//
// The package knows nothing of browsers. cmd/ksim-wasm compiles it to WebAssembly, and passes its requests and replies
// as JSON. One goroutine does all the work: whichever function waits for the user also handles the requests that
// arrive in the meantime.
//
// Start reading at Serve, then runSession.
package engine

import (
	"slices"
	"strings"
	"time"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/pages"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
)

// engine runs sessions for a web page, one after another. It keeps the terminal and the user's cluster between them.
type engine struct {
	requests <-chan Request
	send     func(Reply)
	stopped  bool // the channel of requests is closed

	size        Size
	view        View                  // the view that the page wants
	nextSession *OpenRequest          // the session that the page wants; nil if it is the current one
	clusterCopy *scenario.ClusterCopy // the cluster that the user supplied; nil if there is none
	baseline    *whatif.Baseline      // the result of running clusterCopy with no failure; nil until the first failure is simulated

	output  strings.Builder // what has not been sent to the terminal yet
	midLine bool            // the last output did not end its line
}

// Serve handles requests until the channel is closed. It calls send for each reply.
func Serve(requests <-chan Request, send func(Reply)) {
	e := &engine{requests: requests, send: send, size: Size{Columns: 80, Rows: 24}}
	send(Reply{Ready: true})
	for !e.stopped {
		if open := e.nextSession; open != nil {
			e.nextSession = nil
			e.callAndReportError(func() error { return e.runSession(open) })
			continue
		}
		e.handle(e.receive())
	}
}

// receive sends the pending output, and waits for a request. It returns an empty one if there will be no more.
func (e *engine) receive() Request {
	e.flush()
	request, open := <-e.requests
	e.stopped = !open
	return request
}

// sessionIsOver reports whether the page has no more use for the current session.
func (e *engine) sessionIsOver() bool { return e.stopped || e.nextSession != nil }

// handle handles a request that is not input for a session, and ignores all others.
func (e *engine) handle(r Request) {
	switch {
	case r.Open != nil:
		e.nextSession = r.Open
	case r.Size != nil:
		e.size = Size{Columns: max(r.Size.Columns, 1), Rows: max(r.Size.Rows, 1)}
	case r.View != "":
		e.view = r.View
	case r.SceneLink != "":
		e.callAndReportError(func() error { return e.sendSceneForLink(r.SceneLink) })
	case r.GradeMockExam != nil:
		e.callAndReportError(func() error { return e.gradeMockExam(r.GradeMockExam) })
	case r.ClusterDump != "":
		e.callAndReportError(func() error { return e.loadCluster(r.ClusterDump) })
	case r.FailureTarget != "" && e.clusterCopy != nil:
		e.callAndReportError(func() error { return e.simulateFailure(r.FailureTarget) })
	}
}

// callAndReportError calls do, and sends the page its error or panic.
func (e *engine) callAndReportError(do func() error) {
	if err := cli.CallRecoveringPanic(do); err != nil {
		e.reply(Reply{Error: err.Error()})
	}
}

// Write adds text to the terminal's output. Lines end in a line feed alone.
func (e *engine) Write(text []byte) (int, error) {
	if len(text) > 0 {
		e.midLine = text[len(text)-1] != '\n' && !strings.HasSuffix(string(text), eraseScrollback)
	}
	return e.output.Write(text)
}

// flush sends the pending output to the terminal.
func (e *engine) flush() {
	if e.output.Len() > 0 {
		e.send(Reply{Output: e.output.String()})
		e.output.Reset()
	}
}

// reply sends a reply after the output that precedes it.
func (e *engine) reply(r Reply) {
	e.flush()
	e.send(r)
}

// sendSceneForLink runs a scenario up to the time in a link, and sends its scene and digest.
func (e *engine) sendSceneForLink(link string) error {
	loaded, err := (&cli.LoadOptions{}).LoadUpToTime(link)
	if err != nil {
		return err
	}
	in := loaded[0]
	run, err := story.Simulate(in.Scenario, in.ParsedArg.Seed, runner.Options{StopAt: in.ParsedArg.StartAt, TraceCauses: true})
	if err != nil {
		return err
	}
	run.Sanitize()
	e.reply(Reply{Scene: pages.NewScene(run), Digest: run.Result.Digest})
	return nil
}

// loadCluster parses a cluster dump and lists the failures that can be simulated: zones first, then control plane
// nodes, then workers.
func (e *engine) loadCluster(text string) error {
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(text)}}, dump.Options{ParallelFor: cli.ParallelFor})
	if err != nil {
		return err
	}
	if err := d.CheckClusterSpec(); err != nil {
		return err
	}
	const maxWorkers = 40 // The maximum number of workers offered as failure targets. A heuristic: more than a user will browse.
	e.clusterCopy = scenario.CopyOfDump(d)
	e.baseline = nil
	failures := slices.Concat(d.Zones(), d.ControlPlaneNodes(), d.MostCriticalWorkers(maxWorkers))
	notes := slices.Concat(d.NotModelled, d.Assumed)
	e.reply(Reply{Cluster: &ClusterSummary{Nodes: d.Nodes(), Pods: d.Pods, PossibleFailures: failures, UnmodeledFeatures: notes}})
	return nil
}

// simulateFailure simulates the loss of a zone or node of the user's cluster, and sends the outcome.
func (e *engine) simulateFailure(target string) error {
	const duration = 10 * time.Minute // how long to simulate after the failure; the same as the default of ksim whatif
	if e.baseline == nil {
		b, err := whatif.RunBaseline(e.clusterCopy, "", duration, nil)
		if err != nil {
			return err
		}
		e.baseline = b
	}
	result, err := whatif.Simulate(e.clusterCopy, e.baseline, whatif.Disruption{Action: "lose", Target: target}, duration, nil)
	if err != nil {
		return err
	}
	e.reply(Reply{FailureOutcome: &FailureOutcome{DisruptionResult: result, ExaminedCount: e.baseline.ExaminedWorkloadCount,
		NotExamined: e.baseline.NotExamined}})
	return nil
}
