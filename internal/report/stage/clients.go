package stage

import (
	"cmp"
	"slices"

	"ksim/internal/report/film"
)

// addClients adds the senders and receivers of messages that are not components: users, their Services, and commands.
func (pp *pictureParts) addClients() {
	for i := range pp.recording.Messages {
		message := &pp.recording.Messages[i]
		if len(message.Path) > 0 && message.Path[0].Name() == film.Users {
			pp.addUsers(message)
		}
	}
	for _, step := range pp.steps {
		for _, shot := range step.Shots {
			for _, i := range shot.Messages {
				for _, endpoint := range pp.recording.Messages[i].Path {
					pp.addCommand(endpoint, step)
				}
			}
		}
	}
}

// addUsers adds the sender of a user's request and its Service, unless the picture has them already.
func (pp *pictureParts) addUsers(request *film.Message) {
	sender := request.Path[0]
	card := pp.cardOf[sender.Machine()]
	switch {
	case card == nil:
	case request.Service != "":
		if pp.services[request.Service] == nil {
			pp.services[request.Service] = pp.addPill(request.Service, "Service")
			pp.serviceRow = append(pp.serviceRow, pp.services[request.Service])
		}
		if pp.serviceUsers[sender] == nil {
			pp.serviceUsers[sender] = pp.addServiceUsers(pp.machines[sender.Machine()])
			pp.serviceRow = slices.Insert(pp.serviceRow, 0, pp.serviceUsers[sender])
		}
		pp.serviceCalls = appendNew(pp.serviceCalls, [2]*part{pp.serviceUsers[sender], pp.services[request.Service]})
	case card.frame.kind == pillPart:
		if pp.apiUsers == nil {
			pp.apiUsers = pp.addPill(film.Users, "of the API")
		}
	case pp.endpoints[sender] == nil && !card.showsSeveralMachines():
		pp.addClientBadge(card, sender, interval{0, pp.recording.Length}).highlightedIn = lensesOf(film.Users)
	}
}

func (pp *pictureParts) addPill(title, subtitle string) *part {
	f := appearance{style: "pill", title: title, lines: []line{{text: subtitle}}}
	return pp.add(&part{kind: pillPart, name: title, highlightedIn: lensesOf(film.Users), appearances: film.Series[appearance]{{Value: f}}})
}

// addServiceUsers adds the part for the users who call Services from a machine. It is drawn beside the Services and shows the machine's
// name.
func (pp *pictureParts) addServiceUsers(m *film.Machine) *part {
	appearances := sample(func(t float64) appearance {
		f := appearance{style: "pill", title: film.Users, lines: []line{{text: "on " + m.Name}}}
		if m.Power.At(t) == film.PowerOff {
			f.style += " off"
		}
		return f
	}, changeTimes(m.Power))
	return pp.add(&part{kind: pillPart, name: film.Users, highlightedIn: lensesOf(film.Users), appearances: appearances})
}

// programsOn returns, over time, which program on a machine sends or receives the messages that the steps show. If the steps show no such
// message, the result is always kubectl.
func (pp *pictureParts) programsOn(m *film.Machine) film.Series[string] {
	var programs film.Series[string]
	for _, step := range pp.steps {
		for _, shot := range step.Shots {
			for _, i := range shot.Messages {
				for _, endpoint := range pp.recording.Messages[i].Path {
					if endpoint.Machine() == m.Name && endpoint.Name() != film.Users {
						programs = append(programs, film.Sample[string]{T: min(shot.From, step.StillFrameAt), Value: endpoint.Name()})
					}
				}
			}
		}
	}
	if len(programs) == 0 {
		return film.Series[string]{{Value: "kubectl"}}
	}
	slices.SortStableFunc(programs, func(a, b film.Sample[string]) int { return cmp.Compare(a.T, b.T) })
	programs[0].T = 0
	return programs
}

// addCommand adds a badge for a short-lived program, such as etcdctl, for the duration of a step that shows its messages.
func (pp *pictureParts) addCommand(endpoint film.Endpoint, step film.Step) {
	card := pp.cardOf[endpoint.Machine()]
	if card == nil || card.showsSeveralMachines() || card.frame.kind == pillPart || isPod(endpoint.Name()) || endpoint.Name() == film.Users {
		return
	}
	during := interval{min(step.Shots[0].From, step.StillFrameAt), max(step.Shots[len(step.Shots)-1].To, step.StillFrameAt)}
	p := pp.endpoints[endpoint]
	if p == nil {
		pp.addClientBadge(card, endpoint, during)
	} else if visits, isVisitor := pp.clientBadgeTimes[p]; isVisitor {
		pp.showClientBadge(p, append(visits, during))
	}
}

// addClientBadge adds a badge for an endpoint that is not a component, such as etcdctl. The badge is shown only during the given interval.
func (pp *pictureParts) addClientBadge(card *card, endpoint film.Endpoint, during interval) *part {
	p := pp.add(&part{kind: badgePart, name: endpoint.Name(), card: card})
	card.badges = append(card.badges, p)
	pp.endpoints[endpoint] = p
	pp.showClientBadge(p, intervals{during})
	return p
}

func (pp *pictureParts) showClientBadge(p *part, visits intervals) {
	pp.clientBadgeTimes[p] = visits
	p.appearances = sample(func(t float64) appearance {
		if !visits.contains(t) {
			return appearance{}
		}
		return appearance{style: "pill" + p.card.powerStyle(t), title: p.name}
	}, visits.edges(), p.card.powerChanges())
}

// partsOnMessagePath returns the picture elements that a message passes, in order, or nil if the picture lacks its sender or receiver. For
// a lost message, the list ends with the first part that the message cannot reach.
func (pp *pictureParts) partsOnMessagePath(message *film.Message) []*part {
	var stops []*part
	for i, endpoint := range message.Path {
		stop := pp.partForMessageEndpoint(endpoint, message)
		if stop == nil && (i == 0 || i == len(message.Path)-1) {
			return nil
		}
		if stop != nil {
			stops = append(stops, stop)
		}
		if service := pp.services[message.Service]; i == 0 && service != nil {
			stops = append(stops, service)
		}
		if stop != nil && i > 0 && message.Lost() && !pp.canDeliver(message.Path[i-1].Machine(), endpoint.Machine(), message.Sent) {
			break
		}
	}
	return slices.Compact(stops)
}

func (pp *pictureParts) partForMessageEndpoint(endpoint film.Endpoint, message *film.Message) *part {
	if endpoint.Name() != film.Users {
		return pp.partAt(endpoint, message.Sent)
	}
	if message.Service != "" {
		return pp.serviceUsers[endpoint]
	}
	if card := pp.cardOf[endpoint.Machine()]; card != nil && card.frame.kind == pillPart {
		return pp.apiUsers
	}
	return pp.partAt(endpoint, message.Sent)
}

// canDeliver reports whether a packet can get from one machine to another at time t: the link is not cut, and the receiver is neither off
// nor frozen.
func (pp *pictureParts) canDeliver(from, to string, t float64) bool {
	receiver := pp.machines[to]
	return receiver != nil && receiver.Power.At(t) == film.PowerOn && !pp.network.isCut(from, to, t)
}
