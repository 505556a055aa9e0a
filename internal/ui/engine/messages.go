package engine

import (
	"ksim/internal/plan/whatif"
	"ksim/internal/report/stage"
)

// Request is a message from the page. Exactly one field is set.
type Request struct {
	Open               *OpenRequest `json:"open"`
	Size               *Size        `json:"size"`
	Keys               string       `json:"keys"`    // what the terminal emulator sends for a key, a click or pasted text
	Command            string       `json:"command"` // a command to run as if the user had typed it
	ToggleMachinePower string       `json:"plug"`    // a machine to power off or on, by typing the fault command for it
	View               View         `json:"view"`    // the view to switch to
	EditedText         *string      `json:"edited"`  // the text that was last saved in the editor, which has now been closed

	SceneLink     string `json:"scene"`   // a link to a moment in a scenario; the engine simulates up to it and replies with the scene and digest
	ClusterDump   string `json:"cluster"` // the objects of a real cluster, as printed by kubectl get -o yaml
	FailureTarget string `json:"lose"`    // the zone or node of the dumped cluster whose failure to simulate, such as zone/a

	GradeMockExam *MockExamAttempt `json:"gradeMockExam"`
}

// OpenRequest starts a session, and ends the one before it.
type OpenRequest struct {
	Link    string            `json:"link"`    // a scenario or a moment, such as quorum-loss@7:12?seed=3
	Files   map[string]string `json:"files"`   // the files that the scenario needs, by name
	History []string          `json:"history"` // the commands of earlier sessions, oldest first
	// Drill starts the scenario as a graded exercise, like ksim drill. Otherwise a plain shell is opened on the scenario's
	// cluster, unless Link holds the commands of an exercise that was begun earlier.
	Drill   bool   `json:"drill"`
	Student string `json:"student"` // the ID of the student who does the drill
	Exam    string `json:"exam"`    // the name of the exam that the drill belongs to
	// MockExam is set if the session is an incident of the mock exam, which is graded only when the whole exam ends. Link is "" if the
	// incident has not been started yet.
	MockExam *MockExamDrill `json:"mockExam"`
}

// MockExamDrill identifies an incident of the mock exam.
type MockExamDrill struct {
	Seed  uint64 `json:"seed"` // the seed of the whole exam
	Index int    `json:"index"`
}

// MockExamAttempt is what was typed in a mock exam.
type MockExamAttempt struct {
	Seed     uint64   `json:"seed"`
	Sessions []string `json:"sessions"` // DrillState.Session for each incident; "" if it was not begun
}

// Size is the size of the terminal.
type Size struct {
	Columns int `json:"columns"`
	Rows    int `json:"rows"`
}

// View is what the terminal shows of a session.
type View string

// The views.
const (
	ViewPrompt  View = "prompt"  // the prompt of ksim shell or ksim drill
	ViewCockpit View = "cockpit" // the screen of ksim play
)

// Reply is a message to the page. Only the fields that apply to it are set.
type Reply struct {
	Ready     bool         `json:"ready,omitempty"`  // the engine accepts requests
	Output    string       `json:"output,omitempty"` // text and escape sequences for the terminal emulator
	View      View         `json:"view,omitempty"`   // the view that the terminal is switching to
	State     *State       `json:"state,omitempty"`
	Journal   *State       `json:"journal,omitempty"` // a checkpoint to resume from, sent while a command or the cockpit's clock is running
	History   []string     `json:"history,omitempty"` // all remembered commands, oldest first
	Edit      *EditRequest `json:"edit,omitempty"`
	Clipboard string       `json:"clipboard,omitempty"` // text to copy
	Grade     *Grade       `json:"grade,omitempty"`
	Ended     bool         `json:"ended,omitempty"`  // the session accepts no more commands
	Error     string       `json:"error,omitempty"`  // why a request failed
	Status    string       `json:"status,omitempty"` // what the engine is busy with, until the next State

	MockExamResult *MockExamResult `json:"mockExamResult,omitempty"`

	Scene  *stage.Scene `json:"scene,omitempty"`  // the animation of the session so far, or of the run that the page requested
	Digest string       `json:"digest,omitempty"` // a hash of all events of the run that Request.SceneLink asked for

	Cluster        *ClusterSummary `json:"cluster,omitempty"`
	FailureOutcome *FailureOutcome `json:"case,omitempty"`
}

// FailureOutcome is the impact of one failure on the user's cluster, and the workloads that could not be examined.
type FailureOutcome struct {
	*whatif.DisruptionResult
	ExaminedCount int                  `json:"examinedCount"` // how many workloads were examined
	NotExamined   []whatif.NotExamined `json:"notExamined"`
}

// State describes a session between two commands or, as a Reply.Journal, during one.
type State struct {
	Link  string      `json:"link"` // a link that reopens the session in its current state
	Drill *DrillState `json:"drill,omitempty"`
	// The mock exam incident that the session belongs to, copied from OpenRequest; nil if there is none.
	MockExam *MockExamDrill `json:"mockExam,omitempty"`
}

// DrillState is what a learner may know about a drill in progress.
type DrillState struct {
	Task     string   `json:"task"` // the learner's instructions, in Markdown; they can differ between students
	TimeLeft string   `json:"timeLeft"`
	Hints    []string `json:"hints"`   // the hints given so far
	Session  string   `json:"session"` // what was typed, as ksim grade reads it
	Empty    bool     `json:"empty"`   // no command for the cluster was typed
	Done     bool     `json:"done"`
}

// Grade is the result of a drill.
type Grade struct {
	Score   int    `json:"score"`
	Max     int    `json:"max"`
	Passed  bool   `json:"passed"`
	Debrief string `json:"debrief"` // in HTML
}

// MockExamResult is the result of a mock exam.
type MockExamResult struct {
	Score  int                   `json:"score"`
	Max    int                   `json:"max"`
	Passed bool                  `json:"passed"`
	Drills []MockExamDrillResult `json:"drills"`
}

// MockExamDrillResult is the result of one incident, in the points of the exam.
type MockExamDrillResult struct {
	Name    string `json:"name"`
	Score   int    `json:"score"`
	Max     int    `json:"max"`
	Debrief string `json:"debrief"` // in HTML
}

// EditRequest asks the page to open its editor. The page answers with Request.EditedText.
type EditRequest struct {
	Program string `json:"program"` // vi, vim or nano
	Name    string `json:"name"`
	Text    string `json:"text"`
}

// ClusterSummary describes the dump of a real cluster.
type ClusterSummary struct {
	Nodes             int      `json:"nodes"`
	Pods              int      `json:"pods"`
	PossibleFailures  []string `json:"losses"` // failures that can be simulated, largest first
	UnmodeledFeatures []string `json:"notModelled"`
}
