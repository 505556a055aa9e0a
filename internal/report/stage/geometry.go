package stage

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// point is a position in pixels. Y grows downwards.
type point struct {
	x, y float64
}

func (p point) distance(q point) float64 { return math.Hypot(p.x-q.x, p.y-q.y) }

// towards returns the point that lies the fraction share of the way from p to q.
func (p point) towards(q point, share float64) point {
	return point{p.x + (q.x-p.x)*share, p.y + (q.y-p.y)*share}
}

func (p point) String() string { return formatCoordinate(p.x) + " " + formatCoordinate(p.y) }

// formatCoordinate formats a coordinate to half a pixel.
func formatCoordinate(value float64) string {
	return strconv.FormatFloat(math.Round(value*2)/2, 'f', -1, 64)
}

// rect is a box, given by its top left corner and its size.
type rect struct {
	x, y, w, h float64
}

func (r rect) right() float64  { return r.x + r.w }
func (r rect) bottom() float64 { return r.y + r.h }
func (r rect) center() point   { return point{r.x + r.w/2, r.y + r.h/2} }

func (r rect) grown(margin float64) rect {
	return rect{r.x - margin, r.y - margin, r.w + 2*margin, r.h + 2*margin}
}

func (r rect) moved(by point) rect { return rect{r.x + by.x, r.y + by.y, r.w, r.h} }

func (r rect) contains(p point) bool {
	return r.x < p.x && p.x < r.x+r.w && r.y < p.y && p.y < r.y+r.h
}

func (r rect) overlaps(other rect) bool {
	return r.x < other.x+other.w && other.x < r.x+r.w && r.y < other.y+other.h && other.y < r.y+r.h
}

func (r rect) encloses(other rect) bool {
	return r.x <= other.x && other.right() <= r.right() && r.y <= other.y && other.bottom() <= r.bottom()
}

// curve is a cubic Bézier curve: its start, two control points, and its end.
type curve [4]point

func straight(from, to point) curve { return curve{from, from, to, to} }

func (c curve) isStraight() bool { return c[0] == c[1] && c[2] == c[3] }

// truncatedAt returns the part of the curve from its start to the parameter u, which is between 0 and 1.
func (c curve) truncatedAt(u float64) curve {
	if c.isStraight() {
		return straight(c[0], c[0].towards(c[3], u))
	}
	first, middle, last := c[0].towards(c[1], u), c[1].towards(c[2], u), c[2].towards(c[3], u)
	second := first.towards(middle, u)
	return curve{c[0], first, second, second.towards(middle.towards(last, u), u)}
}

// path is a sequence of curves, each of which starts where the one before ends.
type path []curve

// pathPoint is a point on a path, with the index of its curve and its parameter there.
type pathPoint struct {
	point
	curve int
	u     float64
}

// points returns points along the path that are a few pixels apart, including its ends.
func (p path) points() []pathPoint {
	const spacing = 4
	var points []pathPoint
	for i, c := range p {
		count := int(c[0].distance(c[3])/spacing) + 1
		for j := range count {
			u := float64(j) / float64(count)
			points = append(points, pathPoint{c.truncatedAt(u)[3], i, u})
		}
	}
	last := len(p) - 1
	return append(points, pathPoint{p[last][3], last, 1})
}

// boundsOf returns the bounding box of points.
func boundsOf(points []pathPoint) rect {
	least, most := points[0].point, points[0].point
	for _, p := range points {
		least = point{min(least.x, p.x), min(least.y, p.y)}
		most = point{max(most.x, p.x), max(most.y, p.y)}
	}
	return rect{least.x, least.y, most.x - least.x, most.y - least.y}
}

// truncatedAt returns the part of the path from its start to the point end.
func (p path) truncatedAt(end pathPoint) path {
	return append(slices.Clone(p[:end.curve]), p[end.curve].truncatedAt(end.u))
}

func (p path) reversed() path {
	var back path
	for _, c := range slices.Backward(p) {
		back = append(back, curve{c[3], c[2], c[1], c[0]})
	}
	return back
}

// svgPathData returns the path in the notation of SVG.
func (p path) svgPathData() string {
	var data strings.Builder
	data.WriteString("M" + p[0][0].String())
	for _, c := range p {
		switch {
		case c[0] == c[3]:
		case c.isStraight():
			data.WriteString("L" + c[3].String())
		default:
			data.WriteString("C" + c[1].String() + " " + c[2].String() + " " + c[3].String())
		}
	}
	return data.String()
}

// roundedPath joins points with straight lines, and rounds the corners.
func roundedPath(corners []point) path {
	const radius = 12
	var p path
	from := corners[0]
	for i := 1; i < len(corners)-1; i++ {
		before, corner, after := corners[i-1], corners[i], corners[i+1]
		r := min(radius, corner.distance(before)/2, corner.distance(after)/2)
		if r == 0 {
			continue
		}
		in := corner.towards(before, r/corner.distance(before))
		out := corner.towards(after, r/corner.distance(after))
		p = append(p, straight(from, in), curve{in, in.towards(corner, 0.55), out.towards(corner, 0.55), out})
		from = out
	}
	return append(p, straight(from, corners[len(corners)-1]))
}
