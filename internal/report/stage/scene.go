// Package stage draws the moving picture of a run: its machines, what runs on them, and the messages and timers that
// change them.
//
// All layout and wording is decided here, and the result is a display list, the Scene. Script plays a Scene in a browser,
// and WriteSVG turns it into an animation without scripts. Neither knows anything about Kubernetes.
//
// A scene is made in four stages:
//
//  1. The type pictureParts (parts.go) decides which parts there are, and what each says at each time. It has no coordinates.
//  2. The storyboard (storyboard.go) chooses the messages that travel in each shot.
//  3. A layout (layout.go) gives each part a box, once for wide screens and once for phones.
//  4. Drawing (picture.go) turns parts into shapes, routes wires around all text, and finds free room for labels.
//
// Start reading at NewScene.
package stage

import (
	_ "embed"

	"ksim/internal/report/film"
)

// Script is the JavaScript that defines createStage, which plays a Scene.
//
//go:embed stage.js
var Script string

// StyleSheet is the style sheet of the player and its picture. It needs the variables of package theme.
var StyleSheet = playerStyles + pictureStyles

//go:embed stage.css
var playerStyles string

//go:embed picture.css
var pictureStyles string

// Scene is everything that a player needs to show a run. It is passed to createStage as JSON. Times are seconds of the run.
type Scene struct {
	Length float64      `json:"length"`
	Lenses []LensChoice `json:"lenses"`
	Steps  []Step       `json:"steps"`
	Loops  []Loop       `json:"loops"`
	// Elements are the things in the picture, from back to front.
	Elements []Element `json:"elements"`
	Wide     *Picture  `json:"wide"`
	Narrow   *Picture  `json:"narrow"`
}

// LensChoice is a lens (a topic by which messages are filtered) with the name that the player shows for it.
type LensChoice struct {
	Lens film.Lens `json:"lens"`
	Name string    `json:"name"`
}

// Step is a film.Step that is ready to be played.
type Step struct {
	ID            string        `json:"id"`
	Lens          film.Lens     `json:"lens"`
	Sentence      string        `json:"sentence"`
	Reason        string        `json:"reason,omitempty"`
	IsUserAction  bool          `json:"action,omitempty"`
	OnlyInOwnLens bool          `json:"aside,omitempty"` // the step is played only if the viewer selects its topic (lens)
	Command       *film.Command `json:"command,omitempty"`
	Shots         []Shot        `json:"shots"`
	// StillFrame is the step's static picture. It has no duration, and its messages are drawn as arrows.
	StillFrame Shot `json:"still"`
	// Focus lists the elements that the step is about. They are not dimmed, whichever view is selected.
	Focus []int `json:"focus,omitempty"`
}

// Shot is a stretch of the run that is played at one pace.
type Shot struct {
	From    float64 `json:"from"`
	To      float64 `json:"to"`
	Seconds float64 `json:"seconds"` // how long this animation segment takes to play
	// MovingFraction is the fraction of Seconds during which the run's clock advances. For the rest, the picture stands still at the time To.
	MovingFraction float64  `json:"moving"`
	Pace           string   `json:"pace,omitempty"`     // such as "50× faster"
	Decimals       int      `json:"decimals,omitempty"` // number of decimal places in the clock's seconds
	Flights        []Flight `json:"flights,omitempty"`
}

// Loop is an animation of the periodic requests in an interval in which nothing else changes. The player repeats it while idle.
type Loop struct {
	From    float64  `json:"from"`
	To      float64  `json:"to"`
	Seconds float64  `json:"seconds"` // how long the animation takes to play once
	Flights []Flight `json:"flights"`
}

// Flight is the animation of one message. Its times are seconds on the screen since its animation segment (shot) or loop began.
type Flight struct {
	Route     int       `json:"route"`           // index into Picture.Routes
	Style     string    `json:"style"`           // CSS class
	Lens      film.Lens `json:"lens,omitempty"`  // the only view (lens) that shows the message; "" for all
	Label     int       `json:"label,omitempty"` // index into Picture.Labels; 0 means no label
	DepartsAt float64   `json:"departs"`
	ArrivesAt float64   `json:"arrives"`
	FadesAt   float64   `json:"fades"`
}

// Element is a thing in the picture, whose appearance changes over time.
type Element struct {
	Machine       string      `json:"machine,omitempty"` // the name of the machine box that the element belongs to
	IsClickable   bool        `json:"button,omitempty"`  // the element is the clickable outline of a single machine
	Behind        bool        `json:"behind,omitempty"`  // the element is drawn behind the moving messages
	HighlightedIn []film.Lens `json:"lit,omitempty"`     // the views (lenses) in which the element is not dimmed; empty means all
	VisibleIn     []film.Lens `json:"only,omitempty"`    // the views (lenses) in which the element is visible; empty means all
	// ChangeTimes lists the times at which the element switches to its next drawing. The first is 0.
	ChangeTimes []float64 `json:"changes"`
	// Countdowns is set only for a timer. Each entry holds three times: when the countdown is first shown, its start and its deadline.
	Countdowns [][3]float64 `json:"countdowns,omitempty"`
}

// Picture is the geometry of a scene for one width of the screen. All text in its markup is escaped.
type Picture struct {
	Width    float64     `json:"width"`
	Height   float64     `json:"height"`
	Elements []Placement `json:"elements"` // one for each of Scene.Elements
	Drawings []string    `json:"drawings"` // SVG markup; the first is empty
	Routes   []Route     `json:"routes"`
	Labels   []string    `json:"labels"` // SVG markup
}

// Placement says where an element is, and how it is drawn.
type Placement struct {
	X        float64 `json:"x,omitempty"`
	Y        float64 `json:"y,omitempty"`
	Drawings []int   `json:"drawings"` // indexes into Picture.Drawings, one for each of Element.ChangeTimes
	Gauge    *Gauge  `json:"gauge,omitempty"`
}

// Gauge is the moving part of a timer: a line that shrinks as the timer runs out, and the remaining seconds. Its coordinates are relative
// to its element.
type Gauge struct {
	Path  string  `json:"path"`
	X     float64 `json:"x"`
	Y     float64 `json:"y"`
	Class string  `json:"class"` // CSS class of the text that shows the remaining seconds
}

// Route is the path along which a Flight travels.
type Route struct {
	Path string `json:"path"` // SVG path data
	End  string `json:"end"`  // SVG markup of the arrowhead, or of the cross if the message is lost
}

// NewScene returns the scene that shows the steps of a recorded run. The same input always gives the same scene.
func NewScene(recording *film.Recording, steps []film.Step) *Scene {
	pictureParts := newPictureParts(recording, steps)
	board := newStoryboard(pictureParts)
	scene := &Scene{
		Length: recording.Length,
		Lenses: []LensChoice{
			{film.LensWrite, "A write"},
			{film.LensRaft, "Raft"},
			{film.LensLeases, "Leases"},
			{film.LensHeartbeats, "Node heartbeats"},
			{film.LensTraffic, "User traffic"},
		},
		Steps:    board.steps,
		Loops:    board.loops,
		Elements: []Element{},
		Wide:     newCanvas(newLayout(pictureParts, wideFormat)).picture(board),
		Narrow:   newCanvas(newLayout(pictureParts, narrowFormat)).picture(board),
	}
	for _, p := range pictureParts.parts {
		scene.Elements = append(scene.Elements, p.element())
	}
	return scene
}
