package stage

import (
	"math"
	"slices"
	"strings"

	"ksim/internal/report/film"
)

// placeLabels returns the shapes of each label in a set that is on the screen together. Each label is placed beside its message's path,
// preferably near the sender, where it covers nothing. A label for which the picture has no room gets no shapes.
func (c *canvas) placeLabels(set labelSet, paths []path) [][]shape {
	if len(set.labels) == 0 {
		return nil
	}
	search := labelSearch{bounds: rect{0, 0, c.width, c.height}, occupiedBoxes: c.coveredDuring(set.during, set.lenses)}
	for _, j := range set.routeIndexes {
		points := paths[j].points()
		search.messagePathPoints = append(search.messagePathPoints, points...)
		end := points[len(points)-1]
		search.occupiedBoxes = append(search.occupiedBoxes, rect{end.x, end.y, 0, 0}.grown(8))
	}
	var all [][]shape
	for _, l := range set.labels {
		search.areasToAvoid = c.areasToAvoid(l.stops, set.during)
		box, lines := search.place(l.text, paths[l.routeIndex].points())
		if lines == nil {
			all = append(all, nil)
			continue
		}
		search.occupiedBoxes = append(search.occupiedBoxes, box)
		text := textColumn(lines, titleFont, point{box.center().x, box.y + labelPadding}, centered)
		all = append(all, append([]shape{boxShape("body", box, 11)}, text...))
	}
	return all
}

// areaToAvoid is a card or wire on which a label would seem to belong to another sender.
type areaToAvoid struct {
	box    rect
	points []pathPoint // the points along a wire; unset for a machine's card, which occupies the whole box
	cost   float64
}

func (a areaToAvoid) touches(box rect) bool {
	const wireClearance = 8
	if a.points == nil {
		return a.box.overlaps(box.grown(-3))
	}
	near := box.grown(wireClearance)
	return a.box.overlaps(near) && slices.ContainsFunc(a.points, func(p pathPoint) bool { return near.contains(p.point) })
}

// areasToAvoid returns the places that a message's label should avoid: the cards of machines without power, and the cards and wires
// that the message does not use. stops lists the parts that the message passes.
func (c *canvas) areasToAvoid(stops []*part, during interval) []areaToAvoid {
	const costOfOffCard, costOfOtherCard, costOfOtherWire, costOfClientsWire = 160, 70, 15, 90
	var places []areaToAvoid
	for _, p := range c.pictureParts.parts {
		style := p.appearances.At(during.to).style
		switch {
		case style == "":
		case p.kind == framePart && hasClass(style, "off"):
			places = append(places, areaToAvoid{box: c.boxes[p].grown(12), cost: costOfOffCard})
		case p.kind == framePart && !slices.ContainsFunc(stops, func(stop *part) bool { return stop.card == p.card }):
			places = append(places, areaToAvoid{box: c.boxes[p], cost: costOfOtherCard})
		case p.isWire() && c.isDrawn(p) && !(slices.Contains(stops, p.ends[0]) && slices.Contains(stops, p.ends[1])):
			points := c.router.route(p.ends[0], p.ends[1]).points()
			place := areaToAvoid{boundsOf(points).grown(1), points, costOfOtherWire}
			if slices.Contains(c.clients(), p.ends[0]) { // A label on a client's wire would be mistaken for a request from that client.
				place.cost = costOfClientsWire
			}
			places = append(places, place)
		}
	}
	return places
}

// coveredDuring returns the boxes that parts occupy at any time in an interval, counting only parts that one of the lenses shows.
func (c *canvas) coveredDuring(during interval, lenses []film.Lens) []rect {
	var boxes []rect
	for _, p := range c.pictureParts.parts {
		if len(p.visibleIn) > 0 && !slices.ContainsFunc(lenses, func(lens film.Lens) bool { return slices.Contains(p.visibleIn, lens) }) {
			continue
		}
		for i, f := range p.appearances {
			if f.T <= during.to && (i+1 == len(p.appearances) || p.appearances[i+1].T > during.from) {
				boxes = append(boxes, c.occupiedBoxes(p, i)...)
			}
		}
	}
	return slices.Compact(boxes)
}

// labelPadding is the room above and below a label's text.
const labelPadding = 3.5

// labelSearch finds free room for labels.
type labelSearch struct {
	bounds            rect
	occupiedBoxes     []rect
	messagePathPoints []pathPoint // the points on the paths of all visible messages; covering one adds to a label's cost

	areasToAvoid []areaToAvoid // the areas that the current label should avoid, because it would seem to belong to another sender there

	best     rect
	bestCost float64
}

// place returns the box of a label and its wrapped text, or no text if there is no room.
func (s *labelSearch) place(text string, way []pathPoint) (rect, []line) {
	const costOfLine, costOfOmission = 14, 200
	var bestLines []line
	s.bestCost = math.Inf(1)
	for _, width := range []float64{min(260, s.bounds.w-30), 150, 96} {
		lines := titleFont.wrapLines([]line{{text: text}}, width)
		size := rect{h: float64(len(lines))*titleFont.lineHeight + 2*labelPadding}
		omissions := -strings.Count(text, "…")
		for _, l := range lines {
			omissions += strings.Count(l.text, "…")
			size.w = max(size.w, math.Ceil(titleFont.width(l.text))+18)
		}
		before := s.bestCost
		s.tryAlong(way, size, float64(len(lines)*costOfLine+omissions*costOfOmission))
		if math.IsInf(s.bestCost, 1) {
			s.tryEverywhere(way[len(way)/2].point, size)
		}
		if s.bestCost < before {
			bestLines = lines
		}
	}
	return s.best, bestLines
}

// tryAlong tries to place a label above, below, left and right of each point of a message's path, at growing distances.
func (s *labelSearch) tryAlong(way []pathPoint, size rect, cost float64) {
	// The label's preferred position, as a fraction of the message's path. A label near the sender makes clear who sent the message.
	const bestShare = 0.2
	for _, distance := range []float64{10, 18, 28, 42, 60, 85} {
		for i, p := range way {
			cost := cost + distance*1.5 + 60*math.Abs(float64(i)/float64(len(way))-bestShare)
			// A label above or below the path may slide sideways, as long as it stays over the point.
			for _, share := range []float64{0.5, 0.1, 0.9} {
				x := min(max(p.x-size.w*share, 1), s.bounds.w-size.w-1)
				s.try(rect{x, p.y - distance - size.h, size.w, size.h}, cost+10*math.Abs(share-0.5))
				s.try(rect{x, p.y + distance, size.w, size.h}, cost+10*math.Abs(share-0.5)+1)
			}
			s.try(rect{p.x + distance, p.y - size.h/2, size.w, size.h}, cost)
			s.try(rect{p.x - distance - size.w, p.y - size.h/2, size.w, size.h}, cost+1)
		}
	}
}

func (s *labelSearch) tryEverywhere(near point, size rect) {
	const step, costOfDetour = 6, 500
	for y := 0.0; y < s.bounds.h; y += step {
		for x := 0.0; x < s.bounds.w; x += step {
			box := rect{x, y, size.w, size.h}
			s.try(box, costOfDetour+near.distance(box.center()))
		}
	}
}

// try makes box the label's best position if it overlaps nothing and costs less than the best position so far.
func (s *labelSearch) try(box rect, cost float64) {
	const costOfCoveringWay = 45
	if cost >= s.bestCost || !s.bounds.encloses(box) || slices.ContainsFunc(s.occupiedBoxes, box.grown(2).overlaps) {
		return
	}
	for _, place := range s.areasToAvoid {
		if cost < s.bestCost && place.touches(box) {
			cost += place.cost
		}
	}
	near := box.grown(3)
	if cost < s.bestCost && slices.ContainsFunc(s.messagePathPoints, func(p pathPoint) bool { return near.contains(p.point) }) {
		cost += costOfCoveringWay
	}
	if cost < s.bestCost {
		s.best = box
		s.bestCost = cost
	}
}
