//go:build js

// Command engine is ksim compiled for the browser. It runs in a web worker (see internal/ui/site/workers/worker.js), which
// forwards user input to it and receives the terminal UI lines to display. Messages in both directions are JSON; see
// request and reply.
//
// Styling is left to the page.
package main

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"syscall/js"
	"time"

	_ "ksim/internal/host/memory/tuned" // tunes the garbage collector
	"ksim/internal/live/session"
	"ksim/internal/plan/whatif"
	"ksim/internal/report/pages"
	"ksim/internal/report/story"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
)

// pageRequest is a message from the page. Exactly one field is set, apart from the fields that qualify ScenarioToOpen.
type pageRequest struct {
	ScenarioToOpen string            `json:"open"`    // scenario or moment to open, such as quorum-loss@7:12?seed=3
	StudentID      string            `json:"student"` // ID of the student doing the drill
	ExamName       string            `json:"exam"`    // name of the exam that the drill belongs to
	Files          map[string]string `json:"files"`   // contents of the files that ScenarioToOpen may use, by name
	ShowAsDemo     bool              `json:"watched"` // show the drill as a demonstration instead of starting it
	Key            string            `json:"key"`     // key name as used by the terminal UI: esc, ctrl-c, $
	InputText      string            `json:"text"`    // text that was typed or pasted in one piece
	Command        string            `json:"run"`     // a command to run, regardless of the current view
	Mouse          *mouseEvent       `json:"mouse"`
	ScreenSize     [2]int            `json:"size"`    // screen size in columns and lines
	PlaybackLink   string            `json:"film"`    // a moment whose run should be returned as playback data
	ClusterDump    string            `json:"cluster"` // dump of a real cluster, as printed by kubectl get -o yaml
	FailureTarget  string            `json:"lose"`    // part of the dumped cluster whose failure to simulate, such as zone/a
}

type mouseEvent struct {
	X     int    `json:"x"`
	Y     int    `json:"y"`
	Wheel string `json:"wheel"` // "up" or "down"; empty for a click
}

// pageReply is a message to the page. Unset fields are unchanged.
type pageReply struct {
	Ready bool `json:"ready,omitempty"` // the engine now accepts requests
	// changed screen lines by row, each as a list of [tone, text] pairs
	ChangedScreenLines map[int][][2]any `json:"lines,omitempty"`
	ShareLink          string           `json:"link,omitempty"` // link to the moment currently shown
	// the drill session so far, in the format that ksim grade reads
	SavedSession  string          `json:"typed,omitempty"`
	Grade         *drillGrade     `json:"grade,omitempty"`  // the drill's grade, once it is available
	ClipboardText string          `json:"copied,omitempty"` // text to copy to the clipboard
	Quit          bool            `json:"left,omitempty"`   // the user has quit
	ErrorMessage  string          `json:"wrong,omitempty"`  // error message of a failed request
	PlaybackLink  string          `json:"of,omitempty"`     // the moment that Playback was requested for
	Playback      *pages.Playback `json:"film,omitempty"`
	RunDigest     string          `json:"digest,omitempty"` // digest of the run that Playback shows

	Cluster        *clusterSummary          `json:"cluster,omitempty"` // summary of the cluster dump that was read
	FailureOutcome *whatif.DisruptionResult `json:"case,omitempty"`    // result of the simulated failure
}

type drillGrade struct {
	Score    int `json:"score"`
	MaxScore int `json:"max"`
}

// clusterSummary summarizes the dump of a real cluster.
type clusterSummary struct {
	Nodes             int      `json:"nodes"`
	Pods              int      `json:"pods"`
	PossibleFailures  []string `json:"losses"` // failures that can be simulated, largest first
	UnmodeledFeatures []string `json:"notModelled"`
}

func postReplyToPage(r pageReply) {
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // A reply contains only types that JSON can encode.
	}
	js.Global().Call("postMessage", string(text))
}

func main() {
	const most = 1024 // queue capacity. A heuristic: more input than anyone types during one frame.
	requests := make(chan pageRequest, most)
	js.Global().Set("onmessage", js.FuncOf(func(_ js.Value, args []js.Value) any {
		var r pageRequest
		if err := json.Unmarshal([]byte(args[0].Get("data").String()), &r); err != nil {
			postReplyToPage(pageReply{ErrorMessage: err.Error()})
			return nil
		}
		select {
		case requests <- r:
		default: // The queue is full; drop the request.
		}
		return nil
	}))
	postReplyToPage(pageReply{Ready: true})
	e := &pageBackend{requests: requests, screenSize: [2]int{100, 30}}
	for {
		e.handleRequest(<-requests)
		for e.pendingOpenRequest.ScenarioToOpen != "" {
			e.openSession(e.pendingOpenRequest)
		}
	}
}

// pageBackend handles the page's requests and displays one session at a time.
type pageBackend struct {
	requests           chan pageRequest
	screenSize         [2]int
	pendingOpenRequest pageRequest // pending request to open another session
	sentScreenLines    [][]cockpit.StyledText
	clusterDump        *dump.Dump // the cluster dump supplied by the user
	shareLink          string
	session            *session.Session
	sentDrillResult    *drill.Result // the drill result already sent to the page
}

// handleRequest handles a request that does not need an open session.
func (e *pageBackend) handleRequest(r pageRequest) {
	switch {
	case r.ScenarioToOpen != "":
		e.pendingOpenRequest = r
	case r.ScreenSize != [2]int{}:
		e.screenSize, e.sentScreenLines = r.ScreenSize, nil
	case r.PlaybackLink != "":
		postReplyOrError(func() (pageReply, error) { return buildPlaybackReply(r.PlaybackLink) })
	case r.ClusterDump != "":
		postReplyOrError(func() (pageReply, error) { return e.loadCluster(r.ClusterDump) })
	case r.FailureTarget != "" && e.clusterDump != nil:
		postReplyOrError(func() (pageReply, error) {
			const look = 10 * time.Minute // same duration as in ksim whatif
			result, err := whatif.Simulate(e.clusterDump, whatif.Disruption{Action: "lose", Target: r.FailureTarget}, look, nil)
			return pageReply{FailureOutcome: result}, err
		})
	}
}

// postReplyOrError posts the reply that find returns, or its error.
func postReplyOrError(find func() (pageReply, error)) {
	err := cli.CallRecoveringPanic(func() error {
		r, err := find()
		if err != nil {
			return err
		}
		postReplyToPage(r)
		return nil
	})
	if err != nil {
		postReplyToPage(pageReply{ErrorMessage: err.Error()})
	}
}

// loadCluster parses a cluster dump and lists the failures that can be simulated: zones first, then control plane
// nodes, then workers.
func (e *pageBackend) loadCluster(text string) (pageReply, error) {
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(text)}}, dump.Options{ParallelFor: cli.ParallelFor})
	if err != nil {
		return pageReply{}, err
	}
	if err := d.CheckClusterSpec(); err != nil {
		return pageReply{}, err
	}
	const most = 40 // maximum number of workers listed. A heuristic: more than a user will browse.
	e.clusterDump = d
	losses := slices.Concat(d.Zones(), d.ControlPlaneNodes(), d.MostCriticalWorkers(most))
	return pageReply{Cluster: &clusterSummary{Nodes: d.Nodes(), Pods: d.Pods, PossibleFailures: losses, UnmodeledFeatures: d.NotModelled}}, nil
}

// buildPlaybackReply runs a scenario up to the given moment and returns the playback data.
func buildPlaybackReply(word string) (pageReply, error) {
	loaded, err := (&cli.LoadOptions{}).LoadUpToTime(word)
	if err != nil {
		return pageReply{}, err
	}
	in := loaded[0]
	run, err := story.Simulate(in.Scenario, in.Moment.Seed, runner.Options{StopAt: in.Moment.StartAt})
	if err != nil {
		return pageReply{}, err
	}
	run.Sanitize()
	return pageReply{PlaybackLink: word, Playback: pages.NewPlayback(run).AddTimelineText(run), RunDigest: run.Result.Digest}, nil
}

// openSession displays a session until the user quits or opens another one.
func (e *pageBackend) openSession(r pageRequest) {
	e.pendingOpenRequest = pageRequest{}
	err := cli.CallRecoveringPanic(func() error {
		for _, name := range slices.Sorted(maps.Keys(r.Files)) {
			if err := os.WriteFile(name, []byte(r.Files[name]), 0o644); err != nil {
				return err
			}
		}
		s, err := (&cli.SessionOptions{Student: r.StudentID, Exam: r.ExamName, WatchOnly: r.ShowAsDemo}).OpenScenarioAtTime(r.ScenarioToOpen)
		if err != nil {
			return err
		}
		defer s.Close()
		c := cockpit.New(s, cockpit.OptionsFor(s, false)) // no questions here: the site's lesson pages ask them
		e.sentScreenLines = nil
		e.shareLink = ""
		e.session = s
		return cockpit.RunEventLoop(c, e.requests, nil, func(r pageRequest) { e.handleInput(c, r) }, func() { e.sendScreen(c) })
	})
	switch {
	case err != nil:
		postReplyToPage(pageReply{ErrorMessage: err.Error()})
	case e.pendingOpenRequest.ScenarioToOpen == "":
		postReplyToPage(pageReply{Quit: true})
	}
}

func (e *pageBackend) handleInput(c *cockpit.Cockpit, r pageRequest) {
	switch {
	case r.Key != "":
		c.HandleKey(r.Key)
	case r.InputText != "":
		c.Paste(r.InputText)
	case r.Command != "":
		c.TypeCommand(r.Command)
	case r.Mouse != nil:
		c.HandleMouse(r.Mouse.X, r.Mouse.Y, r.Mouse.Wheel)
	default:
		e.handleRequest(r)
		if r.ScenarioToOpen != "" {
			c.Close()
		}
	}
}

// sendScreen sends the changed screen lines to the page.
func (e *pageBackend) sendScreen(c *cockpit.Cockpit) {
	lines := c.RenderSpans(e.screenSize[0], e.screenSize[1])
	now := pageReply{ChangedScreenLines: map[int][][2]any{}, ClipboardText: c.TakeClipboard()}
	for y, line := range lines {
		if y < len(e.sentScreenLines) && slices.Equal(line, e.sentScreenLines[y]) {
			continue
		}
		pieces := [][2]any{}
		for _, p := range line {
			pieces = append(pieces, [2]any{p.Tone, p.Text})
		}
		now.ChangedScreenLines[y] = pieces
	}
	if link := c.ShareLink(); c.IsIdle() && link != e.shareLink {
		e.shareLink, now.ShareLink = link, link
		if e.session.Drill != nil {
			now.SavedSession = string(e.session.Save())
		}
	}
	if d := e.session.Drill; d != nil && d.Result != nil && d.Result != e.sentDrillResult {
		e.sentDrillResult, now.Grade = d.Result, &drillGrade{d.Result.Score, d.Result.Max}
	}
	e.sentScreenLines = lines
	if len(now.ChangedScreenLines) > 0 || now.ClipboardText != "" || now.ShareLink != "" || now.Grade != nil {
		postReplyToPage(now)
	}
}
