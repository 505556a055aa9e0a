package grading

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	htmltemplate "github.com/DataDog/datadog-agent/pkg/template/html"

	"ksim/internal/host/files"
	"ksim/internal/report/debrief"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// wantsDebriefs reports whether the output includes debriefs (reviews of each student's attempt), which require extra simulations. Output
// for learning platforms omits them, because students may read it before the exam is over.
func (o *Options) wantsDebriefs(isExam bool) bool {
	return o.DebriefFolder != "" || o.Output == "html" || o.Output == "json" && isExam
}

// addDebriefs generates the debriefs for each graded submission. It uses separate worker processes, so a failure here does not affect the
// score.
func (g *grader) addDebriefs(all []*submission) error {
	return g.forEachReadable(all, "debriefs", func(h *submission) error {
		task := g.newTask(jobDebrief, h)
		task.Graded = h.Result
		report, err := task.run(g.limits(runsPerDebrief))
		if err != nil {
			return err
		}
		if report.Error != "" {
			h.addNote("has no debrief: %s", report.Error)
		}
		h.Debriefs = report.Debriefs
		return nil
	})
}

// runsPerDebrief is the number of simulations that a debrief needs: one replays the student's session, and one runs the diagnostic commands
// that reveal the root causes.
const runsPerDebrief = 2

// debriefExam returns a debrief for each drill of an exam, even for those that were not started. graded is the exam's result.
func debriefExam(exam *cli.Exam, session *drill.SavedSession, graded *drill.Result, o drill.Options) ([]*debrief.Debrief, error) {
	var all []*debrief.Debrief
	for i, part := range exam.Drills {
		seed := exam.SeedOf(i)
		o.Seed = &seed
		typed := drill.SessionFromScript("")
		result := drill.ZeroScoreResult(part.Scenario, exam.Student)
		result.Harm = nil
		result.Reason = "the drill was not started"
		if at := slices.IndexFunc(graded.Drills, func(r *drill.Result) bool { return r.Scenario == part.Scenario.Name }); at >= 0 {
			typed = exam.SessionFor(session, i)
			result = graded.Drills[at]
		}
		result.Scenario = fmt.Sprintf("Drill %d, %s (worth %d points in the exam)", i+1, part.Scenario.Name, part.Points)
		d, err := debriefDrill(part.Scenario, typed, result, o)
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	return all, nil
}

// debriefDrill replays a session and returns its debrief. graded is the session's official result: the replay uses its Kubernetes release,
// and the debrief shows its score.
func debriefDrill(s *scenario.Scenario, session *drill.SavedSession, graded *drill.Result, o drill.Options) (*debrief.Debrief, error) {
	if graded.Kubernetes != "" {
		var err error
		if s, err = s.WithDefaultRelease(graded.Kubernetes); err != nil {
			return nil, err
		}
	}
	d, err := debrief.Replay(s, session, o)
	if err != nil {
		return nil, err
	}
	d.Result = graded
	return d, nil
}

// debriefHTML returns a debrief as part of the instructor's page.
func debriefHTML(d *debrief.Debrief) (htmltemplate.HTML, error) {
	html, err := d.HTML()
	return htmltemplate.HTML(html), err
}

// writeDebriefs writes a page for each student who has debriefs into a folder. It replaces only pages that ksim grade has written.
func writeDebriefs(s *cli.Streams, folder string, all []*submission) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return fmt.Errorf("--debriefs: %s: %s", folder, files.ErrorTextWithoutPath(err))
	}
	var names []string
	var pages [][]byte
	for _, h := range all {
		if len(h.Debriefs) == 0 {
			continue
		}
		var page bytes.Buffer
		title := fmt.Sprintf("%s, %s: %d of %d points", h.Scenario, h.Student, h.Score, h.Max)
		if err := debrief.WritePage(&page, title, h.Debriefs...); err != nil {
			return err
		}
		name := unusedFileName(h.Student, names)
		path := filepath.Join(folder, name+".html")
		if _, err := os.Lstat(path); err == nil && !isGradingReport(path) {
			return fmt.Errorf("--debriefs: %s is not a page of ksim grade, and would be overwritten; move it, or name another folder", path)
		}
		names = append(names, name)
		pages = append(pages, page.Bytes())
	}
	for i, name := range names {
		path := filepath.Join(folder, name+".html")
		if err := files.Replace(path, pages[i]); err != nil {
			return fmt.Errorf("--debriefs: %s: %s", path, files.ErrorTextWithoutPath(err))
		}
	}
	s.PrintNote("wrote %s to %s", story.FormatCountWithNoun(len(names), "debrief"), folder)
	return nil
}

// unusedFileName returns a safe file name for a student that is not among the taken ones. The student's ID is untrusted, because it may
// come from the submitted file.
func unusedFileName(student string, taken []string) string {
	const maxLetters = 60 // at most 240 bytes in UTF-8, within the 255-byte limit on file names
	letters := []rune(strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsNumber(r) || strings.ContainsRune("-.@ ", r) {
			return r
		}
		return '_'
	}, student))
	base := strings.TrimLeft(string(letters[:min(len(letters), maxLetters)]), ".")
	name := base
	for n := 2; name == "" || containsName(taken, name); n++ {
		name = fmt.Sprintf("%s (%d)", base, n)
	}
	return name
}
