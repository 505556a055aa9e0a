package film

// Step is one thing that happens in a run, with the sentence that explains it and the animation segments that show it. The steps of a run
// are in order of time, and no step comes before its cause.
type Step struct {
	// ID names the step, such as "not-ready/worker-1". A scenario uses it to reword the step.
	ID       string `json:"id"`
	Lens     Lens   `json:"lens"`
	Sentence string `json:"sentence"`         // what happens, in one sentence
	Reason   string `json:"reason,omitempty"` // why it happens, in one sentence
	// IsUserAction marks what a person did, such as pulling a plug. Such a step is shown whichever topic the viewer selects.
	IsUserAction bool `json:"action,omitempty"`
	// OnlyInOwnLens marks a step that is left out of the default playback and shown only when the viewer selects its lens. An example is normal
	// operation in a lens that is not the run's main topic. The default playback shows all other steps, each in its own lens.
	OnlyInOwnLens bool     `json:"aside,omitempty"`
	Command       *Command `json:"command,omitempty"`
	Shots         []Shot   `json:"shots"` // at least one, in order of time
	// StillFrameAt is the time of the run that best illustrates the sentence. The picture at that time is shown when animation is turned off.
	StillFrameAt float64 `json:"still"`
	// Focus lists what the sentence is about: machines by name, components as endpoints, and pods as "pod/NAMESPACE/NAME". The picture
	// does not dim them, and draws them individually rather than as part of a group, as far as it has room.
	Focus []string `json:"focus,omitempty"`
}

// Command is a command of the scenario with the output that it had in the run.
type Command struct {
	Text     string   `json:"text"`
	Output   []string `json:"output,omitempty"`   // one element for each line
	Deciding []int    `json:"deciding,omitempty"` // indexes of the Output lines to highlight
}

// Shot is a stretch of a run that is played at one pace.
//
// There are two kinds of shots. In a "hop", the listed messages travel together and take the same time on the screen,
// however long they really took. In a "wait", the clock runs evenly, timers count down, and the periodic messages of the
// step's lens pass in the background.
type Shot struct {
	From     float64 `json:"from"`
	To       float64 `json:"to"`
	Seconds  float64 `json:"seconds"`            // how long this animation segment takes to play
	Messages []int   `json:"messages,omitempty"` // indexes into Recording.Messages; empty for a wait
}

// FollowsMessages reports whether this animation segment follows particular messages.
func (s *Shot) FollowsMessages() bool { return len(s.Messages) > 0 }
