package stage

import (
	"math"
	"slices"

	"ksim/internal/report/film"
)

// sectionPlacer places one group of a card's parts, such as its pods, in an area. It returns the y coordinate at which the group ends.
type sectionPlacer func(l *layout, c *card, area rect) float64

// A worker has its kubelet at the bottom and a control plane node its API server at the top, so that they face each other.
var (
	workerSections       = []sectionPlacer{placePods, placeStackedBadges, placeMinorTimers, placeMainComponent}
	controlPlaneSections = []sectionPlacer{placeMainComponent, placeMinorTimers, placeManagers, placeMembers, placePods, placeStackedBadges}
)

// gapAbovePods is the height of the space above a card's pods, in which the path of a request from a Service curves towards one of them.
const gapAbovePods = 20

// memberCellWidth is the least width for an etcd member with its timer and log.
const memberCellWidth = 98

func (l *layout) isWideCard(c *card) bool { return l.boxes[c.frame].w >= minWideCardWidth }

func (l *layout) hasBadgesBesideMainComponent(c *card) bool {
	return l.isWideCard(c) && c != l.cardBesideClients && c.mainComponent != nil
}

// interior returns the area inside a machine's box (card), from the height y down, that is available for its parts. In a narrow control
// plane card, whose components are stacked vertically, it leaves a channel for their wires on the left.
func (l *layout) interior(c *card, y float64) rect {
	box := l.boxes[c.frame]
	switch {
	case c.tier == controlPlaneTier && box.w < 150:
		return rect{box.x + 12, y, box.w - 16, 0}
	case c.tier == controlPlaneTier && !l.isWideCard(c):
		return rect{box.x + 15, y, box.w - 23, 0}
	case box.w < 150:
		return rect{box.x + 4, y, box.w - 8, 0}
	}
	return rect{box.x + 8, y, box.w - 16, 0}
}

func placePods(l *layout, c *card, area rect) float64 {
	if len(c.pods) == 0 {
		return area.y
	}
	area.y += 5
	if len(l.pictureParts.services) > 0 {
		area.y += gapAbovePods - 5
	}
	if l.isWideCard(c) {
		return l.placeGrid(c.pods, area, 2, wireGap)
	}
	return l.placeGrid(c.pods, area, 1, 0)
}

// placeStackedBadges places a machine's minor components and system pods in rows of their own, if they do not fit beside its API server or
// kubelet.
func placeStackedBadges(l *layout, c *card, area rect) float64 {
	if l.hasBadgesBesideMainComponent(c) || len(c.badges) == 0 {
		return area.y
	}
	area.y += 7
	return l.placeGrid(c.badges, area, min(max(int(area.w/70), 1), 4), partGap)
}

// placeMainComponent places the API server or kubelet. If the card is wide enough, it also places the badges to the left and right of it.
func placeMainComponent(l *layout, c *card, area rect) float64 {
	const mainWidth = 112
	bottom := area.y
	area.y += 6
	if !l.isWideCard(c) {
		if c.mainComponent == nil {
			return bottom
		}
		return l.placeCentered(c.mainComponent, area, area.w)
	}
	if c.mainComponent != nil {
		bottom = l.placeCentered(c.mainComponent, area, mainWidth)
	}
	if !l.hasBadgesBesideMainComponent(c) {
		return bottom
	}
	sideWidth := min((area.w-mainWidth)/2-partGap, 90)
	lefts := []float64{area.x, area.right() - sideWidth}
	tops := []float64{area.y, area.y}
	for _, badge := range c.badges {
		side := slices.Index(tops, slices.Min(tops))
		end := l.place(badge, lefts[side], tops[side], sideWidth)
		tops[side] = end + 2
		bottom = max(bottom, end)
	}
	return bottom
}

// placeMinorTimers places the timers of the kubelet and of minor components, using the full width of the machine's box.
func placeMinorTimers(l *layout, c *card, area rect) float64 {
	bottom := area.y
	for _, owner := range append([]*part{c.mainComponent}, c.badges...) {
		if owner != nil && len(owner.timers) > 0 {
			bottom = l.placeTimers(owner, area, bottom+2)
		}
	}
	return bottom
}

// placeTimers places a component's timers below the height y, and returns their bottom edge. They all get the same position, because
// each belongs to a different lens and only one lens is shown at a time.
func (l *layout) placeTimers(owner *part, column rect, y float64) float64 {
	bottom := y
	for _, timer := range owner.timers {
		bottom = max(bottom, l.place(timer, column.x, y+2, column.w))
	}
	return bottom
}

// placeManagers places the controller manager and the scheduler, each with its timers under it.
func placeManagers(l *layout, c *card, area rect) float64 {
	bottom := area.y
	for i, manager := range c.leaderElectedComponents {
		column := rect{area.x, bottom + 8, area.w, 0}
		if l.isWideCard(c) {
			width := (area.w - wireGap) / 2
			column = rect{area.x + float64(i)*(width+wireGap), area.y + math.Round(area.w/14), width, 0}
		}
		bottom = max(bottom, l.placeTimers(manager, column, l.place(manager, column.x, column.y, column.w)))
	}
	return bottom
}

// placeMembers places etcd's members, each with its timer around it and its log under it.
func placeMembers(l *layout, c *card, area rect) float64 {
	// Pixels left free above the etcd members, for the wires between those that are not neighbors. Other views use that space for the timers
	// of the controller manager and the scheduler.
	const headroom = 26
	if len(c.etcdMembers) == 0 {
		return area.y
	}
	columns := max(min(len(c.etcdMembers), int((area.w+wireGap)/(memberCellWidth+wireGap))), 1)
	width := (area.w+wireGap)/float64(columns) - wireGap
	bottom := area.y
	if c.tier == controlPlaneTier && l.managersHaveTimers(c) {
		bottom -= headroom - 4
	}
	for row := range slices.Chunk(c.etcdMembers, columns) {
		top := bottom + headroom
		for i, member := range row {
			cell := rect{area.x + float64(i)*(width+wireGap), top, width, 0}
			end := l.placeCentered(member, cell, memberSize)
			for _, timer := range member.timers {
				l.placeCentered(timer, cell, width)
			}
			end = max(end, top+l.heightOf(&part{kind: electionPart}, width))
			bottom = max(bottom, l.place(member.log, cell.x, end+timerRingOffset+4, width))
		}
	}
	return bottom
}

// managersHaveTimers reports whether a timer of the scheduler or controller manager is drawn directly above the etcd members in c's row.
func (l *layout) managersHaveTimers(c *card) bool {
	return slices.ContainsFunc(l.pictureParts.parts, func(p *part) bool {
		return len(p.timers) > 0 && (p.name == film.Scheduler || p.name == film.ControllerManager && l.isWideCard(c))
	})
}
