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
	remainingQuestions []session.Question  // questions not yet asked, in chronological order
	current            *session.Question   // the question being asked, while time is paused; nil if there is none
	awaitingReveal     []*session.Question // answered questions whose outcome the run has not shown yet
	correctCount       int                 // number of correct answers
	answeredCount      int                 // number of questions answered
}

// Course supplies a sequence of lessons to the UI.
type Course interface {
	Heading() string                     // returns the heading of the current lesson
	DescribeNext() string                // describes what follows the current lesson
	RecordAnswer(ask string, right bool) // records an answer
	// Next closes the current lesson's session and opens the next one. It returns nil if there is none.
	Next() (*session.Session, []session.Question)
}

// inProgress reports whether any question remains to be asked or resolved.
func (q *quiz) inProgress() bool {
	return q.current != nil || len(q.remainingQuestions)+len(q.awaitingReveal) > 0
}

// nextQuizTime returns when the next question is asked or the next answer is revealed. It returns timeNever if none is
// left, or if the user has run commands, because the questions are about the unchanged scenario.
func (c *Cockpit) nextQuizTime() time.Duration {
	next := timeNever
	if !c.quiz.inProgress() || c.session.UserIntervened() {
		return next
	}
	if len(c.quiz.remainingQuestions) > 0 {
		next = c.quiz.remainingQuestions[0].At
	}
	for _, a := range c.quiz.awaitingReveal {
		next = min(next, a.AnswerRevealedAt)
	}
	return next
}

// quizSpoilerCutoff returns the time from which the screen must hide what happens: that of the next question, or the present
// while an answer is pending.
func (c *Cockpit) quizSpoilerCutoff() time.Duration {
	next := c.nextQuizTime()
	if c.quiz.current != nil || len(c.quiz.awaitingReveal) > 0 && next != timeNever {
		return c.session.Now()
	}
	return next
}

// advanceTo runs the simulation until the given time. held reports whether a question or answer stopped it earlier.
func (c *Cockpit) advanceTo(to time.Duration, shouldStop func() bool) (held bool) {
	stop := min(to, max(c.nextQuizTime(), c.session.Now()))
	c.session.Advance(stop, shouldStop)
	held = stop < to && c.session.Now() >= stop
	if held && c.inputMode == noKeyContext {
		c.showDueQuizItem()
	}
	return held
}

// showDueQuizItem asks a question or reveals an answer if one is due, and reports whether it did.
func (c *Cockpit) showDueQuizItem() bool {
	q, now := &c.quiz, c.session.Now()
	if c.nextQuizTime() > now {
		return false
	}
	c.viewTime = now
	c.playing = false
	c.fastForwardTarget = nil
	c.statusMessage = ""
	c.speedIndex = max(c.speedIndex, tenfoldSpeedIndex)
	if i := slices.IndexFunc(q.awaitingReveal, func(a *session.Question) bool { return a.AnswerRevealedAt <= now }); i >= 0 {
		a := q.awaitingReveal[i]
		q.awaitingReveal = slices.Delete(q.awaitingReveal, i, i+1)
		verdictTone := styleFailure
		if a.Answer.IsCorrect {
			verdictTone = styleRecovery
		}
		c.openLessonPage("What happened", a.ExplainAnswer, screenLine{style: verdictTone,
			text: a.Verdict()}, screenLine{style: styleDim, text: strings.TrimSpace(a.Ask)})
		return true
	}
	q.current, q.remainingQuestions = &q.remainingQuestions[0], q.remainingQuestions[1:]
	c.showQuestion()
	return true
}

func (c *Cockpit) showQuestion() {
	q := c.quiz.current
	c.openPrompt("")
	c.inputMode = contextAnswerInput
	title := fmt.Sprintf("Question %d of %d", c.quiz.answeredCount+1, c.quiz.answeredCount+1+len(c.quiz.remainingQuestions))
	if c.course != nil {
		title += "  " + c.course.Heading()
	}
	c.openLessonPage(title, func(w io.Writer, style story.Style) {
		story.WriteMarkdown(w, style, q.AnswerHint()+"\n\nPress esc to look at the cluster first: its pods, its story, the output "+
			"of commands. If you have no idea, answer with ?")
	}, screenLine{}, screenLine{style: styleStrong, text: strings.TrimSpace(q.Ask)})
}

// openLessonPage opens a lesson page with some leading lines and a longer text below. Enter continues the lesson.
func (c *Cockpit) openLessonPage(title string, write func(io.Writer, story.Style), first ...screenLine) {
	c.openPage = &page{title: title, keyContext: contextLesson, render: func(_ *clusterFrame, width int) []screenLine {
		var out strings.Builder
		write(&out, story.Style{Width: width})
		lines := wrapLines(append(first, screenLine{}), width)
		for l := range strings.SplitSeq(strings.Trim(out.String(), "\n"), "\n") {
			lines = append(lines, screenLine{text: strings.TrimPrefix(l, "  ")})
		}
		return lines
	}}
}

func (c *Cockpit) submitAnswer() {
	q := c.quiz.current
	text := strings.TrimSpace(string(c.input.text))
	reply, err := learn.ParseReply(q.Question, text)
	if err != nil && text != "?" {
		c.input.set("")
		c.input.completionCandidates = []string{err.Error()} // show the error above the prompt
		return
	}
	q.Answer = learn.CheckAnswer(q.Question, reply, q.CorrectAnswer)
	c.quiz.current = nil
	c.quiz.awaitingReveal = append(c.quiz.awaitingReveal, q)
	c.quiz.answeredCount = c.quiz.answeredCount + 1
	if q.Answer.IsCorrect {
		c.quiz.correctCount++
	}
	if c.course != nil {
		c.course.RecordAnswer(q.Ask, q.Answer.IsCorrect)
	}
	c.inputMode = noKeyContext
	c.continueLesson()
}

// postponeQuestion closes the question unanswered so that the user can inspect the cluster. Ctrl-C cancels all
// questions.
func (c *Cockpit) postponeQuestion(key string) {
	c.inputMode = noKeyContext
	c.openPage = nil
	c.statusMessage = "The clock is paused. Look around; n returns to the question."
	if key == "ctrl-c" {
		c.quiz, c.statusMessage = quiz{}, "No more questions. Press space to start the clock."
	}
}

// continueLesson performs the next step of a lesson: a question, an answer, the summary, or the next lesson.
func (c *Cockpit) continueLesson() {
	q := &c.quiz
	if q.inProgress() && c.session.UserIntervened() {
		c.session.SwitchToBranch(&session.Branch{End: c.session.Actions[0].At})
	}
	c.viewTime, c.openPage = c.session.Now(), nil
	switch next := c.nextQuizTime(); {
	case q.current != nil:
		c.showQuestion()
	case c.showDueQuizItem():
	case len(q.awaitingReveal) > 0:
		// Playback is sped up until the answer is at most this far away in real time. A heuristic: long enough to follow, and short enough to
		// wait for.
		const watched = 8 * time.Second
		c.playing, c.speedIndex = true, realTimeSpeedIndex
		for c.toVirtualTime(watched) < next-c.viewTime && c.speedIndex < len(playbackSpeeds)-1 {
			c.changeSpeed(".")
		}
		c.statusMessage = "Watch what happens."
	case next != timeNever:
		c.fastForwardTarget = &fastForward{next + time.Second, func() bool { return false }, "to the next question"}
	case q.answeredCount > 0:
		score := fmt.Sprintf("You got %d of %d right.", q.correctCount, q.answeredCount)
		if c.course != nil {
			score += " " + c.course.DescribeNext()
		}
		c.openLessonPage("What to remember", func(w io.Writer, style story.Style) {
			story.WriteMarkdown(w, style, c.session.Scenario.Lesson)
		}, screenLine{style: styleStrong, text: score})
		c.quiz = quiz{}
	case c.course != nil && c.session.Drill.HidesRootCauses() && !c.confirmingQuit:
		c.confirmingQuit, c.statusMessage = true, "You have not typed done. Press n again to leave this drill."
	case c.course != nil:
		c.showBusyMessage("Opening the next lesson ...")
		s, questions := c.course.Next()
		if s == nil {
			c.quitting = true
			return
		}
		c.switchSession(s, &Options{History: c.input.history, Questions: questions, Course: c.course})
	default:
		c.statusMessage = "No questions are left. Now break something yourself: b"
	}
}
