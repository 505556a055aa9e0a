package stage

import (
	"container/heap"
	"math"
	"slices"
)

// wireStubLength is how far, in pixels, a wire that is routed on the grid runs straight out of a part before it may turn.
const wireStubLength = wireGap / 2

// The two directions in which a wire of the grid runs.
const (
	horizontal = iota
	vertical
)

// grid is a set of horizontal and vertical lines along which wires are routed. There are lines just outside each side of a
// part, and through its middle.
type grid struct {
	xs, ys []float64
	// costs holds, by direction and grid intersection, the cost per pixel of the edge to the next intersection to the right or below. The
	// cost of a blocked edge is infinite.
	costs [2][]float64
}

func newGrid(l *layout, obstacles []rect) *grid {
	g := &grid{ys: slices.Clone(l.wireLaneYs)}
	for _, p := range l.pictureParts.parts {
		box := l.boxes[p]
		if p.kind == framePart {
			g.xs = append(g.xs, box.center().x)
		}
		if p.kind >= trayPart && p.kind <= logPart {
			g.xs = append(g.xs, box.x-wireStubLength, box.center().x, box.right()+wireStubLength)
			g.ys = append(g.ys, box.y-wireStubLength, box.center().y, box.bottom()+wireStubLength)
		}
	}
	g.xs = sortedWithin(g.xs, l.width)
	g.ys = sortedWithin(g.ys, l.height)
	for direction := range g.costs {
		g.costs[direction] = slices.Repeat([]float64{1}, len(g.xs)*len(g.ys))
	}
	for _, lane := range l.wireLaneYs {
		g.scaleCosts(rect{0, lane - 0.25, l.width, 0.5}, 0.8, horizontal)
	}
	for _, card := range l.pictureParts.cards {
		// A wire should stay out of the machines' boxes, and above all not run along their edges.
		box := l.boxes[card.frame]
		g.scaleCosts(box, 1.5, horizontal, vertical)
		g.scaleCosts(rect{box.x - 5, box.y, 8, box.h}, 3, vertical)
		g.scaleCosts(rect{box.right() - 3, box.y, 8, box.h}, 3, vertical)
		g.scaleCosts(rect{box.x, box.y - 5, box.w, 10}, 3, horizontal)
		g.scaleCosts(rect{box.x, box.bottom() - 5, box.w, 10}, 3, horizontal)
	}
	for _, p := range l.pictureParts.parts {
		if p.kind == timerPart {
			g.scaleCosts(l.boxes[p], 1.3, horizontal, vertical)
		}
	}
	for _, obstacle := range obstacles {
		g.scaleCosts(obstacle.grown(wireClearance), math.Inf(1), horizontal, vertical)
	}
	return g
}

// sortedWithin returns the distinct coordinates between 1 and limit-1, sorted.
func sortedWithin(coordinates []float64, limit float64) []float64 {
	slices.Sort(coordinates)
	return slices.DeleteFunc(slices.Compact(coordinates), func(c float64) bool { return c < 1 || c > limit-1 })
}

// scaleCosts multiplies the costs of the edges that enter a box.
func (g *grid) scaleCosts(box rect, factor float64, directions ...int) {
	left, _ := slices.BinarySearch(g.xs, box.x)
	right, _ := slices.BinarySearch(g.xs, box.right())
	top, _ := slices.BinarySearch(g.ys, box.y)
	bottom, _ := slices.BinarySearch(g.ys, box.bottom())
	for _, direction := range directions {
		firstColumn, firstRow := max(left-1, 0), top
		if direction == vertical {
			firstColumn, firstRow = left, max(top-1, 0)
		}
		for row := firstRow; row < bottom; row++ {
			for column := firstColumn; column < right; column++ {
				g.costs[direction][row*len(g.xs)+column] *= factor
			}
		}
	}
}

func (g *grid) point(crossing int) point {
	return point{g.xs[crossing%len(g.xs)], g.ys[crossing/len(g.xs)]}
}

// position is an intersection of two grid lines, together with the direction in which a wire passes through it.
type position struct {
	crossing, direction int
}

func (p position) index() int { return 2*p.crossing + p.direction }

// wireAnchor is a place where a wire may leave a box: the middle of one side, and the grid position just outside it.
type wireAnchor struct {
	onBorder point
	position
}

func (g *grid) wireAnchors(box rect) []wireAnchor {
	middle := box.center()
	var ports []wireAnchor
	add := func(edge, stub point, direction int) {
		column, onColumn := slices.BinarySearch(g.xs, stub.x)
		row, onRow := slices.BinarySearch(g.ys, stub.y)
		if onColumn && onRow {
			ports = append(ports, wireAnchor{edge, position{row*len(g.xs) + column, direction}})
		}
	}
	add(point{middle.x, box.y}, point{middle.x, box.y - wireStubLength}, vertical)
	add(point{middle.x, box.bottom()}, point{middle.x, box.bottom() + wireStubLength}, vertical)
	add(point{box.x, middle.y}, point{box.x - wireStubLength, middle.y}, horizontal)
	add(point{box.right(), middle.y}, point{box.right() + wireStubLength, middle.y}, horizontal)
	return ports
}

// pathSearchNode is a position that the search has reached. Following previous gives the path that led there.
type pathSearchNode struct {
	position
	cost               float64
	estimatedTotalCost float64 // the estimated cost of the whole path from start to goal
	previous           *pathSearchNode
}

// search returns the corners of the cheapest path between two boxes, or nil if there is none. It uses the A* algorithm.
func (g *grid) search(from, to rect) []point {
	const costOfTurn = 30
	starts, goals := g.wireAnchors(from), g.wireAnchors(to)
	cheapest := slices.Repeat([]float64{math.Inf(1)}, 2*len(g.xs)*len(g.ys))
	var queue pathSearchQueue
	reach := func(p position, cost float64, previous *pathSearchNode) {
		if cost < cheapest[p.index()] {
			cheapest[p.index()] = cost
			at := g.point(p.crossing)
			distance := max(to.x-at.x, at.x-to.right(), 0) + max(to.y-at.y, at.y-to.bottom(), 0)
			heap.Push(&queue, &pathSearchNode{p, cost, cost + distance, previous})
		}
	}
	for _, start := range starts {
		reach(start.position, 0, nil)
	}
	for queue.Len() > 0 {
		v := heap.Pop(&queue).(*pathSearchNode)
		if v.cost > cheapest[v.index()] {
			continue
		}
		if i := slices.IndexFunc(goals, func(goal wireAnchor) bool { return goal.position == v.position }); i >= 0 {
			return g.corners(starts, v, goals[i])
		}
		reach(position{v.crossing, 1 - v.direction}, v.cost+costOfTurn, v)
		for _, next := range g.neighbors(v.position) {
			length := g.point(v.crossing).distance(g.point(next))
			reach(position{next, v.direction}, v.cost+length*g.costs[v.direction][min(v.crossing, next)], v)
		}
	}
	return nil
}

// neighbors returns the crossings before and after a position, in its direction.
func (g *grid) neighbors(p position) []int {
	place, count, stride := p.crossing%len(g.xs), len(g.xs), 1
	if p.direction == vertical {
		place, count, stride = p.crossing/len(g.xs), len(g.ys), len(g.xs)
	}
	var crossings []int
	if place > 0 {
		crossings = append(crossings, p.crossing-stride)
	}
	if place+1 < count {
		crossings = append(crossings, p.crossing+stride)
	}
	return crossings
}

// corners returns the two ends of a path that the search has found and, between them, the points at which it turns.
func (g *grid) corners(starts []wireAnchor, last *pathSearchNode, goal wireAnchor) []point {
	corners := []point{goal.onBorder}
	v := last
	for ; v.previous != nil; v = v.previous {
		if v.previous.direction != v.direction {
			corners = append(corners, g.point(v.crossing))
		}
	}
	start := starts[slices.IndexFunc(starts, func(p wireAnchor) bool { return p.position == v.position })]
	corners = append(corners, start.onBorder)
	slices.Reverse(corners)
	return corners
}

// pathSearchQueue is a heap.Interface that gives the visit with the lowest estimate first.
type pathSearchQueue []*pathSearchNode

func (q pathSearchQueue) Len() int { return len(q) }
func (q pathSearchQueue) Less(i, j int) bool {
	return q[i].estimatedTotalCost < q[j].estimatedTotalCost
}
func (q pathSearchQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *pathSearchQueue) Push(v any)   { *q = append(*q, v.(*pathSearchNode)) }

func (q *pathSearchQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
