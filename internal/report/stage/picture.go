package stage

import (
	"fmt"
	"math"
	"slices"
)

// canvas draws the parts of a layout.
type canvas struct {
	*layout
	shapes map[*part][][]shape // the shapes of each part, indexed by appearance, in coordinates relative to the part's box; excludes wires
	router *router
}

func newCanvas(l *layout) *canvas {
	c := &canvas{layout: l, shapes: map[*part][][]shape{}}
	for _, p := range l.pictureParts.parts {
		if p.isWire() {
			continue
		}
		for _, f := range p.appearances {
			c.shapes[p] = append(c.shapes[p], drawAppearance(p, f.Value, l.boxes[p].w, l.boxes[p].h))
		}
	}
	c.router = newRouter(l, c.wireObstacles())
	return c
}

func (p *part) isWire() bool { return p.kind == brokenWirePart || p.kind == healthyWirePart }

// occupiedBoxes returns the boxes that a part occupies while it has the appearance with the given index. For a part that is mostly empty,
// such as a card's frame, only its text counts.
func (c *canvas) occupiedBoxes(p *part, appearance int) []rect {
	box := c.boxes[p]
	if p.isWire() || len(c.shapes[p][appearance]) == 0 {
		return nil
	}
	if p.kind != framePart && p.kind != captionPart && p.kind != electionPart {
		return []rect{box}
	}
	var boxes []rect
	for _, s := range c.shapes[p][appearance] {
		if s.text != "" {
			boxes = append(boxes, s.box.moved(point{box.x, box.y}))
		}
	}
	if gauge, text := gaugeOf(p, box); gauge != nil {
		boxes = append(boxes, text.moved(point{box.x, box.y}))
	}
	return boxes
}

// wireObstacles returns the boxes that wires must avoid: every box that a part occupies at any time. Timer bars are the exception. They
// are opaque, so a wire can pass behind them, and they lie where the wires of other lenses need to pass.
func (c *canvas) wireObstacles() []rect {
	var obstacles []rect
	for _, p := range c.pictureParts.parts {
		if p.kind == timerPart {
			continue
		}
		var boxes []rect
		for i := range p.appearances {
			for _, box := range c.occupiedBoxes(p, i) {
				boxes = appendNew(boxes, box)
			}
		}
		obstacles = append(obstacles, boxes...)
	}
	return obstacles
}

func (c *canvas) picture(board *storyboard) *Picture {
	picture := &Picture{Width: c.width, Height: c.height, Elements: []Placement{}, Drawings: []string{""}, Routes: []Route{}, Labels: []string{""}}
	drawings := map[string]int{"": 0}
	for _, p := range c.pictureParts.parts {
		box := c.boxes[p]
		placement := Placement{X: box.x, Y: box.y}
		placement.Gauge, _ = gaugeOf(p, box)
		for i := range p.appearances {
			markup := c.drawing(p, i)
			if _, known := drawings[markup]; !known {
				drawings[markup] = len(picture.Drawings)
				picture.Drawings = append(picture.Drawings, markup)
			}
			placement.Drawings = append(placement.Drawings, drawings[markup])
		}
		picture.Elements = append(picture.Elements, placement)
	}
	var paths []path
	for _, j := range board.messageRoutes {
		way := c.pathOf(j)
		paths = append(paths, way)
		picture.Routes = append(picture.Routes, Route{Path: way.svgPathData(), End: endMark(way, j.lost).markup})
	}
	for _, set := range board.labelSets {
		for i, shapes := range c.placeLabels(set, paths) {
			picture.Labels = append(picture.Labels, svgGroup("label "+set.labels[i].style, shapes))
		}
	}
	return picture
}

// drawing returns the markup of one appearance of a part.
func (c *canvas) drawing(p *part, appearance int) string {
	style := p.appearances[appearance].Value.style
	if style == "" {
		return ""
	}
	if !p.isWire() {
		return svgGroup(style, c.shapes[p][appearance])
	}
	if !c.isDrawn(p) {
		return ""
	}
	way := c.router.route(p.ends[0], p.ends[1])
	shapes := []shape{pathShape("line", way.svgPathData())}
	if hasClass(style, "cut") {
		if at, found := c.positionOfCutMark(way); found {
			shapes = append(shapes, crossShape(at))
		}
	}
	return svgGroup(style, shapes)
}

// isDrawn reports whether a wire is drawn. Wires between etcd members in different rows are not, because they would clutter the picture.
func (c *canvas) isDrawn(wire *part) bool {
	a, b := wire.ends[0], wire.ends[1]
	return a.kind != memberPart || b.kind != memberPart || c.boxes[a].y == c.boxes[b].y
}

// positionOfCutMark returns where to draw the cross on a wire that is cut: near its middle, away from text, and away from wires that
// are never cut. It returns false if there is no such point.
func (c *canvas) positionOfCutMark(way path) (point, bool) {
	const clearance = 9
	var others []pathPoint
	for _, p := range c.pictureParts.parts {
		isEverCut := slices.ContainsFunc(c.pictureParts.parts, func(other *part) bool {
			return other.ends == p.ends && anyValueMatches(other.appearances, func(f appearance) bool { return hasClass(f.style, "cut") })
		})
		if p.kind == healthyWirePart && !isEverCut && c.isDrawn(p) {
			others = append(others, c.router.route(p.ends[0], p.ends[1]).points()...)
		}
	}
	for _, candidate := range orderFromMiddle(way.points()) {
		room := rect{candidate.x, candidate.y, 0, 0}.grown(clearance)
		crossed := slices.ContainsFunc(others, func(p pathPoint) bool { return room.contains(p.point) })
		if !crossed && !slices.ContainsFunc(c.router.obstacles, room.overlaps) {
			return candidate.point, true
		}
	}
	return point{}, false
}

// orderFromMiddle orders the points of a path by their distance from its middle.
func orderFromMiddle(points []pathPoint) []pathPoint {
	middle := len(points) / 2
	ordered := []pathPoint{points[middle]}
	for distance := 1; distance <= middle; distance++ {
		ordered = append(ordered, points[middle-distance])
		if middle+distance < len(points) {
			ordered = append(ordered, points[middle+distance])
		}
	}
	return ordered
}

// pathOf returns the path along which a message travels. The path passes behind any proxies. That of a lost message ends before the
// receiver.
func (c *canvas) pathOf(j messageRoute) path {
	if len(j.stops) == 1 { // The message has no receiver, or one part stands for both its sender and its receiver.
		box := c.boxes[j.stops[0]]
		start := point{box.center().x, box.bottom()}
		return path{straight(start, point{start.x, start.y + 16})}
	}
	var way path
	for i := 1; i < len(j.stops); i++ {
		leg := c.router.route(j.stops[i-1], j.stops[i])
		if j.lost && i == len(j.stops)-1 {
			leg = c.truncateBeforeReceiver(leg, j.stops[i-1], j.stops[i])
		}
		if i > 1 {
			middle := c.boxes[j.stops[i-1]].center()
			way = append(way, straight(way[len(way)-1][3], middle), straight(middle, leg[0][0]))
		}
		way = append(way, leg...)
	}
	return way
}

// truncateBeforeReceiver shortens the last leg of a lost message, so that it ends just outside the receiver's card. If the receiver has no
// card, or is on the sender's card, the leg ends just outside the receiver itself.
func (c *canvas) truncateBeforeReceiver(leg path, from, to *part) path {
	goal := c.boxes[to].grown(12)
	if to.card != nil && to.card != from.card && to.card.frame.kind == framePart {
		goal = c.boxes[to.card.frame].grown(9)
	}
	points := leg.points()
	end := slices.IndexFunc(points, func(p pathPoint) bool { return goal.contains(p.point) })
	if end < 2 {
		end = len(points) / 2
	}
	return leg.truncatedAt(points[end])
}

// endMark returns the mark at the end of a message's path: a cross if the message is lost, and otherwise an arrowhead.
func endMark(way path, lost bool) shape {
	points := way.points()
	tip := points[len(points)-1].point
	if lost {
		return crossShape(tip)
	}
	behind := points[max(len(points)-3, 0)]
	angle := math.Atan2(tip.y-behind.y, tip.x-behind.x)
	corner := func(turn float64) point {
		return point{tip.x - 11*math.Cos(angle+turn), tip.y - 11*math.Sin(angle+turn)}
	}
	return pathShape("arrowhead", fmt.Sprintf("M%sL%sL%sZ", tip, corner(0.5), corner(-0.5)))
}
