package cockpit

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/teach/learn"
)

// quiz tracks the questions of a scenario. Each is asked before its step, and its answer is revealed once the run has
// shown it. Until then, the forecast is hidden.
type quiz struct {
	left    []session.Question  // questions not yet asked, in chronological order
	open    *session.Question   // the question being asked, while time is paused; nil if there is none
	waiting []*session.Question // answered questions whose outcome the run has not shown yet
	right   int                 // number of correct answers
	of      int                 // number of questions answered
}

// Course supplies a sequence of lessons to the UI.
type Course interface {
	Heading() string                 // returns the heading of the current lesson
	Coming() string                  // describes what follows the current lesson
	Answered(ask string, right bool) // records an answer
	// Next closes the current lesson's session and opens the next one. It returns nil if there is none.
	Next() (*session.Session, []session.Question)
}

// inProgress reports whether any question remains to be asked or resolved.
func (q *quiz) goesOn() bool { return q.open != nil || len(q.left)+len(q.waiting) > 0 }

// nextQuizTime returns when the next question is asked or the next answer is revealed. It returns never if none is
// left, or if the user has run commands, because the questions are about the unchanged scenario.
func (c *Cockpit) asks() time.Duration {
	next := never
	if !c.quiz.goesOn() || c.session.Acted() {
		return next
	}
	if len(c.quiz.left) > 0 {
		next = c.quiz.left[0].At
	}
	for _, a := range c.quiz.waiting {
		next = min(next, a.Shown)
	}
	return next
}

// spoilerTime returns the time from which the screen must hide what happens: that of the next question, or the present
// while an answer is pending.
func (c *Cockpit) secret() time.Duration {
	next := c.asks()
	if c.quiz.open != nil || len(c.quiz.waiting) > 0 && next != never {
		return c.session.Now()
	}
	return next
}

// advanceTo runs the simulation until the given time. held reports whether a question or answer stopped it earlier.
func (c *Cockpit) advance(to time.Duration, enough func() bool) (held bool) {
	stop := min(to, max(c.asks(), c.session.Now()))
	c.session.Advance(stop, enough)
	if held = stop < to && c.session.Now() >= stop; held && c.typing == "" {
		c.stop()
	}
	return held
}

// showDueQuizItem asks a question or reveals an answer if one is due, and reports whether it did.
func (c *Cockpit) stop() bool {
	q, now := &c.quiz, c.session.Now()
	if c.asks() > now {
		return false
	}
	c.at, c.playing, c.goal, c.message = now, false, nil, ""
	c.speed = max(c.speed, tenfold)
	if i := slices.IndexFunc(q.waiting, func(a *session.Question) bool { return a.Shown <= now }); i >= 0 {
		a := q.waiting[i]
		q.waiting = slices.Delete(q.waiting, i, i+1)
		c.teach("What has happened", a.Explain, line{tone: map[bool]tone{true: good, false: bad}[a.Answer.Right],
			text: a.Verdict()}, line{tone: dim, text: strings.TrimSpace(a.Ask)})
		return true
	}
	q.open, q.left = &q.left[0], q.left[1:]
	c.question()
	return true
}

func (c *Cockpit) question() {
	q := c.quiz.open
	c.ask("")
	c.typing = "answer"
	title := fmt.Sprintf("Question %d of %d", c.quiz.of+1, c.quiz.of+1+len(c.quiz.left))
	if c.course != nil {
		title += "  " + c.course.Heading()
	}
	c.teach(title, func(w io.Writer, style story.Style) {
		story.Markdown(w, style, q.Allowed()+"\n\nPress esc to look at the cluster first: its pods, its story, the output "+
			"of commands. If you have no idea, answer with ?")
	}, line{}, line{tone: strong, text: strings.TrimSpace(q.Ask)})
}

// openLessonPage opens a lesson page with some leading lines and a longer text below. Enter continues the lesson.
func (c *Cockpit) teach(title string, write func(io.Writer, story.Style), first ...line) {
	c.page = &page{title: title, keys: "lesson", look: func(_ *frame, width int) []line {
		var out strings.Builder
		write(&out, story.Style{Width: width})
		lines := wrapped(append(first, line{}), width)
		for l := range strings.SplitSeq(strings.Trim(out.String(), "\n"), "\n") {
			lines = append(lines, line{text: strings.TrimPrefix(l, "  ")})
		}
		return lines
	}}
}

func (c *Cockpit) answer() {
	q, text := c.quiz.open, strings.TrimSpace(string(c.line.text))
	reply, err := learn.Read(q.Question, text)
	if err != nil && text != "?" {
		c.line.set("")
		c.line.words = []string{err.Error()} // show the error above the prompt
		return
	}
	q.Answer = learn.Judge(q.Question, reply, q.Correct)
	c.quiz.open, c.quiz.waiting, c.quiz.of = nil, append(c.quiz.waiting, q), c.quiz.of+1
	if q.Answer.Right {
		c.quiz.right++
	}
	if c.course != nil {
		c.course.Answered(q.Ask, q.Answer.Right)
	}
	c.typing = ""
	c.goOn()
}

// postponeQuestion closes the question unanswered so that the user can inspect the cluster. Ctrl-C cancels all
// questions.
func (c *Cockpit) lookAround(key string) {
	c.typing, c.page = "", nil
	c.message = "Time stands still. Look at what you like; n returns to the question."
	if key == "ctrl-c" {
		c.quiz, c.message = quiz{}, "No more questions. Time passes when you press space."
	}
}

// continueLesson performs the next step of a lesson: a question, an answer, the summary, or the next lesson.
func (c *Cockpit) goOn() {
	q := &c.quiz
	if q.goesOn() && c.session.Acted() {
		c.session.Open(&session.Try{End: c.session.Acts[0].At})
	}
	c.at, c.page = c.session.Now(), nil
	switch next := c.asks(); {
	case q.open != nil:
		c.question()
	case c.stop():
	case len(q.waiting) > 0:
		const watched = 8 * time.Second // Target playback time. A heuristic: long enough to follow, and short enough to wait for.
		c.playing, c.speed = true, realTime
		for c.virtual(watched) < next-c.at && c.speed < len(speeds)-1 {
			c.changeSpeed(".")
		}
		c.message = "Watch what happens."
	case next != never:
		c.goal = &goal{next + time.Second, func() bool { return false }, "to the next question"}
	case q.of > 0:
		score := fmt.Sprintf("You got %d of %d right.", q.right, q.of)
		if c.course != nil {
			score += " " + c.course.Coming()
		}
		c.teach("What to remember", func(w io.Writer, style story.Style) {
			story.Markdown(w, style, c.session.Scenario.Lesson)
		}, line{tone: strong, text: score})
		c.quiz = quiz{}
	case c.course != nil && c.session.Drill.Hides() && !c.asked:
		c.asked, c.message = true, "You have not typed done. Press n again to leave this drill."
	case c.course != nil:
		c.announce("Opening the next lesson ...")
		s, questions := c.course.Next()
		if s == nil {
			c.over = true
			return
		}
		c.begin(s, &Reader{Past: c.line.past, Questions: questions, Course: c.course})
	default:
		c.message = "No questions are left. Now break something yourself: b"
	}
}
