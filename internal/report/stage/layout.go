package stage

import (
	"math"
	"slices"
)

// screenFormat is the space that is available for a picture: that of a wide screen or of a phone.
type screenFormat struct {
	width   float64
	columns int // the most machine boxes in a row
}

var (
	wideFormat   = screenFormat{width: 892, columns: 7}
	narrowFormat = screenFormat{width: 376, columns: 3}
)

// Distances in a layout, in pixels.
const (
	margin             = 6  // space around the picture; fits the extra outline of a machine that is cut off from the network
	rowGap             = 54 // space between rows of machine cards, for wires and labels
	loadBalancerRowGap = 28 // space above and below the load balancer's row
	partGap            = 5
	wireGap            = 14 // space between two parts that a wire passes between
	cardWidth          = 280
)

// layout gives each part a box. From top to bottom, the picture has users and their Services, the workers, the row of the
// load balancer, the control plane nodes, the machines of an external etcd, and captions. Nothing moves during a run:
// each part has room for the largest of its appearances.
type layout struct {
	pictureParts *pictureParts
	screenFormat
	height            float64
	lastGapEnd        float64 // the y coordinate at which the last gap ends
	boxes             map[*part]rect
	cardBesideClients *card     // the only control plane card, if the API's clients are drawn beside it; otherwise nil
	wireLaneYs        []float64 // y coordinates between rows, along which wires should run
	// heights caches the results of heightOf.
	heights map[partHeightKey]float64
}

type partHeightKey struct {
	kind  partKind
	name  string
	width float64
}

func newLayout(c *pictureParts, f screenFormat) *layout {
	l := &layout{pictureParts: c, screenFormat: f, height: margin, lastGapEnd: margin, boxes: map[*part]rect{},
		heights: map[partHeightKey]float64{}}
	l.placeServices()
	l.addGap(loadBalancerRowGap)
	l.placeRows(c.cardsOf(workerTier), workerSections)
	controlPlanes := c.cardsOf(controlPlaneTier)
	if len(controlPlanes) == 1 && len(c.cardsOf(balancerTier)) == 0 && l.width-l.cardWidth(controlPlanes, 1) >= 2*200 {
		l.placeLoneControlPlane(controlPlanes[0])
	} else {
		l.placeLoadBalancerRow()
		l.addGap(loadBalancerRowGap)
		l.placeRows(controlPlanes, controlPlaneSections)
	}
	if etcd := c.cardsOf(etcdTier); len(etcd) > 0 {
		l.addGap(rowGap)
		l.placeRows(etcd, controlPlaneSections)
	}
	l.placeCaptions()
	l.height = math.Ceil(l.height + margin)
	return l
}

// placeLoneControlPlane places the card of the only control plane node, with the API's clients on its left and the unscheduled pods on
// its right. That saves the row which those would otherwise need.
func (l *layout) placeLoneControlPlane(c *card) {
	l.addGap(rowGap)
	top := l.height
	l.cardBesideClients = c
	l.placeRow([]*card{c}, 1, controlPlaneSections)
	side := l.boxes[c.frame].x - margin - 24
	clients := rect{margin, top, side, 0}
	if c.mainComponent != nil {
		clients.y = max(top, l.boxes[c.mainComponent].center().y-(l.placeClients(clients)-top)/2)
	}
	l.height = max(l.height, l.placeClients(clients), l.placeUnscheduledPodTray(rect{l.width - margin - side, top, side, 0}))
}

// addGap adds a vertical gap below the last row, with a lane for wires in its middle. It does nothing at the top of the picture or directly
// after another gap.
func (l *layout) addGap(gap float64) {
	if l.height > l.lastGapEnd {
		l.wireLaneYs = append(l.wireLaneYs, math.Round(l.height+gap/2))
		l.height += gap
		l.lastGapEnd = l.height
	}
}

// place gives a part a box with the top left corner x, y and the given width. It returns the y coordinate of the box's bottom edge.
func (l *layout) place(p *part, x, y, width float64) float64 {
	width = 2 * math.Floor(width/2) // Round down to an even width, so that the center is on a whole pixel.
	l.boxes[p] = rect{math.Round(x), math.Round(y), width, l.heightOf(p, width)}
	return l.boxes[p].bottom()
}

// placeCentered is like place, but centers the part horizontally at the top of an area. The part is no wider than the area.
func (l *layout) placeCentered(p *part, area rect, width float64) float64 {
	width = 2 * math.Floor(min(width, area.w)/2)
	return l.place(p, area.center().x-width/2, area.y, width)
}

// heightOf returns the height that a part needs at a width. It is the same for all parts of its kind and name.
func (l *layout) heightOf(p *part, width float64) float64 {
	key := partHeightKey{p.kind, p.name, width}
	if height, known := l.heights[key]; known {
		return height
	}
	height := 0.0
	for _, other := range l.pictureParts.parts {
		if other.kind == p.kind && (other.name == p.name || usesLeaderElection(other.name) && usesLeaderElection(p.name)) {
			for _, f := range other.appearances {
				height = max(height, neededHeight(other, f.Value, width))
			}
		}
	}
	l.heights[key] = 2 * math.Ceil(height/2)
	return l.heights[key]
}

func neededHeight(p *part, f appearance, width float64) float64 {
	_, _, text := labelledBoxText(p.kind, f, width)
	switch p.kind {
	case memberPart:
		return memberSize
	case logPart:
		return logHeight
	case timerPart:
		return max(heightOfText(drawAppearance(p, f, width, 0)), 17) + 10
	case electionPart:
		return max(heightOfText(drawAppearance(p, f, width, 0)), memberSize)
	case badgePart:
		return text + 3
	case pillPart:
		return max(text+10, 34)
	}
	return text + 5
}

// placeGrid puts parts into columns that fill an area's width, and returns the bottom of the last row.
func (l *layout) placeGrid(parts []*part, area rect, columns int, gap float64) float64 {
	width := (area.w+gap)/float64(columns) - gap
	bottom := area.y
	for row := range slices.Chunk(parts, columns) {
		for i, p := range row {
			bottom = max(bottom, l.place(p, area.x+float64(i)*(width+gap), area.y, width))
		}
		area.y = bottom + partGap
	}
	return bottom
}

func (l *layout) placeServices() {
	const gap = 36
	for row := range slices.Chunk(l.pictureParts.serviceRow, min(l.columns, 5)) {
		l.addGap(loadBalancerRowGap)
		count := float64(len(row))
		width := min(count*(130+gap)-gap, l.width-2*margin)
		left := (l.width - width) / 2
		if len(row) == 2 && l.width >= 3*(130+gap) {
			left -= (130 + gap) / 2 // A single Service stands above the middle of the workers.
		}
		l.height = l.placeGrid(row, rect{left, l.height, width, 0}, len(row), gap)
		l.alignMiddles(row)
	}
}

// alignMiddles moves parts down until their middles are at the same height.
func (l *layout) alignMiddles(parts []*part) {
	middle := 0.0
	for _, p := range parts {
		middle = max(middle, l.boxes[p].center().y)
	}
	for _, p := range parts {
		l.boxes[p] = l.boxes[p].moved(point{0, middle - l.boxes[p].center().y})
	}
}

// placeLoadBalancerRow places the row between the workers and the control plane. It has the API's clients on the left, the load balancers
// in the middle, and the unscheduled pods on the right.
func (l *layout) placeLoadBalancerRow() {
	l.addGap(loadBalancerRowGap)
	const gap = 16
	third := (l.width - 2*margin - 2*gap) / 3
	area := rect{margin, l.height, third, 0}
	bottom := l.placeClients(area)
	var balancers []*part
	for _, card := range l.pictureParts.cardsOf(balancerTier) {
		balancers = append(balancers, card.frame)
	}
	area.x += third + gap
	switch {
	case len(balancers) == 1:
		bottom = max(bottom, l.placeCentered(balancers[0], area, 160))
	case third >= minWideCardWidth:
		bottom = max(bottom, l.placeGrid(balancers, area, 2, wireGap))
	default:
		bottom = max(bottom, l.placeGrid(balancers, area, 1, 0))
	}
	area.x += third + gap
	bottom = max(bottom, l.placeUnscheduledPodTray(area))
	for _, column := range [][]*part{l.clients(), balancers} {
		end := l.height
		for _, p := range column {
			end = max(end, l.boxes[p].bottom())
		}
		for _, p := range column {
			l.boxes[p] = l.boxes[p].moved(point{0, math.Round((bottom - end) / 2)})
		}
	}
	l.height = bottom
}

// clients returns the parts that send requests to the API from outside the cluster.
func (l *layout) clients() []*part {
	var parts []*part
	for _, card := range l.pictureParts.cardsOf(adminTier) {
		parts = append(parts, card.frame)
	}
	if l.pictureParts.apiUsers != nil {
		parts = append(parts, l.pictureParts.apiUsers)
	}
	return parts
}

func (l *layout) placeClients(area rect) float64 {
	bottom := area.y
	for _, p := range l.clients() {
		bottom = l.placeCentered(p, area, min(area.w-12, 124))
		area.y = bottom + partGap
	}
	return bottom
}

func (l *layout) placeUnscheduledPodTray(area rect) float64 {
	if l.pictureParts.unscheduledPodTray == nil {
		return area.y
	}
	const inset, titleHeight, podWidth = 5, 19, 130
	columns := max(min(int(area.w/(podWidth-10)), len(l.pictureParts.unscheduledPodSlots)), 1)
	width := min(area.w, float64(columns)*podWidth+2*inset)
	left := math.Round(area.center().x - width/2)
	bottom := l.placeGrid(l.pictureParts.unscheduledPodSlots, rect{left + inset, area.y + titleHeight, width - 2*inset, 0}, columns, partGap) + inset
	l.boxes[l.pictureParts.unscheduledPodTray] = rect{left, area.y, math.Round(width), bottom - area.y}
	return bottom
}

func (l *layout) placeCaptions() {
	l.height += 8
	// Captions with the same name belong to different views (lenses) and never appear together, so they share a position.
	for _, captions := range groupBy(l.pictureParts.captions, func(p *part) string { return p.name }) {
		box := rect{margin, l.height, l.width - 2*margin, 0}
		for _, p := range captions {
			for _, f := range p.appearances {
				box.h = max(box.h, heightOfText(drawAppearance(p, f.Value, box.w, 0)))
			}
			l.boxes[p] = box
		}
		l.height += box.h
	}
}

// placeRows places machine boxes (cards) in as few rows as possible, of about the same length.
func (l *layout) placeRows(cards []*card, sections []sectionPlacer) {
	if len(cards) == 0 {
		return
	}
	most := l.columns
	if cards[0].tier == etcdTier {
		most = max(most, 4) // The boxes of etcd machines contain no long names, so they can be narrower.
	}
	rows := (len(cards) + most - 1) / most
	columns := (len(cards) + rows - 1) / rows
	for i, row := range slices.Collect(slices.Chunk(cards, columns)) {
		if i > 0 {
			l.addGap(loadBalancerRowGap)
		}
		l.placeRow(row, columns, sections)
	}
}

// cardGap returns the distance between the machine boxes of a row.
func (l *layout) cardGap(columns int) float64 {
	if l.width/float64(columns) < 170 {
		return 8
	}
	return 20
}

// cardWidth returns the width of the machine boxes in a row. They are wider if the row has only one column, or if a machine has so many
// etcd members that they need more room.
func (l *layout) cardWidth(cards []*card, columns int) float64 {
	wanted := float64(cardWidth)
	if columns == 1 {
		wanted = 348
	}
	for _, c := range cards {
		wanted = max(wanted, float64(len(c.etcdMembers))*(memberCellWidth+wireGap)+20)
	}
	gap := l.cardGap(columns)
	return 2 * math.Floor(min(wanted, (l.width-2*margin+gap)/float64(columns)-gap)/2)
}

// placeRow places machine boxes (cards) side by side. Each section starts at the same height in all of them.
func (l *layout) placeRow(cards []*card, columns int, sections []sectionPlacer) {
	width := l.cardWidth(cards, columns)
	gap := l.cardGap(columns)
	left := math.Round((l.width - float64(len(cards))*(width+gap) + gap) / 2)
	top := l.height
	for i, c := range cards {
		l.boxes[c.frame] = rect{left + float64(i)*(width+gap), top, width, 0}
		for _, f := range c.frame.appearances {
			l.height = max(l.height, top+heightOfText(drawAppearance(c.frame, f.Value, width, 0)))
		}
	}
	for _, section := range sections {
		y := l.height
		for _, c := range cards {
			l.height = max(l.height, section(l, c, l.interior(c, y)))
		}
	}
	l.height += 8
	for _, c := range cards {
		box := l.boxes[c.frame]
		box.h = l.height - top
		l.boxes[c.frame] = box
	}
}
