package site

import (
	"strings"

	"ksim/internal/scenario"
	"ksim/internal/teach/exam"
	"ksim/internal/teach/incident"
)

// practicePageData is the data for the pages with generated incidents: the levels and topics that a visitor can choose, and the mock exam.
type practicePageData struct {
	Levels   []string
	Topics   []practiceTopic
	MockExam *exam.Plan
}

// practiceTopic is a topic of incidents.
type practiceTopic struct {
	Name   string
	Levels string // the difficulty levels at which the topic has root causes, separated by spaces
}

// mockExamItem returns the last item of the course.
func mockExamItem() courseItem {
	return courseItem{Key: "drill " + exam.MockName, Href: exam.MockName + "/index.html", Title: "Mock exam", IsDrill: true}
}

// newPracticePageData returns the levels and topics for which incidents can be generated from the built-in root causes, and the mock exam.
func newPracticePageData() (*practicePageData, error) {
	library, err := incident.Builtin()
	if err != nil {
		return nil, err
	}
	p := &practicePageData{Levels: scenario.DifficultyLevels()}
	for _, topic := range incident.Topics() {
		var levels []string
		for _, level := range p.Levels {
			if _, err := library.PossibleCauses(incident.Request{Level: level, Topic: topic}); err == nil {
				levels = append(levels, level)
			}
		}
		if levels != nil {
			p.Topics = append(p.Topics, practiceTopic{Name: topic, Levels: strings.Join(levels, " ")})
		}
	}
	p.MockExam, err = exam.Read(exam.MockName, []byte(exam.MockFile))
	return p, err
}

// writePractice writes the page of generated incidents and the page of the mock exam. The folder of the first page is
// called scenario.IncidentName, so that the end of the page's URL is also the name of an incident.
func (w *siteWriter) writePractice() error {
	if w.practice == nil {
		return nil
	}
	page := pageData{Path: scenario.IncidentName, Kind: "Practice in a terminal", Title: "Incidents",
		About: "ksim makes up a cluster, breaks it, and tests that it can be repaired. You are on call."}
	if err := w.writePage("incident", page); err != nil {
		return err
	}
	return w.writePage("mock-exam", pageData{Path: exam.MockName, Kind: "The end of the course", Title: "Mock exam",
		About: "Repair incidents that nobody has seen before, against the clock."})
}
