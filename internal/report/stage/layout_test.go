package stage

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/film"
)

// placedText is a text with its box in the picture.
type placedText struct {
	shape
	part *part
}

// textsAt returns the texts that a lens shows at a time.
func textsAt(c *canvas, t float64, lens film.Lens) []placedText {
	var texts []placedText
	for _, p := range c.pictureParts.parts {
		if p.isWire() || !includesLens(p.visibleIn, lens) {
			continue
		}
		box := c.boxes[p]
		shapes := slices.Clone(c.shapes[p][indexAt(changeTimes(p.appearances), t)])
		if gauge, remaining := gaugeOf(p, box); gauge != nil && len(shapes) > 0 {
			shapes = append(shapes, shape{box: remaining, text: "the seconds of a timer"})
		}
		for _, s := range shapes {
			if s.text != "" {
				s.box = s.box.moved(point{box.x, box.y})
				texts = append(texts, placedText{s, p})
			}
		}
	}
	return texts
}

func TestNothingCoversAnythingElse(t *testing.T) {
	forEachRun(t, func(t *testing.T, run recordedRun) {
		pictureParts := newPictureParts(run.recording, run.steps)
		board := newStoryboard(pictureParts)
		for _, format := range []screenFormat{wideFormat, narrowFormat} {
			c := newCanvas(newLayout(pictureParts, format))
			checkBoxes(t, c)
			var paths []path
			for _, j := range board.messageRoutes {
				paths = append(paths, c.pathOf(j))
			}
			for _, set := range board.labelSets {
				for _, lens := range set.lenses {
					checkTexts(t, c, textsAt(c, set.during.to, lens), c.placeLabels(set, paths))
				}
			}
			checkWires(t, c)
		}
	})
}

// checkBoxes checks that parts are inside their cards, and that neither parts nor cards overlap.
func checkBoxes(t *testing.T, c *canvas) {
	var solid, frames []*part
	for _, p := range c.pictureParts.parts {
		switch {
		case p.kind == framePart:
			frames = append(frames, p)
		case p.kind >= pillPart && p.kind <= timerPart:
			solid = append(solid, p)
			assert.Positive(t, c.boxes[p].w, "%q has a place", p.name)
			if p.card != nil {
				assert.True(t, c.boxes[p.card.frame].encloses(c.boxes[p]), "width %v: %q is inside %s", c.width, p.name, p.card.name)
			}
		}
	}
	for _, parts := range [][]*part{solid, frames} {
		for i, a := range parts {
			for _, b := range parts[i+1:] {
				seenTogether := len(a.visibleIn) == 0 ||
					slices.ContainsFunc(a.visibleIn, func(lens film.Lens) bool { return includesLens(b.visibleIn, lens) })
				if seenTogether && c.boxes[a].overlaps(c.boxes[b]) {
					t.Errorf("width %v: %q at %v overlaps %q at %v", c.width, a.name, c.boxes[a], b.name, c.boxes[b])
				}
			}
		}
	}
}

func checkTexts(t *testing.T, c *canvas, texts []placedText, labels [][]shape) {
	for _, shapes := range labels {
		if assert.NotEmpty(t, shapes, "width %v: each label has room", c.width) {
			texts = append(texts, placedText{box: shapes[0].box, text: shapes[1].text})
		}
	}
	for i, a := range texts {
		assert.True(t, rect{0, 0, c.width, c.height}.encloses(a.box), "width %v: %q is inside the picture", c.width, a.text)
		if a.part != nil && a.part.kind != electionPart {
			assert.True(t, c.boxes[a.part].grown(0.5).encloses(a.box), "width %v: %q is inside its box", c.width, a.text)
		}
		for _, b := range texts[i+1:] {
			if a.box.grown(-0.5).overlaps(b.box) {
				t.Errorf("width %v: %q covers %q", c.width, a.text, b.text)
			}
		}
	}
}

// checkWires checks that no way that has been found between two parts runs through the text of another.
func checkWires(t *testing.T, c *canvas) {
	for _, p := range c.pictureParts.parts {
		if p.isWire() && c.isDrawn(p) {
			c.router.route(p.ends[0], p.ends[1])
		}
	}
	var texts []placedText
	for _, step := range c.pictureParts.steps {
		texts = append(texts, textsAt(c, step.StillFrameAt, step.Lens)...)
	}
	for ends, way := range c.router.routes {
		points := way.points()
		for _, text := range texts {
			crosses := slices.ContainsFunc(points, func(p pathPoint) bool { return text.box.contains(p.point) })
			if crosses && text.part.kind != timerPart { // A timer is opaque, and in front of the wires.
				t.Errorf("width %v: the wire from %q to %q runs through %q", c.width, ends[0].name, ends[1].name, text.text)
				break
			}
		}
	}
}

func TestNoVoteIsLabelledOnAMachineWithoutPower(t *testing.T) {
	run := record(t, "election")
	pictureParts := newPictureParts(run.recording, run.steps)
	board := newStoryboard(pictureParts)
	c := newCanvas(newLayout(pictureParts, wideFormat))
	var paths []path
	for _, j := range board.messageRoutes {
		paths = append(paths, c.pathOf(j))
	}
	checked := 0
	for _, set := range board.labelSets {
		for _, card := range pictureParts.cards {
			if card.powerStyle(set.during.to) != " off" {
				continue
			}
			for _, shapes := range c.placeLabels(set, paths) {
				checked++
				assert.False(t, c.boxes[card.frame].contains(shapes[0].box.center()), "%q is on %s", shapes[1].text, card.name)
			}
		}
	}
	assert.Positive(t, checked)
}

func TestLongNamesAreShortenedAndSettingsAreWrapped(t *testing.T) {
	assert.Equal(t, "controller-manager", titleFont.shorten(film.ControllerManager, 120))
	assert.Equal(t, "delete pod web-…ghv5m", withShortPodNames("delete pod web-65c6cdb55b-ghv5m"))
	assert.Equal(t, []string{"node-monitor-", "grace-period"}, smallFont.wrap("node-monitor-grace-period", 90))
	assert.Equal(t, []string{"terminationGrace", "PeriodSeconds"}, smallFont.wrap("terminationGracePeriodSeconds", 100))
}
