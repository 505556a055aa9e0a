//go:build js

// Command engine is ksim in a browser. It runs in a worker of the page (see internal/ui/site/worker.js), which sends it
// what the reader does, and gets the lines of the cockpit to show. Messages are JSON, in both directions: request and
// reply say what they hold.
//
// It leaves out how things look: that is the page's part.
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

// request is what the page asks. One field is set, but for those that say more about Open.
type request struct {
	Open    string            `json:"open"`    // the scenario or the moment to show from now on: quorum-loss@7:12?seed=3
	Student string            `json:"student"` // whose drill it is
	Exam    string            `json:"exam"`    // that the drill belongs to
	Files   map[string]string `json:"files"`   // texts that Open may name, by file
	Watched bool              `json:"watched"` // the drill is only shown
	Key     string            `json:"key"`     // as the cockpit calls it: esc, ctrl-c, $
	Text    string            `json:"text"`    // typed or pasted at once
	Run     string            `json:"run"`     // a command to run, whatever is on the screen
	Mouse   *mouse            `json:"mouse"`
	Size    [2]int            `json:"size"`    // columns and lines to draw
	Film    string            `json:"film"`    // a moment whose run is wanted as data
	Cluster string            `json:"cluster"` // what kubectl get -o yaml has printed of a real one
	Lose    string            `json:"lose"`    // a part of that which is lost in a copy: zone/a
}

type mouse struct {
	X     int    `json:"x"`
	Y     int    `json:"y"`
	Wheel string `json:"wheel"` // up, down; "": a click
}

// reply is what the page is told. Fields that are not set have not changed.
type reply struct {
	Ready  bool             `json:"ready,omitempty"`  // requests are read from now on
	Lines  map[int][][2]any `json:"lines,omitempty"`  // that have changed, in pieces: tone and text
	Link   string           `json:"link,omitempty"`   // of what is shown
	Typed  string           `json:"typed,omitempty"`  // in a drill so far, as ksim grade takes it
	Grade  *grade           `json:"grade,omitempty"`  // of the drill, once it is graded
	Copied string           `json:"copied,omitempty"` // for the clipboard
	Left   bool             `json:"left,omitempty"`   // the reader has quit
	Wrong  string           `json:"wrong,omitempty"`  // why a request failed
	Of     string           `json:"of,omitempty"`     // the moment of the film
	Film   *pages.Film      `json:"film,omitempty"`
	Digest string           `json:"digest,omitempty"` // of its run

	Cluster *about       `json:"cluster,omitempty"` // that was read
	Case    *whatif.Case `json:"case,omitempty"`    // what the loss does
}

type grade struct {
	Score int `json:"score"`
	Max   int `json:"max"`
}

// about says what a real cluster has.
type about struct {
	Nodes       int      `json:"nodes"`
	Pods        int      `json:"pods"`
	Losses      []string `json:"losses"` // that can be tried, the largest first
	NotModelled []string `json:"notModelled"`
}

func post(r reply) {
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // it has nothing that JSON has not
	}
	js.Global().Call("postMessage", string(text))
}

func main() {
	const most = 1024 // requests that wait. chosen: nobody types so much while a frame is drawn
	requests := make(chan request, most)
	js.Global().Set("onmessage", js.FuncOf(func(_ js.Value, args []js.Value) any {
		var r request
		if err := json.Unmarshal([]byte(args[0].Get("data").String()), &r); err != nil {
			post(reply{Wrong: err.Error()})
			return nil
		}
		select {
		case requests <- r:
		default: // more than anybody means
		}
		return nil
	}))
	post(reply{Ready: true})
	e := &engine{requests: requests, size: [2]int{100, 30}}
	for {
		e.take(<-requests)
		for e.next.Open != "" {
			e.open(e.next)
		}
	}
}

// engine shows one session after another.
type engine struct {
	requests chan request
	size     [2]int
	next     request // that opens another session
	shown    [][]cockpit.Piece
	cluster  *dump.Dump // the reader's own
	link     string
	session  *session.Session
	graded   *drill.Result // that the page knows
}

// take answers a request for which no session is needed.
func (e *engine) take(r request) {
	switch {
	case r.Open != "":
		e.next = r
	case r.Size != [2]int{}:
		e.size, e.shown = r.Size, nil
	case r.Film != "":
		answer(func() (reply, error) { return film(r.Film) })
	case r.Cluster != "":
		answer(func() (reply, error) { return e.read(r.Cluster) })
	case r.Lose != "" && e.cluster != nil:
		answer(func() (reply, error) {
			const look = 10 * time.Minute // as ksim whatif does
			result, err := whatif.Play(e.cluster, whatif.Event{Set: "lose", To: r.Lose}, look, nil)
			return reply{Case: result}, err
		})
	}
}

// answer posts the reply that find returns, or its error.
func answer(find func() (reply, error)) {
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

// read reads a real cluster, and lists what can be lost in it: zones, then its control plane, then other nodes.
func (e *engine) read(text string) (reply, error) {
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(text)}}, dump.Options{Each: cli.SideBySide})
	if err != nil {
		return reply{}, err
	}
	if err := d.Check(); err != nil {
		return reply{}, err
	}
	const most = 40 // nodes. chosen: more than anybody looks through
	e.cluster = d
	losses := slices.Concat(d.Zones(), d.Masters(), d.Workers(most))
	return reply{Cluster: &about{Nodes: d.Nodes(), Pods: d.Pods, Losses: losses, NotModelled: d.NotModelled}}, nil
}

// film plays a moment, and returns its run as data.
func film(word string) (reply, error) {
	loaded, err := (&cli.Request{}).LoadPart(word)
	if err != nil {
		return reply{}, err
	}
	in := loaded[0]
	run, err := story.Play(in.Scenario, in.Moment.Seed, runner.Options{Until: in.Moment.At})
	if err != nil {
		return reply{}, err
	}
	run.Clean()
	return reply{Of: word, Film: pages.FilmOf(run).Tell(run), Digest: run.Result.Digest}, nil
}

// open shows a session until its reader quits, or asks for another.
func (e *engine) open(r request) {
	e.next = request{}
	err := cli.Safely(func() error {
		for _, name := range slices.Sorted(maps.Keys(r.Files)) {
			if err := os.WriteFile(name, []byte(r.Files[name]), 0o644); err != nil {
				return err
			}
		}
		s, err := (&cli.Driver{Student: r.Student, Exam: r.Exam, Watched: r.Watched}).Play(r.Open)
		if err != nil {
			return err
		}
		defer s.Close()
		c := cockpit.New(s, cockpit.ReaderOf(s, false)) // the lessons of the site ask
		e.shown, e.link, e.session = nil, "", s
		return cockpit.Drive(c, e.requests, nil, func(r request) { e.act(c, r) }, func() { e.show(c) })
	})
	switch {
	case err != nil:
		post(reply{Wrong: err.Error()})
	case e.next.Open == "":
		post(reply{Left: true})
	}
}

func (e *engine) act(c *cockpit.Cockpit, r request) {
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
		if e.take(r); r.Open != "" {
			c.Leave()
		}
	}
}

// show sends the lines that have changed.
func (e *engine) show(c *cockpit.Cockpit) {
	lines := c.Pieces(e.size[0], e.size[1])
	now := reply{Lines: map[int][][2]any{}, Copied: c.Copied()}
	for y, line := range lines {
		if y < len(e.shown) && slices.Equal(line, e.shown[y]) {
			continue
		}
		pieces := [][2]any{}
		for _, p := range line {
			pieces = append(pieces, [2]any{p.Tone, p.Text})
		}
		now.Lines[y] = pieces
	}
	if link := c.Link(); c.Still() && link != e.link {
		if e.link, now.Link = link, link; e.session.Drill != nil {
			now.Typed = string(e.session.Save())
		}
	}
	if d := e.session.Drill; d != nil && d.Result != nil && d.Result != e.graded {
		e.graded, now.Grade = d.Result, &grade{d.Result.Score, d.Result.Max}
	}
	if e.shown = lines; len(now.Lines) > 0 || now.Copied != "" || now.Link != "" || now.Grade != nil {
		post(now)
	}
}
