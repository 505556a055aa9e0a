package site

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/internal/scenario"
)

// entriesOfGuide returns an entry without a run for each lesson and drill of the guide.
func entriesOfGuide() []*scenarioEntry {
	var entries []*scenarioEntry
	for _, c := range scenario.GuideChapters() {
		for _, name := range c.Lessons {
			entries = append(entries, &scenarioEntry{RunRecord: &story.RunRecord{Name: name}, Guided: &lesson{}})
		}
		for _, name := range c.Drills {
			entries = append(entries, &scenarioEntry{RunRecord: &story.RunRecord{Name: name}, Task: "Repair it."})
		}
	}
	return entries
}

func TestTheCourseLeadsFromLessonsToDrillsToTheNextChapter(t *testing.T) {
	course, err := courseFromGuide(entriesOfGuide())
	require.NoError(t, err)
	linkCourse(course, &link{Href: "scenarios/index.html"})
	first, last := course[0], course[len(course)-1]
	assert.Equal(t, "guide/01-cluster/index.html#lesson-"+first.Lessons[1].Name, first.Lessons[0].AfterLesson.Href)
	assert.Equal(t, "drills/node-repair/index.html", first.Lessons[len(first.Lessons)-1].AfterLesson.Href)
	assert.Equal(t, &link{Href: "guide/02-worker-dies/index.html", Title: "Next chapter: A worker dies"}, first.Drills[0].AfterDrill)
	assert.Equal(t, "scenarios/index.html", last.Drills[len(last.Drills)-1].AfterDrill.Href)
}

func TestEachChapterHasItsLessonsInsideItsText(t *testing.T) {
	course, err := courseFromGuide(entriesOfGuide())
	require.NoError(t, err)
	require.Len(t, course, len(scenario.GuideChapters()))
	w := &siteWriter{SiteOptions: &SiteOptions{}, files: map[string][]byte{}, course: course}
	for _, c := range course {
		require.NoError(t, w.renderChapter(c))
		assert.Len(t, c.Sections, len(c.Lessons)+1, c.Title)
		var text strings.Builder
		for _, section := range c.Sections {
			text.WriteString(string(section.Text))
		}
		for _, replaced := range []string{lessonPlaceholder, "<p>Lesson: ", "<p>Next: ", "<code>ksim drill " + c.Drills[0].Name + "\n"} {
			assert.NotContains(t, text.String(), replaced, c.Title)
		}
	}
}

func TestAChapterWithoutAllItsLessonsHasNoText(t *testing.T) {
	course, err := courseFromGuide(entriesOfGuide()[:1])
	require.NoError(t, err)
	require.Len(t, course, 1)
	assert.Nil(t, course[0].Document)
	assert.Equal(t, "course/"+course[0].Lessons[0].Name+"/index.html", course[0].courseItems()[0].Href)
}
