package stage

import (
	"slices"

	"ksim/internal/report/film"
)

// wire is the line between two parts, with the connections that use it.
type wire struct {
	ends            [2]*part
	alwaysDrawn     bool // the wire is drawn even while no connection is open
	highlightedIn   []film.Lens
	openPeriods     intervals
	halfOpenPeriods intervals // the server is gone, and the client has not noticed
}

// addWires adds the wires between etcd's members, and those of the connections that stay open.
func (pp *pictureParts) addWires() {
	var wires []*wire
	between := func(a, b *part) *wire {
		for _, w := range wires {
			if w.ends == [2]*part{a, b} || w.ends == [2]*part{b, a} {
				return w
			}
		}
		w := &wire{ends: [2]*part{a, b}, alwaysDrawn: a.kind == pillPart}
		wires = append(wires, w)
		return w
	}
	var members []*part
	for _, card := range pp.cards {
		members = append(members, card.etcdMembers...)
	}
	for i, a := range members {
		for _, b := range members[i+1:] {
			w := between(a, b)
			w.alwaysDrawn = true
			w.highlightedIn = lensesOf(film.Etcd)
		}
	}
	for _, pair := range pp.serviceCalls {
		between(pair[0], pair[1]).highlightedIn = lensesOf(film.Users)
	}
	var dead []deadConnection
	for _, connection := range pp.recording.Connections {
		stops := pp.partsOnConnectionPath(connection)
		for i := 1; i < len(stops); i++ {
			between(stops[i-1], stops[i]).addConnection(connection, pp.recording.Length)
		}
		if len(stops) > 1 && connection.BrokenAt > 0 && stops[0].name == film.Kubelet {
			dead = append(dead, deadConnection{connection.Path, brokenInterval(connection, pp.recording.Length)})
		}
	}
	for _, w := range wires {
		pp.addWire(w)
	}
	pp.addDeadConnectionCaption(dead)
}

// partsOnConnectionPath returns the picture elements that a connection passes, or nil if it would only clutter the picture.
func (pp *pictureParts) partsOnConnectionPath(connection film.Connection) []*part {
	var stops []*part
	for _, endpoint := range connection.Path {
		stop := pp.partAt(endpoint, connection.OpenedAt)
		if endpoint.Name() == film.Users && stop != nil && stop.kind == pillPart {
			stop = pp.apiUsers
		}
		if stop == nil || isPod(endpoint.Name()) {
			return nil
		}
		stops = append(stops, stop)
	}
	if len(stops) < 2 || stops[0].kind == badgePart {
		return nil
	}
	if stops[len(stops)-1].kind == memberPart && stops[0].name != film.APIServer {
		return nil
	}
	return slices.Compact(stops)
}

func brokenInterval(connection film.Connection, length float64) interval {
	if connection.ClosedAt == 0 {
		return interval{connection.BrokenAt, length}
	}
	return interval{connection.BrokenAt, connection.ClosedAt - timeResolutionSeconds}
}

func (w *wire) addConnection(connection film.Connection, length float64) {
	const briefSeconds = 3 // Connections that close sooner than this, such as health checks, are not drawn, because the wire would flicker.
	for _, lens := range lensesOf(connection.Path[0].Name()) {
		if !isEtcdMember(connection.Path[len(connection.Path)-1].Name()) || lens == film.LensWrite {
			w.highlightedIn = appendNew(w.highlightedIn, lens)
		}
	}
	broken := brokenInterval(connection, length)
	open := interval{connection.OpenedAt, broken.to}
	if open.to-open.from < briefSeconds && connection.ClosedAt != 0 {
		return
	}
	if connection.BrokenAt > 0 {
		open.to = connection.BrokenAt - timeResolutionSeconds
		w.halfOpenPeriods = append(w.halfOpenPeriods, broken)
	}
	w.openPeriods = append(w.openPeriods, open)
}

func (pp *pictureParts) addWire(w *wire) {
	a, b := w.ends[0], w.ends[1]
	styles := sample(func(t float64) string {
		switch {
		case !a.isConnectable(t) || !b.isConnectable(t):
			return ""
		case pp.areCutApart(a.card, b.card, t) && (w.alwaysDrawn || len(w.openPeriods) > 0):
			return "wire cut"
		case w.openPeriods.contains(t):
			return "wire"
		case w.halfOpenPeriods.contains(t):
			return "wire dead"
		case w.alwaysDrawn:
			return "wire"
		}
		return ""
	}, changeTimes(a.appearances), changeTimes(b.appearances), changeTimes(pp.network.states), w.openPeriods.edges(), w.halfOpenPeriods.edges())
	for _, kind := range []partKind{brokenWirePart, healthyWirePart} {
		appearances := sample(func(t float64) appearance {
			if style := styles.At(t); (style == "wire") == (kind == healthyWirePart) {
				return appearance{style: style}
			}
			return appearance{}
		}, changeTimes(styles))
		if anyValueMatches(appearances, func(f appearance) bool { return f.style != "" }) {
			pp.add(&part{kind: kind, highlightedIn: w.highlightedIn, appearances: appearances, ends: w.ends})
		}
	}
}

// isConnectable reports whether wires may lead to a part at time t: it is drawn, and is not an etcd member that was removed or has not
// been added yet.
func (p *part) isConnectable(t float64) bool {
	style := p.appearances.At(t).style
	return style != "" && !hasClass(style, "outside")
}

// areCutApart reports whether the links between all machines of two cards are cut, in at least one direction.
func (pp *pictureParts) areCutApart(a, b *card, t float64) bool {
	if a == nil || b == nil {
		return false
	}
	for _, one := range a.machines {
		for _, other := range b.machines {
			if !pp.network.isCutEitherWay(one.Name, other.Name, t) {
				return false
			}
		}
	}
	return true
}

// deadConnection is a kubelet's connection to an API server that no longer exists.
type deadConnection struct {
	path   []film.Endpoint
	during interval
}

// addDeadConnectionCaption adds the caption that explains the dotted wires of dead kubelet connections. It is visible only in the lenses
// that involve kubelets.
func (pp *pictureParts) addDeadConnectionCaption(connections []deadConnection) {
	var all intervals
	for _, connection := range connections {
		all = append(all, connection.during)
	}
	caption := pp.addCaption("dead connections", sample(func(t float64) appearance {
		var clients, servers []string
		for _, connection := range connections {
			if connection.during.contains(t) {
				clients = appendNew(clients, connection.path[0].Machine())
				servers = appendNew(servers, connection.path[len(connection.path)-1].Machine())
			}
		}
		if len(clients) == 0 {
			return appearance{}
		}
		return captionAppearance("Dotted: dead connections, from "+listNames(clients)+" to "+listNames(servers), styleAPIStatus)
	}, all.edges()))
	caption.visibleIn = lensesOf(film.Kubelet)
}
