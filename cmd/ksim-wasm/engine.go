//go:build js

// Command engine is ksim compiled for the browser. It runs in a web worker (see internal/ui/site/worker.js), which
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

// request is a message from the page. Exactly one field is set, apart from the fields that qualify Open.
type request struct {
	Open    string            `json:"open"`    // scenario or moment to open, such as quorum-loss@7:12?seed=3
	Student string            `json:"student"` // ID of the student doing the drill
	Exam    string            `json:"exam"`    // name of the exam that the drill belongs to
	Files   map[string]string `json:"files"`   // contents of the files that Open may refer to, by file name
	Watched bool              `json:"watched"` // show the drill as a demonstration instead of starting it
	Key     string            `json:"key"`     // key name as used by the terminal UI: esc, ctrl-c, $
	Text    string            `json:"text"`    // text that was typed or pasted in one piece
	Run     string            `json:"run"`     // a command to run, regardless of the current view
	Mouse   *mouse            `json:"mouse"`
	Size    [2]int            `json:"size"`    // screen size in columns and lines
	Film    string            `json:"film"`    // a moment whose run should be returned as playback data
	Cluster string            `json:"cluster"` // dump of a real cluster, as printed by kubectl get -o yaml
	Lose    string            `json:"lose"`    // part of the dumped cluster whose failure to simulate, such as zone/a
}

type mouse struct {
	X     int    `json:"x"`
	Y     int    `json:"y"`
	Wheel string `json:"wheel"` // "up" or "down"; empty for a click
}

// reply is a message to the page. Unset fields are unchanged.
type reply struct {
	Ready bool `json:"ready,omitempty"` // the engine now accepts requests
	// changed screen lines by row, each as a list of [tone, text] pairs
	Lines        map[int][][2]any `json:"lines,omitempty"`
	Link         string           `json:"link,omitempty"`   // link to the moment currently shown
	SavedSession string           `json:"typed,omitempty"`  // the drill session so far, in the format that ksim grade reads
	Grade        *grade           `json:"grade,omitempty"`  // the drill's grade, once it is available
	Copied       string           `json:"copied,omitempty"` // text to copy to the clipboard
	Quit         bool             `json:"left,omitempty"`   // the user has quit
	Wrong        string           `json:"wrong,omitempty"`  // error message of a failed request
	FilmMoment   string           `json:"of,omitempty"`     // the moment that Film was requested for
	Film         *pages.Film      `json:"film,omitempty"`
	Digest       string           `json:"digest,omitempty"` // digest of the run that Film shows

	Cluster *clusterSummary `json:"cluster,omitempty"` // summary of the cluster dump that was read
	Case    *whatif.Case    `json:"case,omitempty"`    // result of the simulated failure
}

type grade struct {
	Score int `json:"score"`
	Max   int `json:"max"`
}

// clusterSummary summarizes the dump of a real cluster.
type clusterSummary struct {
	Nodes       int      `json:"nodes"`
	Pods        int      `json:"pods"`
	Losses      []string `json:"losses"` // failures that can be simulated, largest first
	NotModelled []string `json:"notModelled"`
}

func post(r reply) {
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // A reply contains only types that JSON can encode.
	}
	js.Global().Call("postMessage", string(text))
}

func main() {
	const most = 1024 // queue capacity. A heuristic: more input than anyone types during one frame.
	requests := make(chan request, most)
	js.Global().Set("onmessage", js.FuncOf(func(_ js.Value, args []js.Value) any {
		var r request
		if err := json.Unmarshal([]byte(args[0].Get("data").String()), &r); err != nil {
			post(reply{Wrong: err.Error()})
			return nil
		}
		select {
		case requests <- r:
		default: // The queue is full; drop the request.
		}
		return nil
	}))
	post(reply{Ready: true})
	e := &engine{requests: requests, size: [2]int{100, 30}}
	for {
		e.handleRequest(<-requests)
		for e.pendingOpen.Open != "" {
			e.open(e.pendingOpen)
		}
	}
}

// engine handles the page's requests and displays one session at a time.
type engine struct {
	requests    chan request
	size        [2]int
	pendingOpen request // pending request to open another session
	sentLines   [][]cockpit.Span
	cluster     *dump.Dump // the cluster dump supplied by the user
	link        string
	session     *session.Session
	sentResult  *drill.Result // the drill result already sent to the page
}

// handleRequest handles a request that does not need an open session.
func (e *engine) handleRequest(r request) {
	switch {
	case r.Open != "":
		e.pendingOpen = r
	case r.Size != [2]int{}:
		e.size, e.sentLines = r.Size, nil
	case r.Film != "":
		respond(func() (reply, error) { return buildFilm(r.Film) })
	case r.Cluster != "":
		respond(func() (reply, error) { return e.loadCluster(r.Cluster) })
	case r.Lose != "" && e.cluster != nil:
		respond(func() (reply, error) {
			const look = 10 * time.Minute // same duration as in ksim whatif
			result, err := whatif.Simulate(e.cluster, whatif.Disruption{Action: "lose", Target: r.Lose}, look, nil)
			return reply{Case: result}, err
		})
	}
}

// respond posts the reply that find returns, or its error.
func respond(find func() (reply, error)) {
	err := cli.Safely(func() error {
		r, err := find()
		if err != nil {
			return err
		}
		post(r)
		return nil
	})
	if err != nil {
		post(reply{Wrong: err.Error()})
	}
}

// loadCluster parses a cluster dump and lists the failures that can be simulated: zones first, then control plane
// nodes, then workers.
func (e *engine) loadCluster(text string) (reply, error) {
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(text)}}, dump.Options{Each: cli.ParallelFor})
	if err != nil {
		return reply{}, err
	}
	if err := d.Check(); err != nil {
		return reply{}, err
	}
	const most = 40 // maximum number of workers listed. A heuristic: more than a user will browse.
	e.cluster = d
	losses := slices.Concat(d.Zones(), d.ControlPlaneNodes(), d.Workers(most))
	return reply{Cluster: &clusterSummary{Nodes: d.Nodes(), Pods: d.Pods, Losses: losses, NotModelled: d.NotModelled}}, nil
}

// buildFilm runs a scenario up to the given moment and returns the playback data.
func buildFilm(word string) (reply, error) {
	loaded, err := (&cli.Request{}).LoadPart(word)
	if err != nil {
		return reply{}, err
	}
	in := loaded[0]
	run, err := story.Simulate(in.Scenario, in.Moment.Seed, runner.Options{Until: in.Moment.At})
	if err != nil {
		return reply{}, err
	}
	run.Sanitize()
	return reply{FilmMoment: word, Film: pages.NewFilm(run).AddStory(run), Digest: run.Result.Digest}, nil
}

// open displays a session until the user quits or opens another one.
func (e *engine) open(r request) {
	e.pendingOpen = request{}
	err := cli.Safely(func() error {
		for _, name := range slices.Sorted(maps.Keys(r.Files)) {
			if err := os.WriteFile(name, []byte(r.Files[name]), 0o644); err != nil {
				return err
			}
		}
		s, err := (&cli.SessionOptions{Student: r.Student, Exam: r.Exam, WatchOnly: r.Watched}).OpenMoment(r.Open)
		if err != nil {
			return err
		}
		defer s.Close()
		c := cockpit.New(s, cockpit.OptionsFor(s, false)) // no questions here: the site's lesson pages ask them
		e.sentLines = nil
		e.link = ""
		e.session = s
		return cockpit.RunEventLoop(c, e.requests, nil, func(r request) { e.handleInput(c, r) }, func() { e.sendScreen(c) })
	})
	switch {
	case err != nil:
		post(reply{Wrong: err.Error()})
	case e.pendingOpen.Open == "":
		post(reply{Quit: true})
	}
}

func (e *engine) handleInput(c *cockpit.Cockpit, r request) {
	switch {
	case r.Key != "":
		c.Key(r.Key)
	case r.Text != "":
		c.Paste(r.Text)
	case r.Run != "":
		c.Type(r.Run)
	case r.Mouse != nil:
		c.Mouse(r.Mouse.X, r.Mouse.Y, r.Mouse.Wheel)
	default:
		e.handleRequest(r)
		if r.Open != "" {
			c.Close()
		}
	}
}

// sendScreen sends the changed screen lines to the page.
func (e *engine) sendScreen(c *cockpit.Cockpit) {
	lines := c.RenderSpans(e.size[0], e.size[1])
	now := reply{Lines: map[int][][2]any{}, Copied: c.TakeClipboard()}
	for y, line := range lines {
		if y < len(e.sentLines) && slices.Equal(line, e.sentLines[y]) {
			continue
		}
		pieces := [][2]any{}
		for _, p := range line {
			pieces = append(pieces, [2]any{p.Tone, p.Text})
		}
		now.Lines[y] = pieces
	}
	if link := c.Link(); c.IsIdle() && link != e.link {
		e.link, now.Link = link, link
		if e.session.Drill != nil {
			now.SavedSession = string(e.session.Save())
		}
	}
	if d := e.session.Drill; d != nil && d.Result != nil && d.Result != e.sentResult {
		e.sentResult, now.Grade = d.Result, &grade{d.Result.Score, d.Result.Max}
	}
	e.sentLines = lines
	if len(now.Lines) > 0 || now.Copied != "" || now.Link != "" || now.Grade != nil {
		post(now)
	}
}
