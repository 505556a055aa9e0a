package stage

import (
	"math"
	"slices"
)

// wireClearance is the least distance between a wire and what it avoids, in pixels.
const wireClearance = 2

// router finds the path of a wire between two parts. It prefers one smooth curve, and otherwise searches a grid.
type router struct {
	layout    *layout
	obstacles []rect
	routes    map[[2]*part]path
	grid      *grid // made when it is first needed
}

func newRouter(l *layout, obstacles []rect) *router {
	return &router{layout: l, obstacles: obstacles, routes: map[[2]*part]path{}}
}

// route returns the path from the edge of one part to the edge of another. Both directions use the same path.
func (r *router) route(from, to *part) path {
	if from.id > to.id {
		return r.route(to, from).reversed()
	}
	key := [2]*part{from, to}
	if r.routes[key] == nil {
		r.routes[key] = r.find(from, to)
	}
	return r.routes[key]
}

func (r *router) find(from, to *part) path {
	for _, candidate := range r.curves(from, to) {
		if r.isFree(candidate, from, to) {
			return candidate
		}
	}
	if r.grid == nil {
		r.grid = newGrid(r.layout, r.obstacles)
	}
	a, b := r.layout.boxes[from], r.layout.boxes[to]
	if corners := r.grid.search(a, b); corners != nil {
		return roundedPath(corners)
	}
	return path{straight(a.center(), b.center())}
}

// outline returns the box of the machine that contains a part, or the part's own box if there is none.
func (r *router) outline(p *part) rect {
	if p.card == nil {
		return r.layout.boxes[p]
	}
	return r.layout.boxes[p.card.frame]
}

// curves returns candidates for a smooth path between two parts, best first.
func (r *router) curves(from, to *part) []path {
	a, b := r.layout.boxes[from], r.layout.boxes[to]
	outerA, outerB := r.outline(from), r.outline(to)
	var ways []path
	switch {
	case outerA.bottom() < outerB.y:
		ways = descentsIntoCard(a, b, outerA.bottom(), outerB)
	case outerB.bottom() < outerA.y:
		for _, way := range descentsIntoCard(b, a, outerB.bottom(), outerA) {
			ways = append(ways, way.reversed())
		}
	case outerA == outerB && a.bottom()+wireGap <= b.y:
		ways = append(ways, downwardPath(a, b, a.bottom(), b.y), downwardPath(a, b, b.y-20, b.y))
	case outerA == outerB && b.bottom()+wireGap <= a.y:
		ways = append(ways, downwardPath(b, a, b.bottom(), a.y).reversed(), downwardPath(b, a, a.y-20, a.y).reversed())
	}
	if math.Abs(a.center().y-b.center().y) < 60 {
		switch {
		case a.right() < b.x:
			ways = append(ways, sidewaysPath(a, b))
		case b.right() < a.x:
			ways = append(ways, sidewaysPath(b, a).reversed())
		}
	}
	if from.kind == memberPart && to.kind == memberPart && a.y == b.y {
		ways = append(ways, archPath(a, b))
	}
	return ways
}

// downwardPath returns a path from the bottom of one box down to the top of another. It curves sideways between the heights top and bottom.
func downwardPath(upper, lower rect, top, bottom float64) path {
	from, to := upper.center().x, lower.center().x
	middle := (top + bottom) / 2
	return path{
		straight(point{from, upper.bottom()}, point{from, top}),
		{{from, top}, {from, middle + (bottom-top)/4}, {to, middle - (bottom-top)/4}, {to, bottom}},
		straight(point{to, bottom}, point{to, lower.y}),
	}
}

// descentsIntoCard returns three candidate paths from the box upper down to the box lower, which is inside a card. Each begins to
// curve sideways at the height top. They cross the card's heading directly above lower, in the heading's empty middle, and at the
// right end of lower, in this order.
func descentsIntoCard(upper, lower rect, top float64, card rect) []path {
	gate := rect{card.center().x, card.y, 0, 0}
	rightEnd := rect{lower.right() - 9, lower.y, 0, 0}
	return []path{
		downwardPath(upper, lower, top, card.y),
		append(downwardPath(upper, gate, top, card.y), downwardPath(gate, lower, lower.y-gapAbovePods+2, lower.y)...),
		downwardPath(upper, rightEnd, top, card.y),
	}
}

// sidewaysPath returns a path from one box to another on its right.
func sidewaysPath(left, right rect) path {
	from, to := point{left.right(), left.center().y}, point{right.x, right.center().y}
	if from.y == to.y {
		return path{straight(from, to)}
	}
	middle := (from.x + to.x) / 2
	return path{{from, {middle, from.y}, {middle, to.y}, to}}
}

// archPath returns a path between two etcd members in the same row. It arches over the members between them.
func archPath(a, b rect) path {
	const reach = memberSize / 2 * math.Sqrt2 / 2 // the x and y offset from the center of a member's circle to its edge at 45 degrees
	direction := math.Copysign(1, b.x-a.x)
	from := point{a.center().x + direction*reach, a.center().y - reach}
	to := point{b.center().x - direction*reach, from.y}
	ramp := direction * min(math.Abs(to.x-from.x)/3, 110)
	y := a.y - 17
	return path{
		{from, {from.x + ramp/5, y + 4}, {from.x + ramp/2, y}, {from.x + ramp, y}},
		straight(point{from.x + ramp, y}, point{to.x - ramp, y}),
		{{to.x - ramp, y}, {to.x - ramp/2, y}, {to.x - ramp/5, y + 4}, to},
	}
}

// isFree reports whether a path avoids all obstacles other than the two parts that it connects. Unless both are etcd members, it must
// also avoid the cards of all other machines.
func (r *router) isFree(way path, from, to *part) bool {
	var avoided []rect
	for _, obstacle := range r.obstacles {
		if obstacle != r.layout.boxes[from] && obstacle != r.layout.boxes[to] {
			avoided = append(avoided, obstacle.grown(wireClearance))
		}
	}
	for _, card := range r.layout.pictureParts.cards {
		if card != from.card && card != to.card && (from.kind != memberPart || to.kind != memberPart) {
			avoided = append(avoided, r.layout.boxes[card.frame])
		}
	}
	return !slices.ContainsFunc(way.points(), func(p pathPoint) bool {
		return slices.ContainsFunc(avoided, func(box rect) bool { return box.contains(p.point) })
	})
}
